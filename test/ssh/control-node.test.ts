import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { createServer, connect as dial, type Socket } from 'node:net';
import os, { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ParsedKey } from 'ssh2';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { agentIdentities, narrowedAgent } from '../../src/ssh/agent.ts';
import { type ControlNode, proxyStart } from '../../src/ssh/control-node.ts';
import { killTreeScript } from '../../src/ssh/kill-tree.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';
import { PrivateKeys } from '../../src/ssh/private-keys.ts';
import { ProxyCommandStream } from '../../src/ssh/proxy-command.ts';
import type { ConnectionSettings } from '../../src/ssh/read-settings.ts';
import { SshConfigFile } from '../../src/ssh/ssh-config-file.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { untilSaid } from '../fleet/awaited.ts';
import { makeKey, ownNapS } from './sshd.ts';

const dir = mkdtempSync(join(tmpdir(), 'fleet machine '));
afterAll(() => rmSync(dir, { recursive: true }));

function write(path: string, content: string, mode = 0o600): string {
  const file = join(dir, path);
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, content, { mode });
  return file;
}

/** Puts a program before all others for the rest of a test. */
function installed(name: string, script: string): void {
  const { PATH } = process.env;
  const bin = mkdtempSync(join(dir, 'bin-'));
  writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  process.env.PATH = `${bin}:${PATH}`;
  onTestFinished(() => {
    process.env.PATH = PATH;
  });
}

function onMac(): void {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', { value: platform });
  });
}

describe('Windows', () => {
  const pipe = '\\\\.\\pipe\\openssh-ssh-agent';

  /** A Windows machine whose `ssh -G` prints these lines. */
  function windows(env: NodeJS.ProcessEnv, printed: readonly string[] = []) {
    const home = mkdtempSync(join(dir, 'home-'));
    const machine: ControlNode = { platform: 'win32', home, env: { ProgramData: join(home, 'all'), ...env } };
    installed('ssh', `cat <<'END'\n${printed.map((line) => `${line}\r\n`).join('')}END`);
    return {
      home,
      put: (path: string, content: string) => write(`${home.slice(dir.length)}/${path}`, content),
      resolve: (settings: Partial<ConnectionSettings> = {}) =>
        resolveTarget(
          { name: 'web1', ...settings },
          { ...machine, sshConfig: new SshConfigFile({ machine }) },
        ),
    };
  }

  test('without any settings', async () => {
    const { resolve, home } = windows({});
    expect(await resolve()).toMatchObject({
      user: userInfo().username.toLowerCase(),
      agentSocket: pipe,
      identityFiles: ['id_ed25519', 'id_ecdsa', 'id_rsa'].map((name) => join(home, '.ssh', name)),
      globalKnownHostsFiles: ['', '2'].map((end) => join(home, `all/ssh/ssh_known_hosts${end}`)),
    });
  });

  test.each([
    [{}, '-o IdentityAgent=none', undefined],
    [{ SSH_AUTH_SOCK: 'C:/Temp/ssh-1/agent.2' }, '', 'C:/Temp/ssh-1/agent.2'],
    [{}, '-o IdentityAgent=//./pipe/pageant.me.0a1b', '//./pipe/pageant.me.0a1b'],
  ])('the agent with %j and %j', async (env, args, agent) => {
    expect((await windows(env).resolve({ ansible_ssh_common_args: args })).agentSocket).toBe(agent);
  });

  test('what its ssh prints', async () => {
    const { put, resolve, home } = windows({}, [
      'host web1',
      `user corp\\${userInfo().username}`,
      'hostname 10.0.0.1',
      'port 5',
      'identityfile C:\\Users\\Jo Doe\\.ssh\\cluster',
      'identityfile ~/.ssh/other',
      'identityagent \\\\.\\pipe\\pageant.jo.0a1b',
      'userknownhostsfile C:\\Users\\Jo Doe/.ssh/known_hosts D:\\more',
      'globalknownhostsfile __PROGRAMDATA__\\ssh/ssh_known_hosts __PROGRAMDATA__\\ssh/ssh_known_hosts2',
    ]);
    put('.ssh/config', '\ufeffPort 5\r\n');
    expect(await resolve()).toMatchObject({
      hostName: '10.0.0.1',
      port: 5,
      user: userInfo().username.toLowerCase(),
      identityFiles: ['C:\\Users\\Jo Doe\\.ssh\\cluster', join(home, '.ssh/other')],
      agentSocket: '\\\\.\\pipe\\pageant.jo.0a1b',
      userKnownHostsFiles: ['C:\\Users\\Jo Doe/.ssh/known_hosts', 'D:\\more'],
      globalKnownHostsFiles: ['', '2'].map((end) => join(home, `all\\ssh/ssh_known_hosts${end}`)),
    });
  });

  test('what the ssh of Git for Windows prints', async () => {
    const { put, resolve } = windows({}, ['userknownhostsfile /c/Users/Jo Doe/known /d/more']);
    put('.ssh/config', 'UserKnownHostsFile x');
    expect((await resolve()).userKnownHostsFiles).toEqual(['c:/Users/Jo Doe/known', 'd:/more']);
  });

  test.each([
    ['the config for all users', 'all/ssh/ssh_config', 'Port 5\r\n'],
    ['an included file', '.ssh/config', 'Include conf.d\\*.conf\r\n'],
  ])('reads %s', async (_what, path, content) => {
    const { put, resolve } = windows({}, ['port 5']);
    put('.ssh/conf.d/one.conf', 'Host web*\r\n Port 5\r\n');
    expect((await resolve()).port).toBe(22);
    put(path, content);
    expect((await resolve()).port).toBe(5);
  });

  test('a key in the home folder, named with backslashes', async () => {
    const { resolve, home } = windows({});
    expect((await resolve({ ansible_ssh_private_key_file: '~\\.ssh\\k' })).identityFiles).toEqual([
      join(home, '.ssh\\k'),
    ]);
  });

  test.each([
    [{ ansible_connection: 'local' }, 'no POSIX shell'],
    [{ fleet_ssh_transport: 'openssh' }, 'ssh_transport: openssh does not work on Windows'],
  ])('%j is refused', async (settings, message) => {
    await expect(windows({}).resolve(settings)).rejects.toMatchObject({
      code: 'CONNECTION_SETTING_INVALID',
      host: 'web1',
      message: expect.stringContaining(message),
      fix: expect.stringContaining('WSL'),
    });
  });

  test('never falls back to its ssh', async () => {
    expect((await windows({}).resolve()).mayUseOpenssh).toBe(false);
  });

  test.each([
    ['ssh -W 10.0.0.1:22 gate', 'ssh', '-W 10.0.0.1:22 gate'],
    ['"C:\\My Tools\\nc" -x "a b" c', 'C:\\My Tools\\nc', '-x "a b" c'],
    ['C:\\Program Files\\Git\\connect.exe -S p a.exe', 'C:\\Program Files\\Git\\connect.exe', '-S p a.exe'],
    ['relay a.exe', 'relay', 'a.exe'],
    ['relay', 'relay', undefined],
  ])('ProxyCommand %s starts one program', (command, file, args) => {
    expect(proxyStart(command, 'win32')).toMatchObject({
      file,
      args: args === undefined ? [] : [args],
      options: { argv0: `"${file}"`, windowsVerbatimArguments: true },
    });
  });

  test('ProxyCommand with a batch file', () => {
    expect(proxyStart('"C:\\My Tools\\gcloud.cmd" a "b c"', 'win32')).toMatchObject({
      file: 'cmd.exe',
      args: ['/d', '/s', '/c', '""C:\\My Tools\\gcloud.cmd" a "b c""'],
    });
  });

  test('a ProxyCommand passes bytes on, or says why not', async () => {
    const relay = write('My Tools/relay', '#!/bin/sh\nexec cat\n', 0o755);
    const stream = new ProxyCommandStream(`"${relay}"`, 'win32');
    stream.write('there and back');
    expect(String((await once(stream, 'data'))[0])).toBe('there and back');
    stream.destroy();
    const missing = new ProxyCommandStream('no-such-program a', 'win32');
    await expect(text(missing)).rejects.toThrow('ENOENT');
    expect(missing.stderrText).toContain('no-such-program');
  });

  test.each([
    ['an OpenSSH key', []],
    ['a PEM key', ['-t', 'ecdsa', '-m', 'PEM']],
    ['a PKCS#8 key', ['-t', 'ecdsa', '-m', 'PKCS8']],
  ])('%s with Windows line ends and a byte order mark', async (_what, args) => {
    const path = makeKey(dir, `key-${args.length}${args.at(-1)}`, ...args);
    writeFileSync(path, `\ufeff${readFileSync(path, 'utf8').replaceAll('\n', '\r\n')}`);
    expect((await new PrivateKeys().load(path)).kind).toBe('key');
  });

  test('the agent of Git for Windows lists its keys and signs', async () => {
    const socket = join(dir, 'agent');
    const agent = spawn('ssh-agent', ['-D', '-a', socket], { stdio: ['ignore', 'pipe', 'pipe'] });
    onTestFinished(() => void agent.kill());
    await untilSaid(agent, agent.stdout, /SSH_AUTH_SOCK/);
    execFileSync('ssh-add', ['-q', makeKey(dir, 'held')], { env: { SSH_AUTH_SOCK: socket }, stdio: 'pipe' });
    const file = write(
      'agent.1',
      `!<socket >${await cygwinSocket(socket)} s 01234567-89ABCDEF-01234567-89ABCDEF\0`,
    );
    const [key] = (await agentIdentities(file, 'win32')) ?? [];
    expect(key?.type).toBe('ssh-ed25519');
    const data = Buffer.from('to be signed');
    const signature = await new Promise<Buffer | undefined>((resolve) => {
      narrowedAgent(file, [key as ParsedKey], 'win32').sign(key as ParsedKey, data, {}, (_error, made) =>
        resolve(made),
      );
    });
    expect(key?.verify(data, signature as Buffer)).toBe(true);
  });
});

/** A port of 127.0.0.1 that leads to a socket as Cygwin's sockets do: after a password and two process numbers. */
async function cygwinSocket(path: string): Promise<number> {
  const take = async (socket: Socket, bytes: number): Promise<Buffer> => {
    for (;;) {
      const taken = socket.read(bytes) as Buffer | null;
      if (taken !== null) return taken;
      await once(socket, 'readable');
    }
  };
  let isKnown = false;
  const server = createServer(async (socket) => {
    socket.on('error', () => {});
    socket.write(await take(socket, 16));
    socket.write(await take(socket, 12));
    if (isKnown) socket.pipe(dial(path)).pipe(socket);
    isKnown = !isKnown;
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as { port: number }).port;
}

describe.each([
  ['an OpenSSH key', []],
  ['a PEM key', ['-t', 'ecdsa', '-m', 'PEM']],
  ['a PKCS#8 key', ['-t', 'ecdsa', '-m', 'PKCS8']],
  ['a key with a passphrase', ['-t', 'ecdsa', '-m', 'PEM', '-N', 'open sesame']],
])('%s from a CI secret', (what, args) => {
  test.each([
    [' ', 'spaces'],
    ['\\n', 'the characters \\n'],
    ['\\r\\n', 'the characters \\r\\n'],
    ['', 'nothing'],
  ])('with %j for its line ends', async (gap, found) => {
    const path = makeKey(dir, `${what}-${gap.length}`.replace(/\W/g, '-'), ...args);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('\n', gap));
    expect(await new PrivateKeys().load(path)).toMatchObject({
      kind: 'unusable',
      error: { message: `the private key ${path} has lost its line ends: it has ${found} in their place` },
    });
  });
});

describe('macOS', () => {
  test('the passphrase of a key can be kept in the keychain', async () => {
    onMac();
    const path = makeKey(dir, 'locked', '-N', 'open sesame');
    expect(await new PrivateKeys().load(path)).toMatchObject({
      kind: 'locked',
      error: { fix: expect.stringContaining(`ssh-add --apple-use-keychain ${path}`) },
    });
  });

  test('its `script` gives a terminal to a local command', async () => {
    onMac();
    installed('script', '[ "$1 $2" = "-q /dev/null" ] && shift 2 && exec "$@"');
    const connection = new LocalConnection('localhost');
    const channel = await connection.open(`echo 'a  b'`, { pty: true });
    expect(await text(channel.stdout)).toBe('a  b\n');
    await connection.close();
  });

  test('a local command is killed with all that it started, without /proc', async () => {
    const child = spawn(
      'sh',
      ['-c', `sleep ${ownNapS} & trap "" TERM; sh -c "echo on; sleep ${ownNapS}; :"; :`],
      {
        detached: true,
      },
    );
    await untilSaid(child, child.stdout, /on/);
    const script = killTreeScript(child.pid as number, 1).text.replaceAll('/proc', '/nowhere');
    const closed = once(child, 'close');
    execFileSync('sh', ['-c', script], { stdio: 'pipe' });
    // Its output is closed when the last process that has it is gone.
    expect(await closed).toEqual([null, 'SIGKILL']);
  });
});

test('a user without a name, as containers have, must say as whom to log in', async () => {
  const { userInfo } = os;
  os.userInfo = () => {
    throw new Error('uv_os_get_passwd returned ENOENT');
  };
  syncBuiltinESMExports();
  onTestFinished(() => {
    os.userInfo = userInfo;
    syncBuiltinESMExports();
  });
  const sshConfig = new SshConfigFile({ file: 'none' });
  await expect(resolveTarget({ name: 'web1' }, { sshConfig })).rejects.toMatchObject({ code: 'LOGIN_USER' });
  expect(await resolveTarget({ name: 'web1', ansible_user: 'debian' }, { sshConfig })).toMatchObject({
    user: 'debian',
  });
  const here = { name: 'web1', ansible_connection: 'local' };
  expect(await resolveTarget(here, { sshConfig })).toMatchObject({ transport: 'local' });
});
