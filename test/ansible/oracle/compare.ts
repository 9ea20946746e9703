import { isDeepStrictEqual } from 'node:util';
import { playbookDirectory } from './node/paths.ts';
import type { OracleNode } from './oracle-node.ts';
import type { Outcome } from './outcome.ts';
import { comparableResult, mayBeAdded, withoutBackupSuffix } from './result-keys.ts';

export interface Difference {
  /** `status t3`, `message results.0.t3.mode`, `state /srv/t/a`. */
  readonly at: string;
  readonly fleet: unknown;
  readonly expected: unknown;
}

/** What fleet is compared with. */
export type Reference = 'ansible' | 'one-by-one';

/**
 * Where fleet's outcome is not that of the reference. A value that differs from the fast variant of ansible-core 2.18 counts only if it
 * also differs from the unmodified 2.18 and from 2.19.
 * @param confirms false to ask only the fast variant
 */
export async function differencesFrom(
  reference: Reference,
  node: OracleNode,
  playbook: string,
  fleet: Outcome,
  confirms = true,
): Promise<readonly Difference[]> {
  if (reference === 'one-by-one') return differences(fleet, await node.run(reference, playbook));
  const suspected = differences(fleet, await node.run('2.18-forked', playbook));
  if (suspected.length === 0 || !confirms) return suspected;
  const confirmed = differences(fleet, await node.run('2.18', playbook));
  if (confirmed.length === 0) return [];
  const newer = await node.run('2.19', playbook);
  const places = new Set(differences(fleet, newer).map(({ at }) => at));
  // Where only 2.19 fails, 2.18 counts.
  return newer.errors.length > (await node.run('2.18', playbook)).errors.length
    ? confirmed
    : confirmed.filter(({ at }) => places.has(at));
}

export function describeDifference({ at, fleet, expected }: Difference): string {
  return `${at}: ${JSON.stringify(fleet)} instead of ${JSON.stringify(expected)}`;
}

export function differences(fleet: Outcome, expected: Outcome): readonly Difference[] {
  const [ours, theirs] = [comparable(fleet), comparable(expected)];
  return Object.keys(ours).flatMap((part) => differencesAt(part, ours[part], theirs[part]));
}

function differencesAt(at: string, fleet: unknown, expected: unknown): readonly Difference[] {
  if (isDeepStrictEqual(fleet, expected)) return [];
  if (!isContainer(fleet) || !isContainer(expected) || Array.isArray(fleet) !== Array.isArray(expected))
    return [{ at, fleet, expected }];
  const isResult = at.startsWith('message ') && !Array.isArray(fleet);
  const added = Object.keys(fleet).filter((key) => !isResult || !mayBeAdded(key));
  const keys = new Set([...Object.keys(expected), ...added]);
  return [...keys].flatMap((key) =>
    differencesAt(`${at}${at.includes(' ') ? '.' : ' '}${key}`, fleet[key], expected[key]),
  );
}

function isContainer(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

function comparable({ statuses, messages, result, state }: Outcome): Readonly<Record<string, unknown>> {
  // A file may have several backups.
  const grouped: Record<string, string[]> = {};
  for (const [name, value] of Object.entries(state)) {
    const key = withoutBackupSuffix(name);
    // fleet's `fetch` keeps the copy of a private file private.
    const compared = name === `${playbookDirectory}/made` ? value.replace('file 600', 'file 644') : value;
    grouped[key] = [...(grouped[key] ?? []), compared].sort();
  }
  return {
    // fleet reports a loop whose condition excludes all items once.
    status: mapValues(statuses, (list) =>
      list.every((status) => status === 'skipped') ? 'skipped' : list.join(),
    ),
    result,
    state: mapValues(grouped, (values) => values.join(' and ')),
    message: mapValues(messages, (list) => list.map((message) => comparableResult(parsed(message)))),
  };
}

function mapValues<Value>(
  record: Readonly<Record<string, Value>>,
  map: (value: Value) => unknown,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value)]));
}

/** fleet's events have every message as text. */
function parsed(message: unknown): unknown {
  try {
    return typeof message === 'string' ? JSON.parse(message) : message;
  } catch {
    return message;
  }
}
