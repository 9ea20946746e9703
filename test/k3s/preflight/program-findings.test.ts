import { expect, test } from 'vitest';
import { basicProgramsCheck } from '../../../src/k3s/preflight/program-findings.ts';
import { findingsOf, type TestHost } from './checked-host.ts';

const compressing = (hasEtcd: boolean) => ({
  vars: { server_config_yaml: `etcd-snapshot-compress: true\ncluster-init: ${hasEtcd}` },
});

test.each<[readonly string[], Partial<TestHost>, RegExp]>([
  [['gzip', 'curl', 'wget'], {}, /^$/],
  [['find', 'xargs'], {}, /^error: it has no find or xargs, .* Install the package findutils\.$/],
  [['bash'], {}, /^$/],
  [['nc'], {}, /^$/],
  [['bash', 'nc'], { name: 'a1' }, /^error: it has no bash or nc, .* Install the package bash\.$/],
  [['ip'], {}, /^warning: it has no ip,/],
  [['gzip'], { vars: { charts: ['longhorn'] } }, /^$/],
  [['gzip'], { ...compressing(false), name: 'a1' }, /^$/],
  [['gzip'], compressing(false), /^error: .*etcd-snapshot-compress/],
  [['gzip'], compressing(true), /^$/],
  [['curl'], { vars: { binary_source: 'node' } }, /^$/],
  [['curl', 'wget'], { vars: { binary_source: 'node' } }, /^error: .*binary_source: control/],
])('a host without %j and with %j', async (missingPrograms, { vars, name = 's1' }, expected) => {
  const found = (await findingsOf(basicProgramsCheck, [{ name, answers: { missingPrograms } }], vars)).map(
    ({ severity, evidence, fix }) => `${severity}: ${evidence} ${fix.replace(/ More: .*/, '')}`,
  );
  expect(found.join('\n')).toMatch(expected);
});
