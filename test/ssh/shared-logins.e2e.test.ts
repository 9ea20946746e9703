import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { deferred } from '../../src/core/deferred.ts';
import { raw } from '../../src/core/shell.ts';
import { ConnectionPool } from '../../src/ssh/connect.ts';
import type { Connection } from '../../src/ssh/connection.ts';
import type { ConnectionSettings } from '../../src/ssh/read-settings.ts';
import { SharedLogins } from '../../src/ssh/shared-logins.ts';
import { SshConfigFile } from '../../src/ssh/ssh-config-file.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { haveSshd, type Sshd, startSshd } from './sshd.ts';

const deadlineMs = 20_000;

describe.skipIf(!haveSshd())('runs that share their logins', () => {
  let sshd: Sshd;

  beforeAll(async () => {
    sshd = await startSshd();
  });
  afterAll(() => sshd?.stop());

  const logged = (text: string): number => sshd.log().split(text).length - 1;
  const targetOf = (settings: Partial<ConnectionSettings>) =>
    resolveTarget(sshd.settings(settings), {
      sshConfig: new SshConfigFile({ file: '/dev/null' }),
      home: sshd.dir,
      env: {},
      hostKeyMode: 'no',
    });

  async function sharing(settings: Partial<ConnectionSettings> = {}) {
    const [target, logins, before] = [
      await targetOf(settings),
      new SharedLogins(),
      logged('Accepted publickey'),
    ];
    onTestFinished(() => logins.close());
    return {
      logins,
      borrow: () => logins.borrow(target, () => new ConnectionPool().connect(target)),
      count: () => logged('Accepted publickey') - before,
    };
  }

  /** Starts a script that prints its process id, and reads an endless stdin. */
  async function started(connection: Connection, script: string) {
    const pid = deferred<number>();
    const onStdout = (chunk: Buffer) => pid.resolve(Number(chunk));
    const answer = connection.run(raw(`echo $$; ${script}`), {
      deadlineMs,
      stdin: new PassThrough(),
      onStdout,
    });
    answer.catch(pid.reject);
    return { pid: await pid.promise, answer };
  }

  test.each(['ssh2', 'openssh'])('%s: the shells and scripts of a run end with it', async (transport) => {
    const { borrow, count } = await sharing({ fleet_ssh_transport: transport });
    const first = await borrow();
    const [shell] = await (await first.openShell(undefined)).batch([{ script: raw('echo $$') }], {
      deadlineMs,
    });
    const script = await started(first, 'exec cat');
    await first.release?.();
    expect((await script.answer).code).toBe(129);
    const next = await borrow();
    for (const pid of [Number(shell?.stdout), script.pid])
      expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    expect([(await next.run(raw('echo there'), { deadlineMs })).stdout, count()]).toEqual(['there\n', 1]);
  });

  test('a script that does not end costs a login, and not one of MaxSessions', async () => {
    const { borrow, count } = await sharing();
    const first = await borrow();
    const { pid } = await started(first, 'exec sleep 60');
    onTestFinished(() => void process.kill(pid));
    await first.release?.();
    await borrow();
    await expect.poll(count).toBe(2);
  });

  test('channels beyond MaxSessions get another login, which ends with the first', async () => {
    const { borrow, count, logins } = await sharing();
    const connection = await borrow();
    const scripts = await Promise.all(Array.from({ length: 12 }, () => started(connection, 'exec cat')));
    await expect.poll(count).toBe(2);
    await logins.close();
    await Promise.allSettled(scripts.map(({ answer }) => answer));
    for (const { pid } of scripts)
      await vi.waitFor(() => expect(() => process.kill(pid, 0)).toThrow('ESRCH'), deadlineMs);
  });

  test('the end of a command does not wait for a host that has gone silent', async () => {
    const sockets: Socket[] = [];
    const relay = createServer({ allowHalfOpen: true }, (client) => {
      const server = connect(sshd.port, '127.0.0.1');
      sockets.push(client, server);
      client.pipe(server).pipe(client);
    }).listen(0, '127.0.0.1');
    await once(relay, 'listening');
    onTestFinished(() => {
      relay.close();
      for (const socket of sockets) socket.destroy();
    });
    const { borrow, logins } = await sharing({ ansible_port: (relay.address() as AddressInfo).port });
    const connection = await borrow();
    for (const socket of sockets) socket.unpipe();
    await logins.close();
    expect(await connection.closed).toBeUndefined();
  });

  test('the system’s ssh logs out when fleet is killed', async () => {
    const target = await targetOf({ fleet_ssh_transport: 'openssh' });
    const module = new URL('../../src/ssh/connect.ts', import.meta.url).href;
    const program = `await (await import('${module}')).connect(${JSON.stringify(target)}); console.log('in');`;
    const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(child.stdout, 'data');
    await expect.poll(() => sshd.log()).toMatch(/Accepted publickey/);
    const [, port] = [...sshd.log().matchAll(/Accepted publickey .* port (\d+)/g)].at(-1) ?? [];
    child.kill('SIGKILL');
    await expect
      .poll(() => sshd.log())
      .toMatch(new RegExp(`(?:Disconnected from|closed by|Closing connection to) .* port ${port}\\b`));
  });
});
