import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { inCurrentPlay } from '../../../src/k3s/operation/earlier-task-names.ts';

const plays: { name: string; steps: { name: string }[] }[] = parse(
  readFileSync(bundledPlaybook('site'), 'utf8'),
);

test.each([
  ['kubectl on this machine', 'Merge the kubeconfig', 'kubectl on this machine'],
  ['kubectl on this machine', 'Charts', 'Charts and manifests'],
  ['kubectl on this machine', 'Objects of own manifests', 'Charts and manifests'],
  ['Servers', 'Own manifests', 'Files of charts and manifests'],
  ['Servers', 'kubectl for the login user', 'Servers'],
])('a stored task of the play %j, %j, is found in %j', (play, task, current) => {
  expect(inCurrentPlay({ play, task }).play).toBe(current);
  expect(plays.find(({ steps }) => steps.some(({ name }) => name === task))?.name).toBe(current);
});
