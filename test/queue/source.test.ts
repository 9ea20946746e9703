import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  chooseSource,
  repositoryNames,
  type Source,
  sourcesMatch,
  sourcesOfHead,
} from '../../src/queue/source.ts';
import { git, Repository } from '../gitops/pipelines/repository.ts';

let folder: string;
let clone: string;

beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'fleet-source-'));
  const repository = await Repository.make(folder, { a: '1' });
  clone = repository.clone;
  await repository.commit('main', { a: '2' });
  await repository.commit('staging', { a: '3' });
  await git(clone, 'tag', 'unrelated', await git(clone, 'commit-tree', '-m', 'Begin', 'HEAD^{tree}'));
  await git(clone, 'config', 'url.https://git.invalid/shop/.insteadOf', 'shop:');
});

afterAll(() => rm(folder, { recursive: true }));

async function sourceAt(url: string, ref: string): Promise<Source> {
  await git(clone, 'config', 'remote.other.url', url);
  return { repository: await repositoryNames(clone, 'other', ref), branches: ['main'] };
}

const https = 'https://git.invalid/shop/clusters.git';

test.each([
  [https, 'git@git.invalid:shop/clusters.git', 'always'],
  [https, 'ssh://git@git.invalid:2222/shop/clusters', 'always'],
  [https, 'https://ci:s3cret@GIT.invalid/Shop/clusters/', 'always'],
  [https, 'https://s3cret@git.invalid/shop/clusters.git?token=s3cret', 'always'],
  [https, 'shop:clusters', 'always'],
  ['/srv/my git/clusters.git', 'file:///srv/my%20git/clusters.git/', 'always'],
  [https, 'deploy-alias:shop/clusters.git', 'with one history'],
  ['https://git.invalid/org/shop/_git/k3s', 'git@ssh.git.invalid:v3/org/shop/k3s', 'with one history'],
  [https, 'https://git.invalid/fork/clusters.git', 'never'],
  ['/a/git/clusters.git', '/b/git/clusters.git', 'never'],
])('%s and %s are one repository: %s', async (url, other, when) => {
  const one = await sourceAt(url, 'main');
  const others = [await sourceAt(other, 'staging'), await sourceAt(other, 'unrelated')];
  expect(others.map((source) => sourcesMatch(one, source))).toEqual([when !== 'never', when === 'always']);
  expect(JSON.stringify(others)).not.toContain('s3cret');
});

async function branchesAfter(checkout: string, withWorkers: readonly string[]): Promise<readonly string[]> {
  await git(clone, 'checkout', '--quiet', ...checkout.split(' '));
  const repository = await repositoryNames(clone, 'origin', 'main');
  const ofWorkers = withWorkers.map((branch) => ({ repository, branches: [branch] }));
  return chooseSource(await sourcesOfHead(clone), ofWorkers).branches;
}

test.each([
  ['main', ['main', 'staging'], ['main']],
  ['main', ['staging'], ['main']],
  ['--detach main', ['main', 'staging'], ['main']],
  ['--detach staging', ['main'], ['staging']],
  ['--detach main~1', ['main'], ['main']],
  ['--detach unrelated', ['main'], ['main']],
  ['--detach unrelated', [], []],
  ['-b local origin/staging', ['main', 'staging'], ['staging']],
])('after git checkout %s, with workers of %j, jobs are for %j', async (checkout, withWorkers, branches) => {
  expect(await branchesAfter(checkout, withWorkers)).toEqual(branches);
});

test('a detached HEAD that the workers of two branches could run is refused', async () => {
  await expect(branchesAfter('--detach main~1', ['main', 'staging'])).rejects.toMatchObject({
    code: 'GIT_BRANCH',
  });
});
