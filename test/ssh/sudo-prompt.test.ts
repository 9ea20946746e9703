import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { SudoPrompt } from '../../src/ssh/sudo-prompt.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const text = '0123456789abcdef0123456789abcdef';

/** Counts the prompts in pieces of output, between which a slow host pauses. */
function promptsIn(pieces: readonly string[]): number {
  const onPrompt = vi.fn();
  const prompt = new SudoPrompt(text, onPrompt);
  for (const piece of pieces) {
    prompt.feed(Buffer.from(piece));
    vi.advanceTimersByTime(5000);
  }
  return onPrompt.mock.calls.length;
}

describe.each([
  ['sudo', text, 1],
  ['sudo, after a wrong password', `${text}Sorry, try again.\n${text}`, 2],
  ['sudo, with an empty badpass_message', `${text}${text}`, 2],
  ['sudo-rs', `[sudo: ${text}] Password: `, 1],
  ['sudo-rs, after the right password', `[sudo: ${text}] Password: \n`, 1],
  ['sudo-rs with Kerberos', `[sudo: ${text}] Password for ops@EXAMPLE.ORG: `, 1],
  ['sudo-rs with a prompt in Portuguese', `[sudo: ${text}] Senha do domínio: `, 1],
  [
    'sudo-rs, after a wrong password',
    `[sudo: ${text}] Password: \nsudo: Authentication failed, try again.\n[sudo: ${text}] Password: `,
    2,
  ],
  ['a PAM module', 'LDAP Password: ', 1],
  ['a PAM module, after sudo', `${text}\nCurrent password: `, 2],
])('%s', (_, output, prompts) => {
  test('in one piece', () => expect(promptsIn([output])).toBe(prompts));
  test('letter by letter', () => expect(promptsIn([...output])).toBe(prompts));
  test('in any two pieces', () => {
    for (let at = 1; at < output.length; at += 1)
      expect(promptsIn([output.slice(0, at), output.slice(at)]), `cut at ${at}`).toBe(prompts);
  });
});
