import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { Approval } from '../../../src/engine/approval/approval.ts';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { commitOn, type Files, gitIn, shop, write } from '../../gitops/since/repository.ts';
import { Servers } from './servers.ts';

const inventory = (version: number): Files => ({
  'shop.yml': shop(
    'shop',
    1,
    `    extra_manifests: [apps/web.yml, apps/link.yml]\n    node_labels: [v=${version}]\n`,
  ),
});

let servers: Servers;
let origin: string;
/** A clone of the first commit. */
let old: string;

function newRepository(day: number, files: Files): string {
  const directory = emptyFolder();
  gitIn(directory, 'init', '--initial-branch', 'main');
  write(directory, { 'apps/web.yml': '', 'target.yml': '', ...files });
  symlinkSync('../target.yml', join(directory, 'apps/link.yml'));
  commitOn(day, directory);
  return directory;
}

function clone(...flags: readonly string[]): string {
  const directory = emptyFolder();
  gitIn(directory, 'clone', ...flags, `file://${origin}`, '.');
  return directory;
}

async function applyNewer(files: Files = inventory(2), day = 5): Promise<void> {
  commitOn(day, origin, files);
  await servers.change(origin);
}

async function expectRefused(change: Promise<void>, message = /is behind/): Promise<void> {
  const before = [...servers.files];
  await expect(change).rejects.toMatchObject({
    code: 'CHECKOUT_BEHIND',
    message: expect.stringMatching(message),
  });
  expect([...servers.files]).toEqual(before);
}

async function expectAccepted(directory: string): Promise<void> {
  servers.warnings.length = 0;
  await servers.change(directory, { olderCommit: 'refuse' });
  expect(servers.warnings).toEqual([]);
}

beforeEach(() => {
  servers = new Servers();
  origin = newRepository(2, inventory(1));
  old = clone();
});

afterEach(() => void vi.unstubAllEnvs());

describe('a checkout that is behind', () => {
  test.each<Files>([
    inventory(2),
    { 'apps/web.yml': '# new' },
    { 'target.yml': '# new' },
    { 'group_vars/all.yml': 'a: 1' },
  ])('is refused by time, and after a fetch by ancestry (%#)', async (files) => {
    await applyNewer(files);
    await expectRefused(servers.change(old), /commit times were compared \(2026-01-02 .* 2026-01-05/);
    gitIn(old, 'fetch');
    const commit = gitIn(origin, 'rev-parse', '--short=12', 'HEAD').trim();
    await expectRefused(
      servers.change(old),
      new RegExp(`${commit}, which .+@.+ applied at .* UTC, .* differ$`),
    );
  });

  test('is refused with edits, unless they equal the applied files', async () => {
    await applyNewer();
    gitIn(old, 'fetch');
    write(old, inventory(3));
    await expectRefused(servers.change(old));
    write(old, inventory(2));
    await expectAccepted(old);
  });

  test('is refused in the same second, and by ancestry against a wrong clock', async () => {
    await applyNewer(inventory(2), 2);
    await expectRefused(servers.change(old));
    await applyNewer(inventory(3), 1);
    gitIn(old, 'fetch');
    await expectRefused(servers.change(old));
  });

  test('is refused as a shallow clone with another URL, and no password is recorded', async () => {
    const shallow = clone('--depth=1');
    gitIn(shallow, 'remote', 'set-url', 'origin', 'git@git.invalid:team/infra.git');
    gitIn(origin, 'remote', 'add', 'origin', 'https://ci:s3cret@git.invalid/team/infra');
    await applyNewer();
    await expectRefused(servers.change(shallow));
    expect(servers.entries[0]?.git?.repository).toBe('git.invalid/team/infra');
  });

  test('fetches nothing as a partial clone', async () => {
    gitIn(origin, 'config', 'uploadpack.allowFilter', 'true');
    const partial = clone('--filter=blob:none');
    await applyNewer();
    await expectRefused(servers.change(partial), /commit times/);
  });

  test.each(['failed', 'killed'] as const)('is refused after a newer run that was %s', async (status) => {
    commitOn(5, origin, inventory(2));
    await servers.change(origin, { status });
    await expectRefused(servers.change(old), /began to apply/);
  });

  test('is refused if it was overtaken at the prompt, even after a pull', async () => {
    const waiting = await servers.recorder(old);
    await waiting.observed(servers.run);
    await applyNewer();
    gitIn(old, 'pull');
    await expectRefused(waiting.begin(servers.run, 'late'));
  });

  test('is still refused after start, a run outside of git, and one from another repository', async () => {
    await applyNewer();
    await servers.change(old, { command: 'start' });
    await servers.change();
    await expectAccepted(newRepository(1, inventory(7)));
    await expectRefused(servers.change(old));
  });

  test('becomes the applied commit only when it was applied completely', async () => {
    await applyNewer();
    await servers.change(old, { olderCommit: 'allow', status: 'failed' });
    await servers.change(old, { olderCommit: 'allow', isComplete: false });
    await expectRefused(servers.change(old));
    await servers.change(old, { olderCommit: 'allow' });
    await expectAccepted(old);
  });

  test('is a danger on a detached HEAD, which an approved plan must have named', async () => {
    await applyNewer();
    gitIn(old, 'switch', '--detach');
    await expectRefused(servers.change(old, { olderCommit: 'refuse' }));
    const recorder = await servers.recorder(old);
    await recorder.observed({ ...servers.run, isPlan: true });
    recorder.approval = new Approval([]);
    await expect(recorder.begin(servers.run, 'back')).rejects.toMatchObject({ code: 'DANGER_NOT_PLANNED' });
    recorder.approval = new Approval(
      servers.warnings.map((one) => ({ kind: 'warning', ...one }) as StampedEvent),
    );
    await recorder.begin(servers.run, 'back');
    expect(servers.warnings.at(-1)).toMatchObject({ code: 'GOING_BACK', dangers: [{ kind: 'downgrades' }] });
  });

  test('is accepted if only other clusters have changed, and does not become the applied commit', async () => {
    await applyNewer({ 'lab.yml': shop('lab', 2), 'host_vars/lab-a.yml': 'a: 1', 'apps/lab.yml': '' });
    await expectAccepted(old);
    gitIn(old, 'fetch');
    write(old, inventory(3));
    await expectAccepted(old);
    expect(servers.entries.map(({ setsCommit }) => setsCommit)).toEqual([true, false, false]);
  });
});

describe('accepted', () => {
  test('edits on top of the applied commit, which are recorded, and a revert', async () => {
    await applyNewer();
    write(origin, { 'notes.txt': '' });
    await expectAccepted(origin);
    write(origin, inventory(1));
    await expectAccepted(origin);
    commitOn(6, origin);
    await expectAccepted(origin);
    expect(servers.entries.map(({ git }) => git?.modified)).toEqual([false, false, true, false]);
    expect(servers.notes).toEqual([]);
  });

  test('a newer commit in a shallow clone, and a rewritten branch, each by its time', async () => {
    await applyNewer();
    commitOn(6, origin, inventory(3));
    await expectAccepted(clone('--depth=1'));
    gitIn(origin, 'reset', '--soft', 'HEAD~2');
    commitOn(7, origin, inventory(4));
    await expectAccepted(origin);
    expect(servers.notes).toEqual(Array(2).fill(expect.stringContaining('commit times were compared')));
  });

  test('an inventory outside of git, before the first commit, and untracked', async () => {
    await applyNewer();
    rmSync(join(old, '.git'), { recursive: true });
    await expectAccepted(old);
    gitIn(old, 'init');
    await expectAccepted(old);
    gitIn(old, 'commit', '--allow-empty', '--message', 'Empty');
    await expectAccepted(old);
    expect(servers.entries.filter(({ git }) => git !== undefined)).toHaveLength(1);
  });

  test.each([
    ['PATH', '/nowhere'],
    ['GIT_TEST_ASSUME_DIFFERENT_OWNER', '1'],
  ])('with a warning if git fails (%s); a plan at the applied commit needs no git', async (name, value) => {
    await applyNewer();
    vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null')
      .stubEnv('GIT_CONFIG_SYSTEM', '/dev/null')
      .stubEnv(name, value);
    await (await servers.recorder(origin)).observed(servers.run);
    expect(servers.codes).toEqual([]);
    await servers.change(old);
    expect(servers.codes).toEqual(['CHECKOUT_UNKNOWN']);
  });
});

describe('a checkout that is behind is reported once', () => {
  test('by the error, if an apply has something to change', async () => {
    await applyNewer();
    await expectRefused(servers.change(old));
    expect(servers.codes).toEqual([]);
  });

  test.each([
    { isPlan: false, expectsApply: false, status: 'unchanged', warnings: 1 },
    { isPlan: true, expectsApply: false, status: 'would-change', warnings: 1 },
    { isPlan: true, expectsApply: true, status: 'unchanged', warnings: 1 },
    { isPlan: true, expectsApply: true, status: 'would-change', warnings: 0 },
  ] as const)(
    'by a warning, unless the error follows: %o',
    async ({ isPlan, expectsApply, status, warnings }) => {
      await applyNewer();
      const recorder = await servers.recorder(old);
      const run = { ...servers.run, isPlan };
      if (expectsApply) recorder.expectApply();
      await recorder.observed(run);
      recorder.finished(run, status);
      expect(servers.warnings).toHaveLength(warnings);
    },
  );
});

test.each([
  ['PATH', '/nowhere', /git/],
  ['GIT_TEST_ASSUME_DIFFERENT_OWNER', '1', /another user/],
])('--refuse-older-commit changes nothing if git fails (%s)', async (name, value, reason) => {
  await applyNewer();
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null').stubEnv('GIT_CONFIG_SYSTEM', '/dev/null').stubEnv(name, value);
  for (const cluster of [servers, new Servers()]) {
    const before = [...cluster.files];
    await expect(cluster.change(old, { olderCommit: 'refuse' })).rejects.toMatchObject({
      code: 'CHECKOUT_UNKNOWN',
      message: expect.stringMatching(reason),
    });
    expect([...cluster.files]).toEqual(before);
  }
});
