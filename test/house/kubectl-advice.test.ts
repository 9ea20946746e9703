import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';

const root = path.resolve(import.meta.dirname, '../../src');

/** Without `k3s` before it or `--context`, kubectl addresses the current context, which may be another cluster. */
const unaddressed =
  /(?<!k3s )\bkubectl (?:annotate|apply|delete|describe|drain|edit|get|label|logs|patch|scale|taint|uncordon)\b/;

test('no advice has a kubectl command that may reach another cluster', () => {
  const found = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((name) => /(?:error-codes|log-causes)\.ts$/.test(name))
    .flatMap((name) =>
      readFileSync(path.join(root, name), 'utf8')
        .split('\n')
        .filter((line) => !/^\s*(?:\/\/|\/?\*)/.test(line) && unaddressed.test(line))
        .map((line) => `${name}: ${line.trim()}`),
    );
  expect(found).toEqual([]);
});
