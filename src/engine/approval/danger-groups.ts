import { escapeRegExp } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { allHosts } from '../../core/host-names.ts';
import { capitalized, oneLine } from '../../core/wording.ts';
import type { Danger, DangerKind } from '../danger.ts';
import type { Event } from '../event.ts';

/** A plan line marked with `!`, as plain text. */
export interface ShownDanger {
  readonly kind: DangerKind | 'leaves out';
  readonly text: string;
}

export interface HostDanger extends Danger {
  readonly host: string;
}

/** The dangers of a run as a whole, which a warning carries. They have no host. */
export function dangersOfRun(event: Event): readonly HostDanger[] {
  return event.kind === 'warning' ? (event.dangers ?? []).map((danger) => ({ ...danger, host: '' })) : [];
}

export function dangersOfWave(wave: {
  readonly hosts: readonly string[];
  readonly dangers?: readonly Danger[];
}): readonly HostDanger[] {
  return (wave.dangers ?? []).flatMap((danger) => wave.hosts.map((host) => ({ ...danger, host })));
}

/** Those of its tasks and its waves. A play plans its waves again when something changes, and the last plan holds. */
export function dangersOfPlan(events: readonly Event[]): readonly HostDanger[] {
  const ends = events.filter((event) => event.kind === 'task-finished');
  const hasChanges = ends.some(({ status }) => status === 'would-change' || status === 'changed');
  const rollouts = events.filter((event) => event.kind === 'waves-planned');
  const stages = events.flatMap((event) => (event.kind === 'stages-planned' ? event.stages : []));
  return [
    ...(hasChanges ? events.flatMap(dangersOfRun) : []),
    ...[...stages, ...ends.filter(({ status }) => status !== 'skipped' && status !== 'failed')].flatMap(
      ({ host, dangers = [] }) => dangers.map((danger) => ({ ...danger, host })),
    ),
    ...groupBy(rollouts, ({ play }) => play).flatMap((all) => all.at(-1)?.waves.flatMap(dangersOfWave) ?? []),
  ];
}

/** Replaces the host in a text that names it, so that the same danger of several hosts becomes one line. */
const HOST_PLACEHOLDER = '\0';

/** One line for each danger, with all its hosts, in the order of the run. */
export function groupDangers(dangers: readonly HostDanger[]): readonly ShownDanger[] {
  return groupBy(dangers, dangerKey).map((alike) => {
    const [first] = alike;
    const hosts = [...new Set(alike.map(({ host }) => host))];
    const { plural = first.what } = first;
    const what = capitalized(withoutName(hosts.length === 1 ? first : { ...first, what: plural }));
    const names = allHosts(hosts);
    const namesTarget = first.cluster === true || what.includes(HOST_PLACEHOLDER);
    const text = namesTarget ? what.replaceAll(HOST_PLACEHOLDER, () => names) : `${what} on ${names}`;
    return { kind: first.kind, text };
  });
}

/** Equal for the dangers that share a line. */
export function dangerKey(danger: HostDanger): string {
  return JSON.stringify([danger.kind, withoutName(danger)]);
}

function withoutName({ what, host }: HostDanger): string {
  if (host === '') return oneLine(what);
  const name = new RegExp(`(?<=\\s)${escapeRegExp(host)}(?=$|[\\s,;:)])`, 'g');
  return oneLine(what).replace(name, HOST_PLACEHOLDER);
}
