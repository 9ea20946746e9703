import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { raw } from '../../src/core/shell.ts';
import { connect } from '../../src/ssh/connect.ts';
import type { Become, Connection } from '../../src/ssh/connection.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { hasProgram } from '../fleet/programs.ts';
import { haveSshd, ownNapS, type Sshd, startSshd, untilNoneSleeps } from './sshd.ts';

const USER = 'fleet-t-login';
const OTHER = 'fleet-t-other';
const PASSWORD = `pw 'q" $x${process.pid}`;
const OTHER_PASSWORD = `other-${process.pid}`;
/** Small, so that a session that is not closed soon causes an error. */
const maxSessions = 5;
let sshd: Sshd;
let connection: Connection;

// The delays and lockouts of PAM stay as on any Debian machine.
function sudoers(text: string): void {
  writeFileSync(join(sshd.etc, 'sudoers.d', 'fleet-test'), text, { mode: 0o440 });
}
function doasConf(text: string): void {
  writeFileSync(join(sshd.etc, 'doas.conf'), text, { mode: 0o400 });
}

beforeAll(async () => {
  if (!haveSshd()) return;
  sshd = await startSshd({
    config: [`MaxSessions ${maxSessions}`],
    users: { [USER]: PASSWORD, [OTHER]: OTHER_PASSWORD },
  });
  connection = await connect(await resolveTarget(sshd.settings({ ansible_user: USER })));
});

afterAll(async () => {
  await connection?.close();
  await sshd?.stop();
});

const IDENTITY = raw('id -un; echo problem >&2; cat; printf "no newline"');

async function whoami(become: Become | undefined): Promise<unknown> {
  const shell = await connection.openShell(become);
  try {
    const [answer] = await shell.batch([{ script: IDENTITY }], { deadlineMs: 20_000 });
    return answer;
  } finally {
    await shell.close();
  }
}

const expected = (user: string) => ({ stdout: `${user}\nno newline`, stderr: 'problem\n', code: 0 });

describe.skipIf(!haveSshd())('becoming another user with the real programs', () => {
  test('without become: the login user', async () => {
    expect(await whoami(undefined)).toEqual(expected(USER));
  });

  describe.skipIf(!hasProgram('sudo'))('sudo', () => {
    test('without a password', async () => {
      sudoers(`${USER} ALL=(ALL) NOPASSWD: ALL\n`);
      expect(await whoami({ method: 'sudo', user: 'root' })).toEqual(expected('root'));
      expect(await whoami({ method: 'sudo', user: OTHER })).toEqual(expected(OTHER));
    });

    test('a password that sudo does not ask for does not reach the shell', async () => {
      sudoers(`${USER} ALL=(ALL) NOPASSWD: ALL\n`);
      expect(
        await whoami({ method: 'sudo', user: 'root', password: new Secret('touch /tmp/fleet-oops') }),
      ).toEqual(expected('root'));
    });

    test('with a password, in a shell and in a run with stdin; the password is in no argv', async () => {
      sudoers(`Defaults timestamp_timeout=0\n${USER} ALL=(ALL) ALL\n`);
      const become: Become = { method: 'sudo', user: 'root', password: new Secret(PASSWORD) };
      expect(await whoami(become)).toEqual(expected('root'));
      const answer = await connection.run(
        raw('id -un; cat; tr "\\0" " " </proc/*/cmdline 2>/dev/null | cat >&2'),
        {
          deadlineMs: 20_000,
          become,
          stdin: 'from stdin\n',
        },
      );
      expect(answer.stdout).toBe('root\nfrom stdin\n');
      const argv = await connection.run(
        raw('for p in /proc/[0-9]*; do tr "\\0" " " <$p/cmdline; echo; done 2>/dev/null'),
        {
          deadlineMs: 20_000,
          become,
        },
      );
      expect(argv.stdout).toContain('sudo -S');
      expect(argv.stdout).not.toContain(PASSWORD);
    });

    test('a wrong password', async () => {
      sudoers(`Defaults timestamp_timeout=0\n${USER} ALL=(ALL) ALL\n`);
      await expect(
        whoami({ method: 'sudo', user: 'root', password: new Secret('wrong-one') }),
      ).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_WRONG',
        host: 'node1',
        message: expect.not.stringContaining('wrong-one'),
      });
    });

    test('a missing password', async () => {
      sudoers(`Defaults timestamp_timeout=0\n${USER} ALL=(ALL) ALL\n`);
      await expect(whoami({ method: 'sudo', user: 'root' })).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_MISSING',
        fix: expect.stringContaining('ansible_become_password'),
      });
      await expect(
        connection.run(raw('id'), { deadlineMs: 20_000, become: { method: 'sudo', user: 'root' } }),
      ).rejects.toMatchObject({ code: 'BECOME_PASSWORD_MISSING' });
    });

    test('no permission at all', async () => {
      sudoers('');
      await expect(
        whoami({ method: 'sudo', user: 'root', password: new Secret(PASSWORD) }),
      ).rejects.toMatchObject({
        code: 'BECOME_FAILED',
        message: expect.stringContaining('not in the sudoers file'),
      });
    });

    test('a script of root is killed at its deadline, though the login user is not root', async () => {
      sudoers(`Defaults timestamp_timeout=0\n${USER} ALL=(ALL) ALL\n`);
      const shell = await connection.openShell({
        method: 'sudo',
        user: 'root',
        password: new Secret(PASSWORD),
      });
      // Each run uses a session of sshd, which must end.
      const logBefore = sshd.log().length;
      for (let killed = 0; killed < maxSessions; killed += 1) {
        await shell.batch([{ script: raw(':') }], { deadlineMs: 20_000 });
        await expect(
          shell.batch([{ script: raw(`sleep ${ownNapS} & sleep ${ownNapS}`) }], { deadlineMs: 400 }),
        ).rejects.toMatchObject({ code: 'COMMAND_TIMED_OUT', host: 'node1' });
        const [gone] = await shell.batch([{ script: untilNoneSleeps }], { deadlineMs: 20_000 });
        expect(gone?.code).toBe(0);
      }
      expect(sshd.log().slice(logBefore)).not.toContain('no more sessions');
      await shell.close();
    });
  });

  describe.skipIf(!hasProgram('doas'))('doas', () => {
    test('without a password', async () => {
      doasConf(`permit nopass ${USER} as root\n`);
      expect(await whoami({ method: 'doas', user: 'root' })).toEqual(expected('root'));
    });

    test('with a password: both streams apart, bytes as sent', async () => {
      doasConf(`permit ${USER} as root\n`);
      const become: Become = { method: 'doas', user: 'root', password: new Secret(PASSWORD) };
      expect(await whoami(become)).toEqual(expected('root'));
      const bytes = Buffer.from(Array.from({ length: 100_000 }, (_, index) => index % 256));
      const chunks: Buffer[] = [];
      const answer = await connection.run(raw('cat; exit 5'), {
        deadlineMs: 20_000,
        become,
        stdin: bytes,
        onStdout: (chunk) => chunks.push(chunk),
      });
      expect(answer.code).toBe(5);
      expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
    });

    test('a wrong and a missing password', async () => {
      doasConf(`permit ${USER} as root\n`);
      await expect(
        whoami({ method: 'doas', user: 'root', password: new Secret('wrong-one') }),
      ).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_WRONG',
        message: expect.not.stringContaining('wrong-one'),
      });
      await expect(whoami({ method: 'doas', user: 'root' })).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_MISSING',
      });
    });

    test('no permission', async () => {
      doasConf('permit root as root\n');
      await expect(
        whoami({ method: 'doas', user: 'root', password: new Secret(PASSWORD) }),
      ).rejects.toMatchObject({
        code: 'BECOME_FAILED',
        message: expect.stringContaining('not permitted'),
      });
    });
  });

  describe('su', () => {
    test('with the password of the other user', async () => {
      expect(await whoami({ method: 'su', user: OTHER, password: new Secret(OTHER_PASSWORD) })).toEqual(
        expected(OTHER),
      );
    });

    test('a wrong and a missing password', async () => {
      await expect(
        whoami({ method: 'su', user: OTHER, password: new Secret('wrong-one') }),
      ).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_WRONG',
      });
      await expect(whoami({ method: 'su', user: OTHER })).rejects.toMatchObject({
        code: 'BECOME_PASSWORD_MISSING',
      });
    });

    test('an expired password, for which PAM wants a new one', async () => {
      const shadow = join(sshd.etc, 'shadow');
      const before = readFileSync(shadow, 'utf8');
      // The third field of shadow(5) is the day of the last change; 0 asks for one at the next login.
      writeFileSync(shadow, before.replace(new RegExp(`^(${OTHER}:[^:]*):\\d*`, 'm'), '$1:0'));
      try {
        await expect(
          whoami({ method: 'su', user: OTHER, password: new Secret(OTHER_PASSWORD) }),
        ).rejects.toMatchObject({
          code: 'BECOME_FAILED',
          message: expect.stringContaining('required to change your password'),
          fix: expect.stringContaining(`chage -l ${OTHER}`),
        });
      } finally {
        writeFileSync(shadow, before);
      }
    });

    test('leaves no FIFO behind', async () => {
      const answer = await connection.run(raw('ls -d /tmp/fleet.* 2>/dev/null || echo none'), {
        deadlineMs: 20_000,
      });
      expect(answer.stdout).toBe('none\n');
    });
  });

  test('a program that is not installed', async () => {
    const answer = await connection.run(raw('id -un'), { deadlineMs: 20_000 });
    expect(answer.stdout).toBe(`${USER}\n`);
  });
});
