import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { raw } from '../../src/core/shell.ts';
import { connect } from '../../src/ssh/connect.ts';
import type { ConnectionSettings } from '../../src/ssh/read-settings.ts';
import { SshConfigFile } from '../../src/ssh/ssh-config-file.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { haveSshd, type Sshd, startSshd } from './sshd.ts';

const USER = 'fleet-t-login';
const OTHER = 'fleet-t-other';
/** ssh takes `~.` at the beginning of a line on a terminal as the order to hang up. */
const PASSWORD = `~.${process.pid}`;
let sshd: Sshd;
let dir: string;

beforeAll(async () => {
  if (!haveSshd()) return;
  dir = mkdtempSync(join(tmpdir(), 'fleet-openssh-'));
  sshd = await startSshd({ users: { [USER]: 'login', [OTHER]: PASSWORD } });
});
afterAll(async () => {
  await sshd?.stop();
  if (dir !== undefined) rmSync(dir, { recursive: true, force: true });
});

/** The ssh processes of this machine that have to do with this test's server. */
function sshProcesses(): readonly string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      } catch {
        return '';
      }
    })
    .filter((line) => /^ssh[: ]/.test(line) && line.includes(sshd.dir));
}

async function login(settings: Partial<ConnectionSettings>, config = '') {
  const file = join(mkdtempSync(join(dir, 'config-')), 'config');
  writeFileSync(file, config, { mode: 0o600 });
  const own = sshd.settings();
  return connect(
    await resolveTarget(
      {
        ...own,
        fleet_ssh_transport: 'openssh',
        ...settings,
        ansible_ssh_common_args: `-F ${file} ${own.ansible_ssh_common_args}`,
      },
      { sshConfig: new SshConfigFile({ file }), home: dir, env: {} },
    ),
  );
}

async function echo(settings: Partial<ConnectionSettings>, config?: string): Promise<string> {
  const connection = await login(settings, config);
  try {
    return (await connection.run(raw('cat'), { deadlineMs: 20_000, stdin: 'through\n' })).stdout;
  } finally {
    await connection.close();
  }
}

describe.skipIf(!haveSshd())('the system’s ssh with options of the user', () => {
  // The first are Ansible's defaults.
  const options = [
    '-C -o ControlMaster=auto -o ControlPersist=60s -o ControlPath=/tmp/fleet-test-%C',
    '-M -S /tmp/fleet-test-%C',
    '-o BatchMode=no -o NumberOfPasswordPrompts=3',
    '-o RequestTTY=force',
    '-tt -n',
    '-o RemoteCommand="cat /etc/hostname"',
    '-o LocalCommand=false -o PermitLocalCommand=no',
    '-o LogLevel=QUIET -o EscapeChar=none',
    '-fN',
    '-o SessionType=none -o StdinNull=yes',
    '-o ForkAfterAuthentication=yes',
    '-vvv',
    '-o ConnectTimeout=30 -o ServerAliveInterval=5 -o ServerAliveCountMax=2',
  ];
  test.each(options)('%s', async (args) => {
    expect(await echo({ ansible_ssh_args: args })).toBe('through\n');
    expect(sshProcesses()).toEqual([]);
  });

  test('in the ssh config', async () => {
    const config = `Host *
 ControlMaster auto
 ControlPersist yes
 ControlPath ${dir}/%C
 RemoteCommand cat /etc/hostname
 RequestTTY force
 LogLevel QUIET
 PermitLocalCommand yes
 LocalCommand echo other
 VisualHostKey yes
`;
    expect(await echo({}, config)).toBe('through\n');
    expect(sshProcesses()).toEqual([]);
  });

  test.each(['-q', '-o LogLevel=QUIET', '-vvv', `-E /dev/null`])(
    'a refused login is explained with %s',
    async (args) => {
      await expect(echo({ ansible_ssh_args: args, ansible_user: 'nobody-here' })).rejects.toMatchObject({
        code: 'AUTH_FAILED',
        host: 'node1',
      });
    },
  );

  test('a password that begins like an escape of ssh', async () => {
    const connection = await login({ ansible_user: USER });
    try {
      const answer = await connection.run(raw('id -un'), {
        deadlineMs: 20_000,
        become: { method: 'su', user: OTHER, password: new Secret(PASSWORD) },
      });
      expect(answer.stdout).toBe(`${OTHER}\n`);
    } finally {
      await connection.close();
    }
  });
});
