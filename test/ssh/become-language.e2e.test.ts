import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { raw } from '../../src/core/shell.ts';
import { connect } from '../../src/ssh/connect.ts';
import type { Become, Connection } from '../../src/ssh/connection.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { haveLocale, haveSshd, type Sshd, startSshd } from './sshd.ts';

const USER = 'fleet-t-login';
const OTHER = 'fleet-t-other';
const PASSWORD = `login-${process.pid}`;
const OTHER_PASSWORD = `other-${process.pid}`;

/** The second is not in UTF-8. */
const locales = ['fr_FR.UTF-8', 'es_ES.ISO-8859-1'];

describe.each(locales)('a host that speaks %s', (locale) => {
  const isHere = haveSshd() && haveLocale(locale);
  let sshd: Sshd;
  let connection: Connection;

  beforeAll(async () => {
    if (!isHere) return;
    sshd = await startSshd({ locale, users: { [USER]: PASSWORD, [OTHER]: OTHER_PASSWORD } });
    connection = await connect(await resolveTarget(sshd.settings({ ansible_user: USER })));
  });
  afterAll(async () => {
    await connection?.close();
    await sshd?.stop();
  });

  const sudoers = (text: string) =>
    writeFileSync(join(sshd.etc, 'sudoers.d', 'fleet-test'), text, { mode: 0o440 });
  const language = async (become?: Become) => {
    const script = raw('id -un; echo "$LANG"; env | grep -c -e ^LC_ALL= -e ^LANGUAGE=; cat');
    const answer = await connection.run(script, { deadlineMs: 20_000, become, stdin: 'in' });
    return answer.stdout;
  };
  const su = (password?: string): Become => ({
    method: 'su',
    user: OTHER,
    ...(password === undefined ? {} : { password: new Secret(password) }),
  });
  const sudo = (password?: string): Become => ({ ...su(password), method: 'sudo', user: 'root' });

  test.skipIf(!isHere)('su: with the right password; the script keeps the language', async () => {
    expect(await language(su(OTHER_PASSWORD))).toBe(`${OTHER}\n${locale}\n0\nin`);
  });

  test.skipIf(!isHere)('su: a wrong and a missing password', async () => {
    await expect(language(su('wrong-one'))).rejects.toMatchObject({ code: 'BECOME_PASSWORD_WRONG' });
    await expect(language(su())).rejects.toMatchObject({ code: 'BECOME_PASSWORD_MISSING' });
  });

  test.skipIf(!isHere)('sudo: a right, a wrong and a missing password', async () => {
    sudoers(`Defaults timestamp_timeout=0\n${USER} ALL=(ALL) ALL\n`);
    expect(await language(sudo(PASSWORD))).toBe(`root\n${locale}\n0\nin`);
    await expect(language(sudo('wrong-one'))).rejects.toMatchObject({ code: 'BECOME_PASSWORD_WRONG' });
    await expect(language(sudo())).rejects.toMatchObject({
      code: 'BECOME_PASSWORD_MISSING',
      message: expect.stringContaining('a password is required'),
    });
  });

  test.skipIf(!isHere)('sudo: no permission, and an expired account', async () => {
    sudoers('');
    await expect(language(sudo(PASSWORD))).rejects.toMatchObject({
      code: 'BECOME_FAILED',
      message: expect.stringContaining('not in the sudoers file'),
      fix: expect.stringContaining('visudo'),
    });
    const shadow = join(sshd.etc, 'shadow');
    // The eighth field of shadow(5) is the day on which the account expires.
    const entry = new RegExp(`^(${USER}(:[^:]*){6}):[^:]*`, 'm');
    sudoers(`${USER} ALL=(ALL) NOPASSWD: ALL\n`);
    writeFileSync(shadow, readFileSync(shadow, 'utf8').replace(entry, '$1:1'));
    await expect(language(sudo())).rejects.toMatchObject({
      code: 'BECOME_FAILED',
      message: expect.stringMatching(/; output: .*account/i),
      fix: expect.stringContaining(`chage -l ${USER}`),
    });
  });
});
