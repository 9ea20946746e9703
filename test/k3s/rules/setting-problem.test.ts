import { expect, test } from 'vitest';
import { settingDetails } from '../../../src/k3s/rules/setting-problem.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { settingProblems } from '../../../src/k3s/settings/check-settings.ts';

const version = mustParseVersion('v1.33.99+k3s1');
const problemsOf = (args: string[], config?: string) =>
  settingProblems({ role: 'server', args, config, registries: undefined }, version, 'v1.33');

test('the details have the name of a setting without its dashes and value', () => {
  expect(problemsOf(['--flannel-backend=vxlna'], 'tls-sans: a').map(settingDetails)).toMatchObject([
    { setting: 'tls-sans', written: 'tls-sans', reason: 'is not a setting of a k3s server v1.33' },
    { setting: 'flannel-backend', written: '--flannel-backend=vxlna' },
  ]);
});

test.each([
  ['--tls-sans=a', false],
  ['--no-deploy=traefik', false],
  ['--write-kubeconfig-name=a', true],
  ['--something-else-entirely=a', true],
])('another release may accept %s: %s', (flag, dependsOnRelease) => {
  expect(problemsOf([flag])).toMatchObject([{ dependsOnRelease }]);
});
