import { join } from 'node:path';
import { expect, test } from 'vitest';
import { KeyedDigests } from '../../../src/core/secrets/keyed-digest.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { differencesFrom } from '../../../src/gitops/saved-plan/compare.ts';
import { plannedCluster } from '../../../src/gitops/saved-plan/one-cluster.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import { prepareUp } from '../../../src/k3s/up/up.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

const task = (name: string, more: object) =>
  ({
    kind: 'task-finished',
    play: 'All',
    host: 'a1',
    task: name,
    status: 'would-change',
    ...more,
  }) as StampedEvent;
const waves = (...hosts: string[]) =>
  ({
    kind: 'waves-planned',
    leftOut: [],
    waves: hosts.map((host) => ({ wave: 'join', hosts: [host] })),
  }) as unknown as StampedEvent;
const undecided = task('Unit, environment and scripts', { knownAfterApply: true });
const installation = [waves('a1', 'a2'), undecided];

/** What is saved of a plan with these events, for an inventory in a new directory. Nothing connects. */
async function planOf(more: object, events = installation) {
  const context = { signal: new AbortController().signal, emit: () => {} };
  const children = { server: { hosts: { s1: {} } }, agent: { hosts: { a1: {}, a2: {} } } };
  const vars = { k3s_version: 'v1.36.3+k3s1', token: 'the-first-token-4Fd', ...more };
  const objects = { inventory: { all: { children, vars } }, plainTexts: new Set<string>() };
  const sources = [join(emptyFolder(), 'hosts.yml')];
  const loaded = await loadCluster({ sources, objects, redactor: new Redactor() }, context);
  const run = await prepareUp(loaded, 'plan', {}, context);
  return plannedCluster(run, new KeyedDigests('00'.repeat(16), run.digestKey), events);
}

test.each<[string, object, StampedEvent[], RegExp[]]>([
  ["a variable that is not fleet's", { my_note: 'of no interest' }, installation, []],
  [
    'a variable of a task that is decided later',
    { extra_agent_args: '--debug' },
    installation,
    [/: extra_agent_args$/],
  ],
  ['the token', { token: 'another-token-8Jk' }, installation, [/^the cluster's token has changed$/]],
  ['one more task', {}, [...installation, task('Time zone', { digest: 'a' })], [/^new: Time zone \(a1\)$/]],
  ['the order of work', {}, [waves('a2', 'a1'), undecided], [/different order: join a2; then join a1/]],
])('a saved plan is compared after a change of %s', async (_what, vars, events, differences) => {
  expect(differencesFrom(await planOf({}), await planOf(vars, events))).toEqual(
    differences.map((pattern) => expect.stringMatching(pattern)),
  );
});
