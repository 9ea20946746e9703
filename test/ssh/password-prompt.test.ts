import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PasswordPrompt } from '../../src/ssh/password-prompt.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

/** How often a password is asked for by a program that prints these texts and then waits. */
function asks(...texts: readonly (string | Buffer)[]): number {
  let asked = 0;
  const prompt = new PasswordPrompt(() => {
    asked += 1;
  });
  for (const text of texts) prompt.feed(Buffer.from(text as string));
  vi.advanceTimersByTime(2000);
  return asked;
}

describe('a program asks for a password', () => {
  // From the catalogues of Linux-PAM 1.5.2, and of modules for directories and Kerberos.
  test.each([
    'Password: ',
    '[sudo] password for me: ',
    'Mot de passe : ',
    'Mot de passe\u00a0: ',
    'Contraseña: ',
    'Пароль: ',
    'Heslo: ',
    'Senha: ',
    'Sandi:',
    'Mật khẩu : ',
    'パスワード:',
    '암호: ',
    '密码： ',
    'ពាក្យសម្ងាត់\u00a0៖ ',
    'ססמה: ',
    'Password for me@EXAMPLE.LAN: ',
    'LDAP-Kennwort: ',
  ])('%j', (text) => {
    expect(asks(text)).toBe(1);
    expect(asks('Welcome\n', text)).toBe(1);
  });

  test.each([
    ['ISO 8859-1', [...Buffer.from('Contrase\xf1a: ', 'latin1')]],
    ['KOI8-R', [0xf0, 0xc1, 0xd2, 0xcf, 0xcc, 0xd8, 0x3a, 0x20]],
    ['GB 18030', [0xc3, 0xdc, 0xc2, 0xeb, 0xa3, 0xba, 0x20]],
    ['Big5', [0xb1, 0x4b, 0xbd, 0x58, 0xa1, 0x47, 0x20]],
  ])('in %s', (_encoding, bytes) => {
    expect(asks(Buffer.from(bytes))).toBe(1);
  });

  test('in two pieces', () => {
    expect(asks('Mot de ', 'passe : ')).toBe(1);
  });
});

test.each([
  ['a message in two pieces', ['su: ', 'Échec\n']],
  ['a longer message in two pieces', ['bash: avertissement : setlocale: LC_ALL:', ' impossible\n']],
  ['a finished line', ['Mot de passe :\n']],
  ['another question', ['Verification code: ']],
  ['a prompt of a shell', ['root@node1:~# ']],
])('%s is no question for a password', (_what, texts) => {
  expect(asks(...texts)).toBe(0);
});
