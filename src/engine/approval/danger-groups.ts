import { groupBy } from '../../core/grouping.ts';
import { allHosts } from '../../core/host-names.ts';
import { capitalized, oneLine } from '../../core/wording.ts';
import { type Danger, type DangerKind, dangerKinds } from './danger.ts';

/** A line with `!`, as plain text. */
export interface ShownDanger {
  readonly kind: DangerKind | 'leaves out';
  readonly text: string;
}

export interface HostDanger extends Danger {
  readonly host: string;
}

/** Replaces the host in a text that names it, so that the same danger of several hosts becomes one line. */
const OWN_NAME = '\0';

/** One line for each danger, with all its hosts. */
export function groupDangers(dangers: readonly HostDanger[]): readonly ShownDanger[] {
  const all = dangers.map((one) => ({ ...one, what: withoutName(capitalized(oneLine(one.what)), one.host) }));
  return groupBy(all, ({ kind, what }) => JSON.stringify([kind, what]))
    .toSorted(([a], [b]) => dangerKinds.indexOf(a.kind) - dangerKinds.indexOf(b.kind))
    .map(([first, ...more]) => {
      const { kind, what, cluster } = first;
      const hosts = allHosts([...new Set([first, ...more].map(({ host }) => host))]);
      const isSaid = cluster === true || what.includes(OWN_NAME);
      const text = isSaid ? what.replaceAll(OWN_NAME, () => hosts) : `${what} on ${hosts}`;
      return { kind, text };
    });
}

function withoutName(what: string, host: string): string {
  const name = host.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return what.replace(new RegExp(`(?<=^|\\s)${name}(?=$|[\\s,;:)])`, 'g'), OWN_NAME);
}
