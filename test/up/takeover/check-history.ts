/** Judges a history by what the nodes recorded. Of fleet's output it knows only how each run ended. */
import type { ClusterState, Entry, History } from './history.ts';

export interface Takeover {
  readonly from: string;
  readonly by: string;
  /** Of the entry that completed it. */
  readonly index: number;
  readonly at: number;
}

/**
 * A run takes over when it has the locks of all servers, or changes something. It takes over from each run that had not released one of
 * these locks. One lock is not enough: a run that then finds a live lock on another server gives up. Nor has a run taken over that
 * gives its locks back without a change.
 */
export function takeoversOf({ entries, servers }: History): readonly Takeover[] {
  const takeovers = new Map<string, Takeover>();
  /** For each node, the runs that have locked it and not released it. The last one is the owner. */
  const claims = new Map<string, readonly string[]>();
  const has = (run: string, kind: 'command' | 'unlocked'): boolean =>
    entries.some((entry) => entry.kind === kind && entry.run === run);
  for (const [index, entry] of entries.entries()) {
    if (!('run' in entry && 'node' in entry) || takeovers.has(entry.run)) continue;
    const { kind, run, node, at } = entry;
    const others = (claims.get(node) ?? []).filter((each) => each !== run);
    if (kind !== 'command') claims.set(node, kind === 'locked' ? [...others, run] : others);
    if (kind !== 'command' && !servers.every((server) => claims.get(server)?.at(-1) === run)) continue;
    if (has(run, 'unlocked') && !has(run, 'command')) continue;
    const displaced = [...claims.values()].flatMap((runs) => (runs.at(-1) === run ? runs.slice(0, -1) : []));
    for (const from of displaced) if (!takeovers.has(from)) takeovers.set(from, { from, by: run, index, at });
  }
  return [...takeovers.values()];
}

/** A sentence for each broken promise; none for a correct history. */
export function violationsOf(history: History): readonly string[] {
  return [
    lateActions,
    interleavedRuns,
    unreportedTakeovers,
    needlessFailures,
    serversDown,
    wrongSuccesses,
  ].flatMap((check) => check(history));
}

function lateActions(history: History): string[] {
  return takeoversOf(history).flatMap(({ from, by, index, at }) => {
    const late = history.entries.findIndex(
      (entry) => entry.kind === 'command' && entry.run === from && entry.beganAt > at,
    );
    return late < 0 ? [] : [`#${late}: ${from} began an action after ${by} took over at #${index}`];
  });
}

/** An action that is running at a takeover may finish, but only before the first change of the next run. */
function interleavedRuns({ entries }: History): string[] {
  const runs: string[] = [];
  for (const [index, entry] of entries.entries()) {
    if (entry.kind !== 'command' || entry.run === runs.at(-1)) continue;
    if (runs.includes(entry.run))
      return [`#${index}: ${entry.run} changed ${entry.node} after the first change of ${runs.at(-1)}`];
    runs.push(entry.run);
  }
  return [];
}

/** A run that is killed or cut off may never learn of the takeover, and one that was still taking its locks gets LOCKED. */
function unreportedTakeovers(history: History): string[] {
  return takeoversOf(history).flatMap(({ from, by, index }) => {
    const own = history.entries.filter((entry) => 'run' in entry && entry.run === from);
    const end = own.find((entry) => entry.kind === 'failed');
    if (end === undefined || end.codes.includes('LOCK_LOST') || history.entries.indexOf(end) < index)
      return [];
    if (wasKilledOrCutOff(history, from) || !own.some(({ kind }) => kind === 'command')) return [];
    return [`#${index}: ${by} took over, but ${from} failed with ${end.codes.join(', ')}, not LOCK_LOST`];
  });
}

/** A run that was at most paused, and has kept its locks, must continue. */
function needlessFailures(history: History): string[] {
  const takenOver = takeoversOf(history).map(({ from }) => from);
  return history.entries.flatMap((end, index) => {
    if (end.kind !== 'failed' || end.codes.includes('LOCKED')) return [];
    if (takenOver.includes(end.run) || wasKilledOrCutOff(history, end.run)) return [];
    return [`#${index}: nobody took over, but ${end.run} failed with ${end.codes.join(', ') || 'no code'}`];
  });
}

function wasKilledOrCutOff({ entries }: History, run: string): boolean {
  return entries.some((entry) => entry.kind === 'fault' && entry.run === run && entry.fault !== 'pause');
}

function serversDown({ entries, servers }: History): string[] {
  const down = new Set<string>();
  return entries.flatMap((entry, index) => {
    if (entry.kind === 'started') down.delete(entry.node);
    if (entry.kind !== 'stopped' || !servers.includes(entry.node)) return [];
    down.add(entry.node);
    return down.size > 1 ? [`#${index}: ${[...down].join(' and ')} are down together`] : [];
  });
}

/** A run can be paused just before it prints "Done". So the cluster must match at some moment between its last change and its end. */
function wrongSuccesses(history: History): string[] {
  const { entries } = history;
  return entries.flatMap((end, index) => {
    if (end.kind !== 'done') return [];
    const isOwn = (entry: Entry): boolean => 'run' in entry && entry.run === end.run;
    const desired = entries.filter(isOwn).find((entry) => entry.kind === 'run-started')?.desired ?? {};
    const last = entries
      .slice(0, index)
      .findLastIndex((entry) => isOwn(entry) && ['run-started', 'command'].includes(entry.kind));
    const since = entries.slice(last + 1, index + 1);
    const differences = since.map((_, offset) => differencesBefore(history, last + 1 + offset, desired));
    const problems = [
      ...(differences.some(({ length }) => length === 0) ? [] : (differences.at(-1) ?? [])),
      // Cordons are read after the end, when they may be those of the next run.
      ...(since.some(({ kind }) => kind === 'command')
        ? []
        : end.cordoned.map((node) => `${node} is cordoned`)),
    ];
    return problems.length === 0 ? [] : [`#${index}: ${end.run} succeeded, but ${problems.join('; ')}`];
  });
}

function differencesBefore({ initial, entries }: History, index: number, desired: ClusterState): string[] {
  const state = { ...initial };
  const down = new Set<string>();
  for (const entry of entries.slice(0, index)) {
    if (entry.kind === 'state') state[`${entry.node} ${entry.property}`] = entry.value;
    if (entry.kind === 'stopped') down.add(entry.node);
    if (entry.kind === 'started') down.delete(entry.node);
  }
  return [
    ...[...down].map((node) => `${node} is down`),
    ...Object.entries(desired).flatMap(([key, value]) =>
      state[key] === value ? [] : [`${key} is ${state[key]}, not ${value}`],
    ),
  ];
}
