import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  execFileSync,
  spawn,
} from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { fetchScript, noToolExit, serveScript } from '../../../src/engine/transfer/file-server-script.ts';
import { untilEnded, untilSaid } from '../../fleet/awaited.ts';
import { findProgram, hasProgram } from '../../fleet/programs.ts';

/** Of the server that was started last: each has its own, since some choose their port by it. */
let secret = 'a5ecret';
const content = randomBytes(3_000_000);
/** Any name that begins with its own is BusyBox to BusyBox. */
const programOf = (tool: string): string => (tool === 'busybox-extras' ? 'busybox' : tool);
const basics = ['sh', 'mkdir', 'ln', 'rm', 'cat', 'sleep', 'cksum', 'cut', 'stat', 'kill', 'mv'];

let folder: string;
let file: string;
const started: ChildProcess[] = [];

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-spread-'));
  file = join(folder, 'images.tar');
  writeFileSync(file, content);
});
// As the end of a connection does: a shell that is killed leaves BusyBox' httpd to its own deadline.
afterEach(async () => {
  for (const child of started.splice(0)) {
    child.stdin?.end();
    await untilEnded(child);
  }
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** A PATH with nothing but these tools. */
function pathOf(...tools: readonly string[]): string {
  const bin = join(folder, `bin-${tools.join('-')}`);
  if (existsSync(bin)) return bin;
  mkdirSync(bin);
  for (const tool of [...basics, ...tools]) {
    const found = findProgram(programOf(tool));
    if (found !== undefined) symlinkSync(found, join(bin, tool));
  }
  return bin;
}

function run(script: string, PATH: string): ChildProcessWithoutNullStreams {
  const child = spawn('/bin/sh', ['-c', script], { env: { PATH, HOME: folder }, stdio: 'pipe' });
  started.push(child);
  return child;
}

async function serving(
  PATH: string,
  { lifeS = 60, address = '127.0.0.1' } = {},
): Promise<{ child: ChildProcess; port: number }> {
  secret = randomBytes(8).toString('hex');
  const child = run(serveScript(address, file, secret, lifeS).text, PATH);
  const port = Number((await untilSaid(child, child.stdout, /^port (\d+)\n/))[1]);
  return { child, port };
}

const isOpen = (port: number, address = '127.0.0.1'): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, address);
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });

const servers = ['systemd-socket-activate', 'busybox', 'busybox-extras'].filter((tool) =>
  hasProgram(programOf(tool)),
);
const clients = ['curl', 'perl', 'busybox'].filter(hasProgram);
const [firstServer = ''] = servers;

describe.each(servers)('a file served by %s', (tool) => {
  it('is only given to clients that know the secret', async () => {
    const { port } = await serving(pathOf(tool));
    const right = await fetch(`http://127.0.0.1:${port}/${secret}`);
    expect(Buffer.from(await right.arrayBuffer()).equals(content)).toBe(true);
    for (const path of ['', 'other', `${secret}x`, '../etc/passwd', `x/${secret}`]) {
      expect((await fetch(`http://127.0.0.1:${port}/${path}`)).ok, path).toBe(false);
    }
    expect((await fetch(`http://127.0.0.1:${port}/${secret}`)).ok).toBe(true);
  });

  it('is served at one IPv6 address only', async () => {
    const { port } = await serving(pathOf(tool), { address: '::1' });
    const right = await fetch(`http://[::1]:${port}/${secret}`);
    expect((await right.arrayBuffer()).byteLength).toBe(content.length);
    expect(await isOpen(port)).toBe(false);
  });

  it('is no longer served once stdin ends, as it does when the control process has ended', async () => {
    const { child, port } = await serving(pathOf(tool));
    child.stdin?.end();
    await untilEnded(child);
    await expect.poll(() => isOpen(port), { timeout: 60_000 }).toBe(false);
  });

  it('is no longer served after its deadline, even if stdin is still open', async () => {
    const { child, port } = await serving(pathOf(tool), { lifeS: 6 });
    await expect.poll(() => isOpen(port), { timeout: 60_000 }).toBe(false);
    child.stdin?.end();
    await untilEnded(child);
  });

  it('keeps its secret out of the arguments of processes', async () => {
    const { child } = await serving(pathOf(tool));
    const observed = execFileSync('ps', ['-eo', 'ppid,pid,args', '-ww'], { encoding: 'utf8' })
      .split('\n')
      .filter((line) => line.includes(secret) && !line.includes('FLEET_SECRET='));
    expect(observed, String(child.pid)).toEqual([]);
  });
});

describe.each(clients)('a file fetched by %s', (tool) => {
  const part = (): string => join(folder, 'part');
  const fetching = (port: number, key = secret, address = '127.0.0.1'): ChildProcess =>
    run(`${sh`part=${part()}`.text}\n${fetchScript(address, port, key).text}`, pathOf(tool));

  it.each(['127.0.0.1', '::1'])('is the same file: from %s', async (address) => {
    const { port } = await serving(pathOf(firstServer), { address });
    expect(await untilEnded(fetching(port, secret, address))).toBe(0);
    const sum = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');
    expect(sum(readFileSync(part()))).toBe(sum(content));
  });

  it('fails with a wrong secret or without a server', async () => {
    const { child, port } = await serving(pathOf(firstServer));
    expect(await untilEnded(fetching(port, 'wrong'))).toBe(1);
    child.stdin?.end();
    await untilEnded(child);
    expect(await untilEnded(fetching(port))).toBe(1);
  });
});

it('a host without a download program exits with its own status code', async () => {
  expect(await untilEnded(run(serveScript('127.0.0.1', file, secret, 5).text, pathOf()))).toBe(noToolExit);
  expect(await untilEnded(run(`part=x; ${fetchScript('127.0.0.1', 1, secret).text}`, pathOf()))).toBe(
    noToolExit,
  );
});
