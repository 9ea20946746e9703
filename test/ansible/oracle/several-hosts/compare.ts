import type { Outcome } from '../../compat/playbooks/outcome.ts';
import { effectLog, effectsByHost, orderDifference } from './effect-order.ts';
import { comparedPart } from './exemptions.ts';

export interface Difference {
  readonly kind: 'crash' | 'refused' | 'effects' | 'tasks' | 'hosts' | 'files' | 'order';
  readonly text: string;
}

/** Where fleet's outcome is not Ansible's. The order across hosts is compared only if each host has the right effects. */
export function differences(fleet: Outcome, ansible: Outcome, check: boolean): readonly Difference[] {
  if (fleet.refused || ansible.refused)
    return [{ kind: 'refused', text: `by ${ansible.refused ? 'Ansible' : 'fleet'}` }];
  const [ours, theirs] = [comparedPart(fleet, check), comparedPart(ansible, check)];
  const { [effectLog]: ourLog = '', ...ourFiles } = ours.files;
  const { [effectLog]: theirLog = '', ...theirFiles } = theirs.files;
  const effects = listDifferences('effects', effectsByHost(ourLog), effectsByHost(theirLog));
  const order = effects.length === 0 ? orderDifference(ourLog, theirLog) : undefined;
  return [
    ...effects,
    ...listDifferences('tasks', ours.tasks, theirs.tasks),
    ...listDifferences('hosts', hostsOf(ours), hostsOf(theirs)),
    ...listDifferences('files', { out: entriesOf(ourFiles) }, { out: entriesOf(theirFiles) }),
    ...(order === undefined ? [] : [{ kind: 'order', text: order } as const]),
  ];
}

export function describeDifference({ kind, text }: Difference): string {
  return `${kind}: ${text}`;
}

type Lists = Readonly<Record<string, readonly string[]>>;

function hostsOf({ failed, unreachable, rescued }: Outcome): Lists {
  return { failed, unreachable, rescued: entriesOf(rescued) };
}

function entriesOf(record: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.entries(record)
    .map(([key, value]) => `${key}=${value}`)
    .sort();
}

/** The first difference of each list. */
function listDifferences(kind: Difference['kind'], fleet: Lists, ansible: Lists): readonly Difference[] {
  const quoted = (entry: string | undefined): string => (entry === undefined ? 'nothing' : `"${entry}"`);
  return Object.keys({ ...ansible, ...fleet }).flatMap((key) => {
    const [ours, theirs] = [fleet[key] ?? [], ansible[key] ?? []];
    const at = (ours.length > theirs.length ? ours : theirs).findIndex(
      (_, index) => ours[index] !== theirs[index],
    );
    return at < 0 ? [] : [{ kind, text: `${key} has ${quoted(ours[at])} instead of ${quoted(theirs[at])}` }];
  });
}
