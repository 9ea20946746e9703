/** The real worker gets the same job of a released wave again and again, in one checkout, while the branch moves. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { Wave } from '../../src/queue/wave.ts';
import { git } from '../gitops/pipelines/repository.ts';
import { QueueLab, shops } from './queue-lab.ts';

const shop = shops({ one: 'north', two: 'south' });
const namespace = (name: string): string => `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}}\n`;
const files: Record<string, string> = {
  ...shop,
  'clusters/one.yml': `${shop['clusters/one.yml']}    extra_manifests: ['{{ inventory_dir }}/../manifests/one.yaml']
    token: "{{ lookup('file', inventory_dir ~ '/../keys/token') }}"
    charts:
      - {name: shop, repository: 'https://charts.invalid', version: 1.0.0, values_files: [../values/one.yml, shop.yml]}
`,
  '.gitignore': 'keys/\n',
  'manifests/one.yaml': namespace('one'),
  'clusters/files/shop.yml': 'title: shop\n',
  'values/one.yml': 'replicas: 1\n',
  'shared/servers.yml': 'api_port: 6443\n',
};

/** Nothing listens at the address of the server, so this is the error of a job that has started. */
const started = /^HOST_UNREACHABLE/;

let lab: QueueLab;
let site: string;
let commit: string;

const inClone = (...args: readonly string[]): Promise<string> => git(lab.repository.clone, ...args);
const push = (): Promise<string> => inClone('push', '--quiet', '--force', 'origin', 'main');
const change = (file: string): Promise<string> =>
  lab.repository.commit('main', { [file]: `${files[file] ?? ''}# changed\n` });

beforeAll(async () => {
  lab = await QueueLab.start(files);
  await symlink(
    '../../shared/servers.yml',
    path.join(lab.repository.clone, 'clusters/group_vars/server.yml'),
  );
  commit = await change('NOTES.md');
  site = await lab.newClone();
  await mkdir(path.join(site, 'keys'));
  await writeFile(path.join(site, 'keys/token'), 'K10-token-of-the-site');
  await lab.worker([], { cwd: site });
  expect(await errorOf()).toMatch(started);
});

afterAll(() => lab?.[Symbol.asyncDispose]());

beforeEach(async () => {
  await inClone('reset', '--quiet', '--hard', commit);
  await push();
});

async function errorOf(other: object = {}): Promise<string> {
  const wave = randomUUID();
  const head = { rollout: '', owner: '', clusters: ['one'] };
  await lab.redis.ask((redis) =>
    new Wave(redis, wave).release(head, { atOnce: 1, timeoutMs: 1, jobs: [] }, 1),
  );
  const job = { format: 1, commit, inventory: 'clusters/one.yml', cluster: 'one', invocation: '1', wave };
  const { fault } = (await lab.resultOf({ ...job, operation: 'upgrade', ...other })).row;
  return `${fault?.code}: ${fault?.message}`;
}

test.each([
  'clusters/one.yml',
  'clusters/group_vars/all.yml',
  'clusters/host_vars/one-1.yml',
  'manifests/one.yaml',
  'values/one.yml',
  'clusters/files/shop.yml',
  'shared/servers.yml',
  'ansible.cfg',
])('does not start after a commit to %s', async (file) => {
  const tip = await change(file);
  expect(await errorOf()).toBe(
    `COMMIT_OUTDATED: the commit ${commit.slice(0, 12)} is outdated for one: the branch main is at ${tip.slice(0, 12)}, where ${file} has changed`,
  );
});

test('starts after commits to the files of other clusters', async () => {
  for (const file of ['clusters/two.yml', 'clusters/host_vars/two-1.yml', 'manifests/two.yaml', 'README.md'])
    await change(file);
  expect(await errorOf()).toMatch(started);
});

test.each([[['rm', 'clusters/one.yml']], [['mv', 'clusters/one.yml', 'clusters/uno.yml']]])(
  'does not start after git %j',
  async (args) => {
    await inClone(...args);
    await change('README.md');
    expect(await errorOf()).toMatch(/^COMMIT_OUTDATED/);
  },
);

test('no field of a job overrides the check, and a job that only reads has none', async () => {
  await change('clusters/one.yml');
  for (const other of [{}, { approval: [] }, { salt: 'a', saved: { events: [], tokenDigest: '' } }])
    expect(await errorOf({ operation: 'up', ...other })).toMatch(/^COMMIT_OUTDATED/);
  for (const other of [{ to: 'v1.33.1+k3s1' }, { tip: { branch: 'main', commit } }])
    expect(await errorOf(other)).toMatch(/^JOB_REFUSED/);
  expect(await errorOf({ operation: 'status' })).toMatch(started);
});

test('does not start after a forced push, also if the commit returns as a second parent', async () => {
  await inClone('reset', '--quiet', '--hard', 'HEAD~1');
  await push();
  expect(await errorOf()).toMatch(/^COMMIT_NOT_ON_BRANCH/);
  await inClone('merge', '--quiet', '--no-ff', '--no-edit', commit);
  await push();
  expect(await errorOf()).toMatch(/^COMMIT_NOT_ON_BRANCH/);
});

test('only reads while the remote refuses, and shows no token of its URL', async () => {
  const server = createServer((_request, response) => response.writeHead(401).end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  await git(
    site,
    'remote',
    'set-url',
    'origin',
    `http://s3cret@127.0.0.1:${(server.address() as AddressInfo).port}/a.git`,
  );
  const error = await errorOf();
  expect(error).toMatch(/^BRANCH_UNREACHABLE.*http:\/\/127/);
  expect(error).not.toContain('s3cret');
  expect(await errorOf({ operation: 'status' })).toMatch(started);
  await git(site, 'remote', 'set-url', 'origin', lab.repository.bare);
  expect(await errorOf()).toMatch(started);
});
