import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import {
  annotation,
  identity,
  jsonAt,
  ObjectTable,
  stringAt,
  timeAt,
} from '../../../src/k3s/facts/kubectl-get.ts';

const table = new ObjectTable(
  {
    name: identity.name,
    release: annotation('meta.helm.sh/release-name'),
    replicas: jsonAt('.spec.replicas', 1),
    createdAtS: timeAt('.metadata.creationTimestamp'),
    messages: stringAt('.status.a', '.status.b'),
  },
  'item',
);
const stdout = 'now 5\nitem web\tshop\t0\t1970-01-01T00:01:00Z\t first line\nsecond line\nitem db\t\t\t\t \n';

test('kubectl is asked for the columns alone', () => {
  expect(table.output.text).toBe(
    String.raw`-o 'jsonpath={range .items[*]}item {.metadata.name}{"\t"}{.metadata.annotations.meta\.helm\.sh/release-name}{"\t"}{.spec.replicas}{"\t"}{.metadata.creationTimestamp}{"\t"}{.status.a}{" "}{.status.b}{"\n"}{end}'`,
  );
});

test('rows are typed, missing fields have their defaults, and other lines are skipped', () => {
  expect(table.rows(stdout)).toEqual([
    { name: 'web', release: 'shop', replicas: 0, createdAtS: 60, messages: 'first line' },
    { name: 'db', release: '', replicas: 1, createdAtS: undefined, messages: '' },
  ]);
});

test('awk finds columns by their names, and the first without its tag', () => {
  const program = `${table.awk('release')} == "shop" { print ${table.awk('name')} }`;
  expect(execFileSync('awk', ['-F', '\t', program], { input: stdout, encoding: 'utf8' })).toBe('web\n');
});
