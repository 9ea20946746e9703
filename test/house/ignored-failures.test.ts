import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { nodeScripts } from './node-scripts.ts';

/** A program that changes or reads a file, at the start of a line and followed by `&&` or `|`, without `||` for its failure. */
const unchecked =
  /^\s*(?:cp|mv|rm|ln|mkdir|chmod|chown|cat|tar|openssl|systemctl) [^;|&]*(?:&&|\| )(?!.*\|\|)/;

test('no script relies on `set -e` for the left side of `&&` or of a pipe, where shells ignore it', () => {
  const { scripts } = nodeScripts(resolve(import.meta.dirname, '../../src'));
  const relying = scripts.filter(({ text }) => /\bset -e/.test(text));
  const found = relying.flatMap(({ text, origins }) =>
    text.split('\n').flatMap((line, index) => (unchecked.test(line) ? `${origins[index]}: ${line}` : [])),
  );
  expect(relying.length).toBeGreaterThan(40);
  expect([...new Set(found)]).toEqual([]);
});
