import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, hostname, tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import type { ConnectionSettings } from '../../src/ssh/read-settings.ts';
import { SshConfigFile } from '../../src/ssh/ssh-config-file.ts';
import { resolveTarget, type Target } from '../../src/ssh/target.ts';

const dir = mkdtempSync(join(tmpdir(), 'fleet-ssh-config-'));
afterAll(() => rmSync(dir, { recursive: true }));

function write(name: string, text: string): string {
  const file = join(dir, name);
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

const hosts = ['web1', 'web2', 'db1', 'Node1', 'fd00::7'];

/** What the installed ssh says of a host. */
function truth(file: string, host: string): Record<string, string> {
  const dump = execFileSync('ssh', ['-F', file, '-G', '--', host], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return Object.fromEntries(
    dump
      .split('\n')
      .reverse()
      .map((line) => line.split(/ (.*)/).slice(0, 2)),
  );
}

const resolve = (settings: Partial<ConnectionSettings>, file: string, env: NodeJS.ProcessEnv = {}) =>
  resolveTarget(
    { name: 'node1', ...settings },
    { sshConfig: new SshConfigFile({ file }), home: homedir(), env },
  );

const included = write('included', 'Host db*\n Port 5\nMatch host 10.9.9.9\n User found\n');
write('web1.conf', 'User one\n');
write('db1.conf', 'User two\n');

describe('every host gets the settings that ssh itself gives it', () => {
  test.each([
    ['a domain for all', 'Host *\n HostName %h.example.com'],
    ['a domain for some', 'Host web*\n HostName %h.example.com\nHost db1 web2\n HostName other%h'],
    [
      'a domain, and a host in it',
      'Host web2\n Port 5\nHost *\n HostName %h.lan\nMatch host web1.lan\n User found',
    ],
    ['two ways to the same name', 'Match user nobody-else\n HostName web1.lan\nHost *\n HostName %h.lan'],
    ['a host key file of its own', 'UserKnownHostsFile ~/.ssh/known-%k ~/.ssh/known-%%-%n'],
    ['a file name with spaces', 'UserKnownHostsFile "/tmp/my files/known" /tmp/more'],
    ['an address by name', 'Host web*\n HostName 10.1.1.1\nHost db1\n HostName db.lan'],
    ['the name of one as the address of others', 'Host web* db*\n HostName web1\n Port 7'],
    ['exclusions', 'Host * !web1 !db*\n Port 7\n User most\nHost *\n User rest'],
    ['Match host after HostName', 'Host web1\n HostName 10.9.9.9\nMatch host 10.9.9.*\n User found'],
    ['Match originalhost', 'Match originalhost web*,db1 !host web2\n User found\nMatch all\n Port 3'],
    ['Match user', `Match user ${userInfo().username}\n Port 8\nMatch user nobody-else\n Port 9`],
    ['Match exec with a name', 'Match exec "case %h in web*) ;; *) false ;; esac"\n User found'],
    ['Match exec by the first name', 'Match !exec="test %n = web2"\n Port 12'],
    ['Match final', 'Host web1\n HostName db9\nMatch final host db*\n User found'],
    ['names in upper case', 'Host Node*\n User upper\nHost node*\n User lower'],
    ['an include', `Include ${included}\nHost web1\n HostName 10.9.9.9\n Include ${included}`],
    ['an include of many files', `Include ${dir}/inclu*`],
    [
      'canonical names (not looked up behind a proxy)',
      'ProxyCommand nc %h %p\nCanonicalizeHostname yes\nMatch canonical host web*\n User found',
    ],
    ['line ends of Windows', 'Host web1\r\n  HostName 10.0.0.1\r\n  Port 5\r\nHost *\r\n  User most\r'],
    [
      'options of macOS',
      'IgnoreUnknown UseKeychain\nUseKeychain yes\nAddKeysToAgent yes\nHost web1\n Port 5',
    ],
    ['equals signs and quotes', 'Host = "web1"\n HostName="10.0.0.1"\n User = "me"'],
  ])('%s', async (_what, text) => {
    const file = write('config', `${text}\n`);
    const config = new SshConfigFile({ file });
    const found = await Promise.all(
      hosts.map((name) => resolveTarget({ name }, { sshConfig: config, env: {} })),
    );
    const shown = (target: Target) => ({
      hostname: target.hostName.toLowerCase(),
      port: String(target.port),
      user: target.user,
      userknownhostsfile: target.userKnownHostsFiles.join(' '),
    });
    expect(Object.fromEntries(found.map((target) => [target.name, shown(target)]))).toEqual(
      Object.fromEntries(
        hosts.map((host) => {
          const { hostname: name, port, user, userknownhostsfile } = truth(file, host);
          return [host, { hostname: name, port, user, userknownhostsfile }];
        }),
      ),
    );
  });
});

describe('one ssh for all hosts with the same settings', () => {
  const counted = join(dir, 'calls');
  const { PATH } = process.env;

  /** How often fleet starts ssh for a thousand hosts. */
  async function callsFor(text: string): Promise<number> {
    const bin = join(dir, 'bin');
    mkdirSync(bin, { recursive: true });
    writeFileSync(join(bin, 'ssh'), `#!/bin/sh\necho >>${counted}\nPATH='${PATH}' exec ssh "$@"\n`, {
      mode: 0o755,
    });
    writeFileSync(counted, '');
    const sshConfig = new SshConfigFile({ file: write('many', `${text}\n`) });
    process.env.PATH = `${bin}:${PATH}`;
    try {
      await Promise.all(
        Array.from({ length: 1000 }, (_, index) =>
          resolveTarget({ name: `node${index}`, ansible_port: 2000 + index }, { sshConfig, env: {} }),
        ),
      );
    } finally {
      process.env.PATH = PATH;
    }
    return readFileSync(counted, 'utf8').length;
  }

  test.each([
    ['Host *\n User me\n ControlPath ~/.ssh/%C\n ProxyCommand nc %h %p\n IdentityFile ~/.ssh/%h', 1],
    ['Host node*\n User me', 1],
    ['Host *\n HostName %h.example.com', 1],
    ['Host node1?\n User some\nHost node5 node6\n Port 1\nHost *\n User rest', 3],
    ['Host *\n SendEnv LANG', 0],
  ])('%j', async (text, calls) => {
    expect(await callsFor(text)).toBe(calls);
  });
});

describe('tokens', () => {
  const ssh = (settings: Partial<ConnectionSettings>, text: string, env?: NodeJS.ProcessEnv) =>
    resolve({ ansible_host: 'web1', ansible_user: 'me', ...settings }, write('tokens', `${text}\n`), env);

  test('in the path of a key, as ssh replaces them', async () => {
    const all = '%%-%C-%d-%h-%i-%k-%L-%l-%n-%p-%r-%u';
    const text = `Host web1\n HostName 10.0.0.1\n Port 23\n User me\n HostKeyAlias Name\n IdentityFile /k/${all}\n ControlPath /k/${all}`;
    const target = await ssh({}, text);
    expect(target.identityFiles).toEqual([truth(join(dir, 'tokens'), 'web1').controlpath]);
    expect(target.identityFiles[0]).toContain(`-${hostname()}-web1-23-me-`);
  });

  test('in arguments of the inventory', async () => {
    const target = await ssh(
      {
        ansible_ssh_private_key_file: '~/.ssh/%r@%h',
        ansible_ssh_common_args:
          '-o HostName=%h.lan -o UserKnownHostsFile=/k/%k -o IdentityAgent=/a/%n -o ProxyJump=gate-%r',
      },
      '',
    );
    expect(target).toMatchObject({
      hostName: 'web1.lan',
      identityFiles: [join(homedir(), '.ssh/me@web1.lan')],
      userKnownHostsFiles: ['/k/web1'],
      agentSocket: '/a/web1',
      jumps: [{ hostName: 'gate-me' }],
    });
  });

  test('an agent whose path has spaces and a tilde', async () => {
    const path = 'Library/Group Containers/2BUA8C4S2C.com.1password/t/agent.sock';
    const agentSocket = join(homedir(), path);
    expect(await ssh({}, `IdentityAgent "~/${path}"`)).toMatchObject({ agentSocket });
    const args = `-o 'IdentityAgent="~/${path}"'`;
    expect(await ssh({ ansible_ssh_common_args: args }, '')).toMatchObject({ agentSocket });
  });

  test('environment variables in paths', async () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: as ssh_config has them
    const text = 'IdentityFile ${KEYS}/id';
    expect((await ssh({}, text, { KEYS: '/keys' })).identityFiles).toEqual(['/keys/id']);
    await expect(ssh({}, text)).rejects.toMatchObject({
      code: 'SSH_CONFIG_INVALID',
      host: 'node1',
      message: expect.stringContaining('KEYS'),
    });
  });

  test.each([
    ['IdentityFile /k/%z', '%z'],
    ['ProxyCommand nc %h %C', '%C'],
  ])('one that ssh does not know there: %s', async (text, token) => {
    await expect(ssh({}, text)).rejects.toMatchObject({
      code: 'SSH_CONFIG_INVALID',
      message: expect.stringContaining(token),
      fix: expect.stringContaining('%h'),
    });
  });

  test('a jump host has the host key file of its own name', async () => {
    const target = await ssh({}, 'UserKnownHostsFile /k/%k\nHost web1\n ProxyJump gate');
    expect(target.userKnownHostsFiles).toEqual(['/k/web1']);
    expect(target.jumps[0]?.userKnownHostsFiles).toEqual(['/k/gate']);
  });
});

describe('runs that share the results of ssh -G', () => {
  const portOf = async (file: string) => (await new SshConfigFile({ file }).settingsOf('web1')).port;

  test('see a change of an included file', async () => {
    const file = write('sharing', `Include ${write('sharing-part', 'Port 5\n')}\n`);
    expect(await portOf(file)).toBe(5);
    write('sharing-part', 'Port 6\n');
    expect(await portOf(file)).toBe(6);
  });

  test('run the command of a Match again', async () => {
    const file = write('sharing-match', `Match exec "test -e ${dir}/at-home"\n Port 5\nMatch all\n Port 6\n`);
    expect(await portOf(file)).toBe(6);
    write('at-home', '');
    expect(await portOf(file)).toBe(5);
  });
});
