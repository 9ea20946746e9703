import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { sh } from '../../src/core/shell.ts';
import { waitForSshd } from '../../src/try/boot.ts';
import { runIn } from '../../src/try/docker.ts';
import { emptyFolder } from '../cli/run-fleet.ts';

afterEach(() => {
  vi.unstubAllEnvs();
});

function stubDocker(script: string): void {
  const directory = emptyFolder();
  writeFileSync(join(directory, 'docker'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
}

/** A published port: Docker accepts connections before anything listens in the container. */
async function publishedPort(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => onConnection(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

it('a machine has started when its sshd greets, not when its port is open', async () => {
  stubDocker('echo running 0');
  let connections = 0;
  const port = await publishedPort((socket) =>
    socket.end(++connections < 3 ? '' : 'SSH-2.0-OpenSSH_9.2p1\r\n'),
  );
  await waitForSshd('lab-server-1', port);
  expect(connections).toBe(3);
});

it.each([
  ['closes', (socket: Socket): void => void socket.end()],
  ['stays silent', (): void => {}],
])('at the deadline, with a port that %s, the error says how to wait longer', async (_, onConnection) => {
  stubDocker('echo running 0');
  await expect(waitForSshd('lab-server-1', await publishedPort(onConnection), 100)).rejects.toMatchObject({
    code: 'MACHINE_NOT_STARTED',
    message: expect.stringContaining('the sshd of lab-server-1 did not answer'),
    fix: expect.stringMatching(/--timeout.*FLEET_TIMEOUT_FACTOR/),
  });
});

it('a container that has exited is named as such', async () => {
  stubDocker('echo exited 127');
  const port = await publishedPort((socket) => socket.end());
  await expect(waitForSshd('lab-server-1', port, 100)).rejects.toThrow('lab-server-1 exited with code 127');
});

it.each([
  ["echo 'cp: No space left on device' >&2; exit 1", 'cp: No space left on device'],
  ['exit 137', 'exit code 137'],
])('the error of a script in a machine does not quote the script: %s', async (docker, reason) => {
  stubDocker(docker);
  await expect(runIn('lab-server-1', 'copy k3s', sh`cp one two`)).rejects.toMatchObject({
    message: `could not copy k3s in lab-server-1: ${reason}`,
    fix: expect.not.stringContaining('cp one two'),
  });
});
