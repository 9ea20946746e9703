import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sha256Of } from '../../src/ansible/facts/file.ts';
import { Redactor, Secret } from '../../src/core/secrets/secret.ts';
import { changeDigests } from '../../src/engine/approval/change-digest.ts';
import { decisionsOf } from '../../src/engine/approval/decisions.ts';
import type { AnyChange } from '../../src/engine/step.ts';
import { ClusterDigests } from '../../src/gitops/cluster-digests.ts';
import { driftSince, prepareDrift } from '../../src/gitops/drift/detect.ts';
import { type Baseline, readReport } from '../../src/gitops/drift/report-file.ts';
import { differencesFrom } from '../../src/gitops/saved-plan/compare.ts';
import { type PlannedCluster, readPlan } from '../../src/gitops/saved-plan/format.ts';
import { digestsLike, plannedCluster } from '../../src/gitops/saved-plan/one-cluster.ts';
import { rootFile } from '../../src/k3s/node/root-files.ts';
import { recordWritten } from '../../src/k3s/node/written-record.ts';
import { prepareUp } from '../../src/k3s/up/up.ts';
import { emptyFolder } from '../cli/run-fleet.ts';
import { context, eventsOf, loadedIn, registries } from './without-token/cluster.ts';

const stored = (name: string): string => join(import.meta.dirname, 'without-token', name);
const [text, otherPassword] = [registries('hunter2'), registries('letmein')];
const token = 'of-the-servers-7Hq2';
const digestsIn = (value: unknown): readonly string[] =>
  JSON.stringify(value).match(/\b[0-9a-f]{32}\b/g) ?? [];

describe('a plan for an inventory without a token', () => {
  async function planOf(
    registriesText: string,
    serverToken: string | undefined,
    saved?: PlannedCluster,
    salt = '00',
  ): Promise<PlannedCluster> {
    const loaded = await loadedIn(emptyFolder(), registriesText);
    const run = { ...(await prepareUp(loaded, 'plan', {}, context)), serverToken: () => serverToken };
    const digests = saved === undefined ? new ClusterDigests(salt, run) : digestsLike(saved, salt, run);
    return plannedCluster(run, digests, eventsOf(digests, registriesText), saved);
  }

  const changed = ['changed since the plan: Registries (s1)'];

  test("has no digest that can be computed without the servers' token", async () => {
    const saved = digestsIn(await planOf(text, token));
    const guessed = digestsIn([await planOf(text, 'another'), await planOf(text, undefined)]);
    expect(saved.length).toBeGreaterThan(3);
    expect(saved.filter((digest) => guessed.includes(digest))).toEqual([]);
  });

  test('is the same for every secret before the cluster has a token', async () => {
    expect(await planOf(otherPassword, undefined)).toEqual(await planOf(text, undefined));
  });

  test.each<[string, string | undefined, string, string | undefined, unknown[]]>([
    ['nothing', token, text, token, []],
    ['a secret', token, otherPassword, token, changed],
    ['the token', token, text, 'rotated', ["the cluster's token has changed"]],
    ['a server that is down', token, text, undefined, [expect.stringContaining('reachable server')]],
    ['a new cluster that has got its token', undefined, text, token, []],
    ['a setting of a new cluster', undefined, registries('hunter2', 'other.invalid'), undefined, changed],
  ])('is compared after a change: %s', async (_what, before, textNow, now, differences) => {
    const saved = await planOf(text, before);
    expect(differencesFrom(saved, await planOf(textNow, now, saved))).toEqual(differences);
  });

  test.each([token, undefined])('of an earlier version is compared, with the token %s', async (now) => {
    const { clusters, salt } = await readPlan(stored('lab.plan'));
    const saved = clusters[0] as PlannedCluster;
    expect(differencesFrom(saved, await planOf(text, now, saved, salt))).toEqual([]);
    expect(differencesFrom(saved, await planOf(otherPassword, now, saved, salt))).toEqual(changed);
  });
});

test.each<[string, (secret: string) => Partial<AnyChange>]>([
  ['a secret file', (secret) => ({ actions: [rootFile('/a', new Secret(secret))] })],
  [
    'a Secret in a manifest',
    (secret) => ({ actions: [rootFile('/a', `kind: Secret\nstringData:\n  a: ${secret}\n`)] }),
  ],
  [
    'the record of checksums',
    (secret) => ({ actions: recordWritten(new Map([['/a', [sha256Of(secret)]]])) as never }),
  ],
  ['a replaced file', (secret) => ({ actions: [rootFile('/a', '')], replaces: sha256Of(secret) })],
  [
    'a file with a hidden diff',
    (secret) => ({
      actions: [rootFile('/a', secret)],
      diff: [{ subject: '/a', before: undefined, after: 'hidden' }],
    }),
  ],
  [
    'the old side of a diff',
    (secret) => ({
      actions: [rootFile('/a', '')],
      diff: [{ subject: '/a', before: `password: ${secret}\n`, after: '' }],
    }),
  ],
])('only a digest with a key covers %s', (_what, changeWith) => {
  const distinct = (serverToken: string | undefined): number => {
    const digests = new ClusterDigests('00', {
      digestKey: '',
      serverToken: () => serverToken,
      redactor: new Redactor(),
    });
    const of = (secret: string) =>
      changeDigests(digests, { task: { noLog: false } }, changeWith(secret) as AnyChange);
    return new Set(digestsIn([of('hunter2'), of('letmein')])).size;
  };
  expect([distinct(undefined), distinct(token)]).toEqual([2, 4]);
});

describe('the drift report of an earlier version, for an inventory without a token', () => {
  async function check(registriesText: string, serverToken: string | undefined) {
    const { salt, clusters } = await readReport(stored('lab.drift'));
    const last = clusters[0] as Baseline;
    const checkout = emptyFolder();
    const target = await prepareDrift(
      await loadedIn(checkout, registriesText),
      { name: 'lab', salt, checkout },
      context,
    );
    const digests = new ClusterDigests(salt, { ...target.run, serverToken: () => serverToken });
    const { drift, next } = await driftSince(last, { ...target, digests }, context);
    const keyless = digestsIn({ ...last, machines: [] });
    return { drift, next, digests, left: digestsIn(next).filter((digest) => keyless.includes(digest)) };
  }

  test("is compared, and gets the servers' token as its key", async () => {
    const { drift, next, digests, left } = await check(text, token);
    expect(drift.inventoryChanged).toBe(false);
    expect(next.drift).toMatchObject(decisionsOf(eventsOf(digests, text)).slice(0, 1));
    expect(left).toEqual([]);
    expect((await check(otherPassword, token)).drift.inventoryChanged).toBe(true);
  });

  test('keeps its drift and no digest of a secret while no server has a token', async () => {
    const { drift, next, left } = await check(text, undefined);
    expect(drift).not.toHaveProperty('inventoryChanged');
    expect(next).toMatchObject({ key: '', settings: '', drift: [{ task: 'Registries' }] });
    expect(left).toEqual([]);
  });
});
