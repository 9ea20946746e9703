import { describe, expect, it } from 'vitest';
import { Console } from '../../src/cli/console.ts';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { Redactor, Secret } from '../../src/core/secrets/secret.ts';
import { isUrgent } from '../../src/k3s/status/urgent-warnings.ts';

describe('a secret that the user types', () => {
  const fresh = (): { console: Console; asked: string[]; ask: (question: string) => Promise<string> } => {
    const asked: string[] = [];
    return {
      console: new Console({ color: 'never', quiet: false }, process),
      asked,
      ask: async (question) => `answer ${asked.push(question)} to ${question}`,
    };
  };

  it('is asked for once per question, even by two callers at the same time', async () => {
    const { console, asked, ask } = fresh();
    const [one, same] = await Promise.all([
      console.secretOnce('Vault password (a)', ask),
      console.secretOnce('Vault password (a)', ask),
    ]);
    const later = await console.secretOnce('Vault password (a)', ask);
    expect([one, same, later].map((secret) => secret.reveal())).toEqual(
      Array(3).fill('answer 1 to Vault password (a)'),
    );
    expect((await console.secretOnce('Vault password (b)', ask)).reveal()).toContain('(b)');
    expect(asked).toEqual(['Vault password (a)', 'Vault password (b)']);
  });

  it('is masked in all later output', async () => {
    const { console, ask } = fresh();
    const typed = await console.secretOnce('Password to log in with', ask);
    expect(console.redactor.mask(`said ${typed.reveal()}`)).toBe('said [secret]');
  });
});

it('hides the secrets of all clusters in work in an error that may come from any of them', () => {
  const console = new Console({ color: 'never', quiet: false }, process);
  const ofCluster = new Redactor();
  ofCluster.add(new Secret('correct-horse-battery'));
  console.redactorsInWork.add(ofCluster);
  const problem = {
    code: 'INTERNAL' as ErrorCode,
    message: 'there is a bug in fleet: correct-horse-battery',
  };
  expect(console.withoutSecrets(problem).message).toBe('there is a bug in fleet: [secret]');
  expect(console.stack(new Error('correct-horse-battery'))).not.toContain('horse');
});

it('--quiet hides warnings, except urgent ones', () => {
  const written: string[] = [];
  const stream = { write: (text: string) => written.push(text) > 0 };
  const console = new Console({ color: 'never', quiet: true }, { stdout: stream, stderr: stream, env: {} });
  for (const code of ['CERTIFICATE_ENDS', 'CHECKOUT_BEHIND', 'BACKUP_MISSING'] as const)
    console.warn({ code, message: '' }, isUrgent({ code, message: '' }));
  expect(written.join('').match(/[A-Z_]{5,}/g)).toEqual(['CERTIFICATE_ENDS', 'BACKUP_MISSING']);
});

it.each(['note', 'result'] as const)(
  'a %s keeps its colours, and escapes other control sequences',
  (method) => {
    const written: string[] = [];
    const stream = { write: (text: string) => written.push(text) > 0 };
    const console = new Console(
      { color: 'always', quiet: false },
      { stdout: stream, stderr: stream, env: {} },
    );
    const styled = (text: string): string =>
      Object.values(console.errPalette)
        .map((style) => style(text))
        .join('');
    console[method](styled('\u001b]52;c;eA==\u0007\u001b[8m'));
    expect(written).toEqual([`${styled('\\u001b]52;c;eA==\\u0007\\u001b[8m')}\n`]);
  },
);
