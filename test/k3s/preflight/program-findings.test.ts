import { expect, test } from 'vitest';
import type { PreflightHost } from '../../../src/k3s/preflight/finding.ts';
import { programFindings } from '../../../src/k3s/preflight/program-findings.ts';

const compressing = (hasEtcd: boolean): object => ({
  setup: { hasEtcd, desired: { args: [], env: new Map(), configs: [{ 'etcd-snapshot-compress': true }] } },
});

test.each<[readonly string[], object, RegExp]>([
  [['gzip', 'curl', 'wget'], {}, /^$/],
  [['find', 'xargs'], {}, /^error: it has no find or xargs, .* Install the package findutils\.$/],
  [['ip'], {}, /^warning: it has no ip,/],
  [['gzip'], { charts: [{}] }, /^error: .*charts/],
  [['gzip'], { charts: [{}], role: 'agent' }, /^$/],
  [['gzip'], compressing(false), /^error: .*etcd-snapshot-compress/],
  [['gzip'], compressing(true), /^$/],
  [['curl'], { downloadsBinary: true }, /^$/],
  [['curl', 'wget'], { downloadsBinary: true }, /^error: .*binary_source: control/],
])('a host without %j and with %j', (missingPrograms, more, expected) => {
  const host = { host: 's1', role: 'server', missingPrograms, ...more } as PreflightHost;
  const found = programFindings(host).map(({ severity, evidence, fix }) => `${severity}: ${evidence} ${fix}`);
  expect(found.join('\n')).toMatch(expected);
});
