import { expect, test } from 'vitest';
import { linesIn } from './source-lines.ts';

const tables =
  /^src\/k3s\/(?:rules\/(?:k3s-features|supported-releases|flag-names|etcd-path|example-version|version)|settings\/setting-values)\.ts:/;

test('only the version tables know in which k3s version something changed', () => {
  // The examples of errors name versions.
  const literal = /^(?!\S+error-codes\.ts:).*['"]v?1\.[2-9]\d(?:\.\d+[^'"]*\+k3s\d+)?['"]/;
  const comparison = /\b(?:isSince|isBeforeMinor)\([^)]*['[]|\.minor\b[^,;]{0,8} [<>=!]=* \d\d|Minor = \d\d/;
  const lines = [...linesIn('src', /^src\/(?:k3s|airgap|try)\/.*\.ts$/), ...linesIn('playbooks', /\.yml$/)];
  const found = lines.filter((line) => literal.test(line) || comparison.test(line));
  expect(found.filter((line) => !tables.test(line))).toEqual([]);
  expect(found.length).toBeGreaterThan(20);
});
