import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { ShellScript } from '../../../src/core/shell.ts';
import { ActionClock } from '../../../src/engine/hosts/action-clock.ts';
import { HostSession } from '../../../src/engine/hosts/host-session.ts';
import { noFence } from '../../../src/engine/locks/fence.ts';
import { uploadFile } from '../../../src/engine/transfer/upload.ts';
import type { RunOptions } from '../../../src/ssh/connection.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';
import { hasProgram } from '../../fleet/programs.ts';

/** Hosts with different programs, all on this machine. Some are sent a file, others fetch it from another host. */

const size = 17 * 1024 * 1024;
const basics = [
  'sh',
  'stat',
  'df',
  'rm',
  'cat',
  'openssl',
  'sha256sum',
  'chown',
  'chmod',
  'sync',
  'mv',
  'sleep',
];
const server = hasProgram('systemd-socket-activate') ? 'systemd-socket-activate' : 'busybox';
const tools = { any: [server, 'mkdir', 'ln', 'cksum', 'cut', 'curl'], none: [] } as const;

let folder: string;
let bins: Readonly<Record<keyof typeof tools, string>>;
/** Differs for each test, because the hosts that have a file are remembered by its sum. */
let content: Buffer;
let source: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-spread-hosts-'));
  const binOf = (name: keyof typeof tools): string => {
    const bin = join(folder, `bin-${name}`);
    mkdirSync(bin);
    for (const tool of [...basics, ...tools[name]]) {
      const found = execFileSync('sh', ['-c', `command -v ${tool}`], { encoding: 'utf8' }).trim();
      symlinkSync(found, join(bin, tool));
    }
    return bin;
  };
  bins = { any: binOf('any'), none: binOf('none') };
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeEach(() => {
  content = randomBytes(size);
  source = join(folder, 'own.tar');
  writeFileSync(source, content);
});
afterEach(() => {
  for (const name of readdirSync(folder).filter((each) => each.startsWith('host')))
    rmSync(join(folder, name), { recursive: true });
});

class HostWith extends LocalConnection {
  received = 0;

  constructor(
    name: string,
    private readonly bin: string,
  ) {
    super(name);
  }

  override run(script: ShellScript, options: RunOptions) {
    if (script.text.includes('cat >> "$part"')) this.received += 1;
    return super.run(script, options);
  }

  override open(command: string, options: { readonly pty?: boolean } = {}) {
    const asSshdSays = `SSH_CONNECTION='127.0.0.2 40000 127.0.0.1 22'`;
    return super.open(`PATH=${this.bin}; ${asSshdSays}; export PATH SSH_CONNECTION; ${command}`, options);
  }
}

/** Brings the file to hosts in this order. @returns to how many it was sent from here */
const sentTo = (...hosts: readonly (keyof typeof tools)[]): Promise<number> =>
  sentToThoseAt('127.0.0.1', hosts);

async function sentToThoseAt(
  address: string,
  hosts: readonly (keyof typeof tools)[],
  cluster = 'hosts',
): Promise<number> {
  const { username, gid } = userInfo();
  const clock = new ActionClock();
  const connections = hosts.map((has, index) => new HostWith(`${cluster}${index}`, bins[has]));
  await Promise.all(
    connections.map(async (connection) => {
      const place = join(folder, connection.host);
      mkdirSync(place);
      const session = new HostSession(connection.host, {
        tryAgain: () => {},
        open: async () => connection,
        become: undefined,
        clock,
        onLost: () => {},
      });
      const path = join(place, 'own.tar');
      await uploadFile(
        session,
        {
          kind: 'upload',
          source: { from: 'file', path: source },
          path,
          mode: '0644',
          owner: username,
          group: String(gid),
          spread: { address, peers: hosts.length },
        },
        { path: source, sha256: createHash('sha256').update(content).digest('hex'), size },
        60_000,
        () => {},
        (send) => send(noFence),
      );
      expect(readFileSync(path).equals(content), connection.host).toBe(true);
      expect(readdirSync(place)).toEqual(['own.tar']);
    }),
  );
  // Only now, because a host that has the file serves the others.
  await Promise.all(connections.map((connection) => connection.close()));
  return connections.reduce((sum, { received }) => sum + received, 0);
}

it('all hosts but the first fetch it from each other, if they have the programs', async () => {
  expect(await sentTo('any', 'any', 'any', 'any', 'any')).toBe(1);
});

it('if only the ssh config knows the name of a host, its address comes from sshd', async () => {
  expect(await sentToThoseAt('only-in-ssh-config.invalid', ['any', 'any', 'any', 'any'])).toBe(1);
});

it('a host without a download program is sent the file, and the others still fetch it from each other', async () => {
  expect(await sentTo('any', 'none', 'any', 'any', 'any')).toBe(2);
});

it('another host serves the file if the first one cannot', async () => {
  expect(await sentTo('none', 'any', 'any', 'any', 'any', 'any')).toBe(2);
});

it('all hosts are sent the file if none can serve it', async () => {
  expect(await sentTo('none', 'none', 'none', 'none')).toBe(4);
});
