import { isIP } from 'node:net';
import { Type } from '@sinclair/typebox';
import { type HostFacts, hostFacts } from '../../../ansible/facts/host.ts';
import { choice, optional } from '../../../ansible/steps/arguments.ts';
import { editFile, editQuestions } from '../../../ansible/steps/edited-file.ts';
import type { LandingSite } from '../../../ansible/steps/landed-file.ts';
import { askEach } from '../../../engine/fact.ts';
import { defineStep, type HostView, type Plan, unchanged } from '../../../engine/step.ts';
import { addressOf, k3sNode } from '../node/node.ts';
import { companions } from './companions.ts';

const args = Type.Object(
  {
    state: optional(
      choice(['present', 'absent'], "present (the default), or absent: fleet's lines are removed."),
    ),
  },
  { additionalProperties: false },
);

const path = '/etc/hosts';
const begin = '# Nodes of the k3s cluster, by fleet: begin\n';
const end = '# Nodes of the k3s cluster, by fleet: end\n';

interface Seen extends LandingSite {
  /** Of the nodes whose address is not in the inventory. */
  readonly facts: ReadonlyMap<string, HostFacts | undefined>;
}

/** A block of its own, written whole: lines of others are theirs. */
export const k3sHostsStep = defineStep<typeof args, Seen>({
  name: 'k3s_hosts',
  summary:
    'With `hosts_entries: true`, /etc/hosts contains all nodes of the cluster, with the address in the inventory or else that of their default route.',
  args,
  examples: ['- k3s_hosts:\n', '- k3s_hosts: state=absent\n'],
  look(args, host) {
    const isWanted = args.state !== 'absent' && k3sNode(host).settings.hostsEntries;
    const asked = isWanted ? companions(host).filter((node) => isIP(addressOf(node)) === 0) : [];
    return {
      ...editQuestions({ path }),
      facts: askEach(
        asked.map(({ name }) => name),
        hostFacts,
      ),
    };
  },
  plan(seen, args, host): Plan<Seen> {
    const isWanted = args.state !== 'absent' && k3sNode(host).settings.hostsEntries;
    if (!isWanted && !(seen.content.text ?? '').includes(begin)) return unchanged('it has no lines of fleet');
    return editFile(seen, { path }, true, (text) =>
      withBlock(text, isWanted ? entriesOf(host, seen, text) : []),
    );
  },
});

/** A node that is not asked, because of `--limit` or a lost connection, keeps its line. */
function entriesOf(host: HostView, { facts }: Seen, text: string): readonly string[] {
  const before = text.slice(text.indexOf(begin), text.indexOf(end)).split('\n');
  return k3sNode(host).cluster.nodes.flatMap((node) => {
    const written = addressOf(node);
    // An inventory name with a blank or `#` would become other names there.
    const names = [...new Set([node.name, written])]
      .filter((name) => isIP(name) === 0 && !/[\s#]/.test(name))
      .join(' ');
    const own = facts.get(node.name);
    const address = isIP(written) === 0 ? (own?.defaultIpv4 ?? own?.defaultIpv6)?.address : written;
    if (names === '') return [];
    if (address !== undefined) return [`${address} ${names}\n`];
    return before.filter((line) => line.endsWith(` ${names}`)).map((line) => `${line}\n`);
  });
}

/** Replaces fleet's block, or adds it at the end. Without rows the block is removed. */
export function withBlock(text: string, rows: readonly string[]): string {
  const block = rows.length === 0 ? '' : `${begin}${rows.join('')}${end}`;
  const from = text.indexOf(begin);
  const to = text.indexOf(end, from);
  if (from >= 0 && to >= 0) return `${text.slice(0, from)}${block}${text.slice(to + end.length)}`;
  if (block === '') return text;
  return `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${block}`;
}
