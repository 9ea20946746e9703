import { groupBy } from '../../core/grouping.ts';
import { nameList, oneLine, taskTitle } from '../../core/wording.ts';
import { Approval } from '../../engine/approval/approval.ts';
import { dangersOfRun, dangersOfWave, groupDangers } from '../../engine/approval/danger-groups.ts';
import {
  compareDecisions,
  type Decision,
  type Difference,
  decisionsOf,
} from '../../engine/approval/decisions.ts';
import type { EventOf, StampedEvent } from '../../engine/event.ts';
import { problemIn } from '../../engine/events/event-error.ts';
import { writtenRecord } from '../../k3s/facts/written-files.ts';
import { decisionKey } from '../decision-key.ts';
import type { PlannedCluster } from './format.ts';

const words = { new: 'new', gone: 'not needed any more', other: 'changed since the plan' } as const;

/** Describes how a fresh plan differs from the saved one, one sentence per kind of difference; empty if they are equivalent. */
export function differencesFrom(saved: PlannedCluster, now: PlannedCluster): readonly string[] {
  const problems = now.events.flatMap((event) => problemIn(event) ?? []);
  if (problems.length > 0)
    // Failed hosts make everything else differ too, so only they are reported.
    return [
      ...new Set(
        problems.map(({ host, message }) =>
          host === undefined ? message : `${host} has failed: ${message}`,
        ),
      ),
    ].map(oneLine);
  if (saved.tokenDigest !== now.tokenDigest)
    return [
      now.tokenDigest === ''
        ? "neither the inventory nor a reachable server has the cluster's token"
        : "the cluster's token has changed",
    ];
  // A plan of format 1 has no identities.
  const hasIdentities = saved.events.some(
    (event) => event.kind === 'task-finished' && event.identity !== undefined,
  );
  const by = hasIdentities ? 'identity' : 'digest';
  const [before, after] = [decisionsOf(saved.events, by), decisionsOf(now.events, by)];
  // The approval covers any result of a task that was known only after apply, and a later fleet may decide that task in advance.
  const open = undecidedKeys(before);
  const decisions = compareDecisions(before, after).filter((one) => !open.has(decisionKey(one)));
  if (before.length > 0 && after.length === 0)
    return [
      'nothing is left to change: another run has applied the changes, or the inventory no longer requires them',
    ];
  const differences = [
    ...tasksText(withoutRecordUpdates(withoutConsequences(decisions, after), saved, now)),
    ...orderText(wavesIn(saved.events), wavesIn(now.events)),
  ];
  return differences.length > 0 ? differences : [...settingsText(saved, now), ...newDangers(saved, now)];
}

/** A plan without the tasks that change nothing, which are most of its size. */
export function whatIsCompared({ events, tokenDigest, variableDigests }: PlannedCluster): PlannedCluster {
  const isCompared = (event: StampedEvent): boolean =>
    event.kind === 'waves-planned' ||
    dangersOfRun(event).length > 0 ||
    (event.kind === 'task-finished' && !['unchanged', 'skipped'].includes(event.status));
  return { tokenDigest, variableDigests, events: events.filter(isCompared) };
}

/** The tasks that have no digest, however often they occur. */
function undecidedKeys(decisions: readonly Decision[]): ReadonlySet<string> {
  const undecided = groupBy(decisions, decisionKey).filter((same) =>
    same.every(({ digest }) => digest === undefined),
  );
  return new Set(undecided.map(([first]) => decisionKey(first)));
}

/** Tasks that were known only after apply have no digests, but their dangers can differ. */
function newDangers(saved: PlannedCluster, now: PlannedCluster): readonly string[] {
  const approval = new Approval(saved.events);
  const unnamed = now.events.flatMap((event) =>
    event.kind === 'task-finished' && event.status === 'would-change'
      ? approval.unnamed(event.dangers ?? [], event).map((danger) => ({ ...danger, host: event.host }))
      : [],
  );
  const ofRun = decisionsOf(now.events).length === 0 ? [] : now.events.flatMap(dangersOfRun);
  const ofWaves = wavesIn(now.events)?.waves.flatMap(dangersOfWave) ?? [];
  const hostless = [...ofRun, ...ofWaves].filter((danger) => approval.unnamed([danger]).length > 0);
  return groupDangers([...hostless, ...unnamed]).map(({ text }) => `new: ${text}`);
}

/** Hides follow-on differences: one new change may turn all later tasks into "known after apply". */
function withoutConsequences(
  differences: readonly Difference[],
  now: readonly Decision[],
): readonly Difference[] {
  const undecided = new Set(now.filter(({ digest }) => digest === undefined).map(decisionKey));
  const certain = differences.filter((one) => !undecided.has(decisionKey(one)));
  return certain.length > 0 ? certain : differences;
}

/**
 * Each task that writes a managed file also writes the record of all of them, so one changed file changes the digests of the host's
 * later tasks. Those are hidden unless their diff has changed too.
 */
function withoutRecordUpdates(
  differences: readonly Difference[],
  saved: PlannedCluster,
  now: PlannedCluster,
): readonly Difference[] {
  const [before, after] = [recordedDiffs(saved), recordedDiffs(now)];
  const hosts = new Set<string>();
  return differences.filter((one) => {
    const key = decisionKey(one);
    if (!before.has(key) && !after.has(key)) return true;
    const follows = hosts.has(one.host) && before.get(key) === after.get(key);
    hosts.add(one.host);
    return !follows;
  });
}

/** The diffs of the tasks that write the record of managed files, by task. */
function recordedDiffs({ events }: PlannedCluster): ReadonlyMap<string, string> {
  return new Map(
    events.flatMap((event) =>
      event.kind === 'task-finished' && event.writes?.includes(writtenRecord)
        ? [[decisionKey(event), JSON.stringify(event.diff ?? [])] as const]
        : [],
    ),
  );
}

function tasksText(differences: readonly Difference[]): readonly string[] {
  return groupBy(differences, (one) => JSON.stringify([one.kind, one.play, taskTitle(one)])).map((group) => {
    const [first] = group;
    const hosts = group.map(({ host }) => oneLine(host));
    return `${words[first.kind]}: ${taskTitle(first)} (${nameList(hosts)})`;
  });
}

type Planned = EventOf<'waves-planned'>;

function wavesIn(events: readonly StampedEvent[]): Planned | undefined {
  return events.findLast((event) => event.kind === 'waves-planned');
}

function orderText(before: Planned | undefined, now: Planned | undefined): readonly string[] {
  const [earlier, later] = [before, now].map((planned) =>
    (planned?.waves ?? []).map(({ wave, hosts }) => `${wave} ${hosts.join(', ')}`).join('; then '),
  );
  return [
    ...(earlier === later ? [] : [`different order: ${later || 'nothing'}, not ${earlier || 'nothing'}`]),
    ...changedNames(before?.strangers, now?.strangers, 'in the cluster, but not in the inventory'),
    ...changedNames(hostsIn(before), hostsIn(now), 'left out'),
  ].map(oneLine);
}

function hostsIn(planned: Planned | undefined): readonly string[] | undefined {
  return planned?.leftOut.map(({ host }) => host);
}

function changedNames(
  before: readonly string[] = [],
  now: readonly string[] = [],
  how: string,
): readonly string[] {
  const added = now.filter((name) => !before.includes(name));
  const gone = before.filter((name) => !now.includes(name));
  return [
    ...(added.length === 0 ? [] : [`${how}: ${nameList(added)}`]),
    ...(gone.length === 0 ? [] : [`no longer ${how}: ${nameList(gone)}`]),
  ];
}

/** Tasks that are known only after apply have no digests, so the variables are compared instead. */
function settingsText(saved: PlannedCluster, now: PlannedCluster): readonly string[] {
  const changed = Object.keys({ ...saved.variableDigests, ...now.variableDigests }).filter(
    (name) => saved.variableDigests?.[name] !== now.variableDigests?.[name],
  );
  return changed.length === 0
    ? []
    : [`changed variables, which may affect tasks that are known only after apply: ${nameList(changed)}`];
}
