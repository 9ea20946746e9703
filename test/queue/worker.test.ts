/** The real command and the real worker, on clusters that cannot be reached. */

import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { makeCertificate } from '../fleet/release-server.ts';
import { variant, withVariants } from '../fleet/variants.ts';
import { git } from '../gitops/pipelines/repository.ts';
import type { FleetProcess } from '../up/fleet-cli.ts';
import { QueueLab, shops } from './queue-lab.ts';
import { redisPassword } from './redis-server.ts';

const token = 'K10-token-of-the-site';
const files = shops({ one: 'north', two: 'north', far: 'south' });
const north = ['--all', '--cluster', 'site=north'];

describe('a worker for one site that only looks', () => {
  let lab: QueueLab;
  let worker: FleetProcess;

  beforeAll(async () => {
    lab = await QueueLab.start({
      ...files,
      '.gitignore': 'token\n',
      'clusters/group_vars/server.yml': `token: "{{ lookup('file', inventory_dir ~ '/../token') }}"\n`,
    });
    const cwd = await lab.newClone();
    for (const clone of [cwd, lab.repository.clone]) await writeFile(path.join(clone, 'token'), token);
    worker = await lab.worker(['--cluster', 'site=north', '--operations', 'plan,status,drift'], { cwd });
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  for (const [commands, options] of withVariants(['plan'], ['status', 'drift']))
    test.each(commands)('%s prints what it prints without a queue', options, async (command) => {
      const args = [command, ...north, '--output', 'json', ...(command === 'drift' ? ['--report'] : [])];
      const report = (name: string): string[] => (command === 'drift' ? [path.join(lab.folder, name)] : []);
      const [local, queued] = await Promise.all([
        lab.run([...args, ...report('local'), '--queue', '']),
        lab.run([...args, ...report('queued')]),
      ]);
      const comparable = (text: string): string[] =>
        text
          .replace(/"(?:at|id|run|invocation|durationMs|sequence)": ?(?:"[^"]*"|[\d.]+)/g, '')
          .split('\n')
          .sort();
      expect(queued.stdout).toContain('nothing listens');
      expect([queued.code, comparable(queued.stdout)]).toEqual([local.code, comparable(local.stdout)]);
      expect(worker.stderr).toContain(`one: ${command} at `);
      expect(await lab.leftovers()).toEqual([]);
    });

  test('an unreadable inventory fails as it does without a queue', variant, async () => {
    const clean = files['clusters/two.yml'] ?? '';
    await lab.repository.commit('main', { 'clusters/two.yml': 'server:\n  hosts:\n    "a[3:1]":\n' });
    onTestFinished(async () => void (await lab.repository.commit('main', { 'clusters/two.yml': clean })));
    const args = ['status', '--all', '--cluster', 'tw*'];
    const [local, queued] = await Promise.all([lab.run([...args, '--queue', '']), lab.run(args)]);
    expect(queued.stderr).toContain('clusters/two.yml:3:');
    expect([queued.code, queued.stdout]).toEqual([local.code, local.stdout]);
  });

  test('no secret reaches Redis, also where an error quotes one', async () => {
    const clean = files['clusters/two.yml'] ?? '';
    const quoting = `${clean}    api_endpoint: "{{ lookup('file', 'no-' ~ token) }}"\n`;
    await lab.repository.commit('main', { 'clusters/two.yml': quoting });
    onTestFinished(async () => void (await lab.repository.commit('main', { 'clusters/two.yml': clean })));
    const { stdout, stderr } = await lab.run(['status', ...north, '--verbose']);
    expect(stderr).toMatch(/no-\[secret\].*\n +at: clusters\/two.yml:6:/s);
    const stored = await readdir(lab.redis.folder, { recursive: true });
    const written = await Promise.all(
      stored
        .filter((name) => name.endsWith('.aof'))
        .map((name) => readFile(path.join(lab.redis.folder, name), 'utf8')),
    );
    expect(written.join()).toContain('no-[secret]');
    for (const text of [stdout, stderr, worker.stderr, ...written])
      for (const secret of [token, redisPassword.slice(-10)]) expect(text).not.toContain(secret);
  });

  test(
    'a cluster or an operation without a worker is named, and fails at the deadline',
    variant,
    async () => {
      const [status, up] = await Promise.all([
        lab.run(['status', '--all', '--cluster', 'far', '--queue-timeout', '3']),
        lab.run(['up', '--yes', ...north, '--queue-timeout', '1']),
      ]);
      expect(status).toMatchObject({ code: 1, stdout: expect.stringMatching(/far +failed.*NO_WORKER/) });
      expect(status.stderr).toContain('Waiting up to 3s for a worker for 1 cluster: far.');
      expect(up.code).toBe(1);
      expect(up.stderr).toContain('There are workers for: site=north in clusters (plan status drift)');
    },
  );

  test('gets no job of a fork', async () => {
    const cwd = await lab.newClone();
    await git(cwd, 'remote', 'set-url', 'origin', 'https://s3cret@git.invalid/fork/clusters.git');
    const { stderr } = await lab.run(['status', ...north, '--queue-timeout', '1'], { cwd });
    expect(stderr).toMatch(/NO_WORKER.*on main of git.invalid\/fork\/clusters .*drift\) on main of \//s);
  });

  test('runs nothing else for somebody who writes jobs to Redis', async () => {
    const { clone } = lab.repository;
    const unreviewed = await lab.repository.commit('topic', { 'clusters/README.md': 'first\n' });
    await lab.repository.commit('topic', { 'clusters/README.md': 'second\n' });
    await git(clone, 'checkout', '--quiet', 'main');
    await git(clone, 'merge', '--quiet', '--no-ff', '--no-edit', 'topic');
    await git(clone, 'push', '--quiet', 'origin', 'main');
    const valid = {
      format: 1,
      commit: await git(clone, 'rev-parse', 'HEAD~1'),
      inventory: 'clusters/one.yml',
      cluster: 'one',
      operation: 'status',
      invocation: '1',
    };
    const cases = [
      [{}, 'HOST_UNREACHABLE'],
      [{ format: 2 }, 'HOST_UNREACHABLE'],
      [{ format: 3 }, 'JOB_REFUSED'],
      [{ operation: 'up' }, 'JOB_REFUSED'],
      [{ operation: 'reset' }, 'JOB_REFUSED'],
      [{ extraVars: ['k3s_version=v1.30.0+k3s1'] }, 'JOB_REFUSED'],
      [{ commit: 'origin/topic' }, 'JOB_REFUSED'],
      [{ cluster: 'far', inventory: 'clusters/far.yml' }, 'JOB_REFUSED'],
      [{ inventory: path.join(clone, 'clusters/one.yml') }, 'JOB_REFUSED'],
      [{ inventory: 'clusters/../clusters/one.yml' }, 'JOB_REFUSED'],
      [{ commit: unreviewed }, 'COMMIT_NOT_ON_BRANCH'],
    ] as const;
    for (const [other, code] of cases)
      expect((await lab.resultOf({ ...valid, ...other })).row.fault?.code, JSON.stringify(other)).toBe(code);
  });

  test('a file that is not committed, or a commit that is not pushed, is refused', async () => {
    const { clone } = lab.repository;
    await writeFile(path.join(clone, 'lab.plan'), 'no cluster uses this file');
    await writeFile(path.join(clone, 'clusters/one.yml'), `${files['clusters/one.yml']}    api_port: 7443\n`);
    const changed = await lab.run(['plan', ...north]);
    expect(changed).toMatchObject({
      code: 64,
      stderr: expect.stringMatching(/NOT_COMMITTED.*: clusters\/one.yml\n/),
    });
    await git(clone, 'commit', '--quiet', '--all', '--message', 'Move the API');
    const { code, stderr } = await lab.run(['plan', ...north]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/COMMIT_NOT_ON_BRANCH.*branch main/)]);
  });

  test.each([
    [['upgrade', '--all', '--to', 'stable'], 'FLAG_NOT_IN_JOB] --to '],
    [['up', '--all', '--allow-older-commit'], 'FLAG_NOT_IN_JOB] --allow-older-commit '],
    [['up', '--all', '-e', 'a=b'], 'FLAG_NOT_IN_JOB] --extra-vars '],
    [['status', '--all', '--timeout', '3'], 'FLAG_NOT_IN_JOB] --timeout '],
    [['status', '--queue', 'redis://:s3cret@127.0.0.1:1'], 'FLAG_MEANINGLESS] --queue '],
    [['status', '--all', '--qeue=redis://:s3cret@127.0.0.1:1'], 'has no flag --qeue\n'],
    [['worker', '--queue', ''], 'WORKER_FLAGS'],
    [['worker', '--operations', 'reset'], 'FLAG_VALUE'],
    [['worker', '-i', '..'], 'INVENTORY_NOT_IN_GIT'],
    [['worker', '--branch', 'mian'], "couldn't find remote ref refs/heads/mian"],
  ])('refuses fleet %j', async (args, said) => {
    const { code, stderr } = await lab.run(args);
    expect([code, stderr.replace(']:', ']')]).toEqual([64, expect.stringContaining(said)]);
    expect(stderr).not.toContain('s3cret');
  });

  test('ends at SIGTERM, and leaves no checkout behind', async () => {
    worker.kill('SIGTERM');
    expect(await worker.ended).toMatchObject({ code: 0 });
    expect(
      (await readdir(path.join(lab.folder, 'tmp'))).filter((name) => name.startsWith('fleet-worker')),
    ).toEqual([]);
  });
});

test('works over TLS with a private CA, and shows no password in the list of processes', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'fleet-queue-tls-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const certificate = await makeCertificate(folder, ['127.0.0.1']);
  await using lab = await QueueLab.start(files, (port) => [
    ...['port 0', `tls-port ${port}`, 'tls-auth-clients no'],
    ...[`tls-cert-file ${folder}/server.crt`, `tls-key-file ${folder}/server.key`],
  ]);
  const queue = ['--queue', lab.redis.url('127.0.0.1', 'rediss')];
  const env = { NODE_EXTRA_CA_CERTS: certificate.caFile };
  const worker = await lab.worker(queue, { env });
  expect(await readFile(`/proc/${worker.pid}/cmdline`, 'utf8')).not.toContain('w0rd');
  const [trusted, untrusted] = await Promise.all([
    lab.run(['status', ...north, ...queue], { env }),
    lab.run(['status', ...north, ...queue]),
  ]);
  expect(trusted.stdout).toMatch(/one +failed.*UNREACHABLE/);
  expect(untrusted).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/QUEUE_UNREACHABLE.*NODE_EXTRA_CA_CERTS/s),
  });
  expect(untrusted.stderr + worker.stderr).not.toContain('w0rd');
});
