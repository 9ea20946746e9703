import { escapeRegExp } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { allHosts } from '../../core/host-names.ts';
import { capitalized, oneLine } from '../../core/wording.ts';
import { type Danger, type DangerKind, dangerKinds } from './danger.ts';

/** A plan line marked with `!`, as plain text. */
export interface ShownDanger {
  readonly kind: DangerKind | 'leaves out';
  readonly text: string;
}

export interface HostDanger extends Danger {
  readonly host: string;
}

/** Replaces the host in a text that names it, so that the same danger of several hosts becomes one line. */
const HOST_PLACEHOLDER = '\0';

/** One line for each danger, with all its hosts. */
export function groupDangers(dangers: readonly HostDanger[]): readonly ShownDanger[] {
  const all = dangers.map((one) => ({ ...one, what: withoutName(capitalized(oneLine(one.what)), one.host) }));
  return groupBy(all, ({ kind, what }) => JSON.stringify([kind, what]))
    .toSorted(([a], [b]) => dangerKinds.indexOf(a.kind) - dangerKinds.indexOf(b.kind))
    .map(([first, ...more]) => {
      const { kind, what, cluster } = first;
      const hosts = allHosts([...new Set([first, ...more].map(({ host }) => host))]);
      const namesTarget = cluster === true || what.includes(HOST_PLACEHOLDER);
      const text = namesTarget ? what.replaceAll(HOST_PLACEHOLDER, () => hosts) : `${what} on ${hosts}`;
      return { kind, text };
    });
}

function withoutName(what: string, host: string): string {
  return what.replace(new RegExp(`(?<=^|\\s)${escapeRegExp(host)}(?=$|[\\s,;:)])`, 'g'), HOST_PLACEHOLDER);
}
