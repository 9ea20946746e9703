import { expect, test } from 'vitest';
import { inCurrentPlay } from '../../src/gitops/moved-tasks.ts';
import { bundledTasks } from '../k3s/operation/bundled-tasks.ts';

const tasks = await bundledTasks('site');

test.each([
  ['kubectl on this machine', 'Merge the kubeconfig', 'kubectl on this machine'],
  ['kubectl on this machine', 'Charts', 'Charts and manifests'],
  ['kubectl on this machine', 'Objects of own manifests', 'Charts and manifests'],
  ['Servers', 'Own manifests', 'Files of charts and manifests'],
  ['Servers', 'kubectl for the login user', 'Servers'],
])('a stored task of the play %j, %j, is found in %j', (play, task, current) => {
  expect(inCurrentPlay({ play, task }).play).toBe(current);
  expect(tasks.find(({ name }) => name === task)?.play).toBe(current);
});
