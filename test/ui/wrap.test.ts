import { expect, it } from 'vitest';
import { wrapProse } from '../../src/ui/wrap.ts';

it.each([
  ['one two three four five six seven', 'one two three four\n    five six seven'],
  ['  fix: one two three four five', '  fix: one two three\n       four five'],
  ['\x1b[31mone\x1b[39m two three four 5 six', '\x1b[31mone\x1b[39m two three four 5\n    six'],
  ['see /a/very/long/path/to/a/file now', 'see\n    /a/very/long/path/to/a/file\n    now'],
  [
    'If so: kubectl config delete-context a --kubeconfig b. Then go',
    'If so:\n    kubectl config delete-context a --kubeconfig b.\n    Then go',
  ],
  ['Then run fleet reset --limit agent1 too', 'Then run\n    fleet reset --limit agent1\n    too'],
])('breaks between words, and never in a command: %j', (text, wrapped) => {
  expect(wrapProse(text, 20)).toBe(wrapped);
});

it('leaves tables, quoted output and logs as they are', () => {
  for (const line of ['server-1  41 unchanged  18 changed', '    | one two three four five six'])
    expect(wrapProse(line, 20)).toBe(line);
  expect(wrapProse('word '.repeat(50), undefined)).toBe('word '.repeat(50));
});
