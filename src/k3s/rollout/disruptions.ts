import type { Intent, PreviewedHost, Wave } from '../../engine/waves.ts';
import type { ClusterView, NodeView } from '../planner/cluster-view.ts';
import { compareVersions } from '../rules/version.ts';
import type { Disruption } from '../workloads/disruption.ts';
import type { DownNode } from '../workloads/workload-gate.ts';

const disruptiveKinds: ReadonlySet<string> = new Set([
  'restart',
  'upgrade',
  'downgrade',
  'migrate',
  'convert',
]);

/** @returns what a wave does to the pods of those of its nodes that are up */
export function disruptionsIn(
  view: ClusterView,
  previews: readonly PreviewedHost[],
): (wave: Wave) => readonly Disruption[] {
  const up = new Map(
    [...view.servers, ...view.agents].filter((one) => isUp(view, one)).map((one) => [one.host, one]),
  );
  const intents = new Map(
    previews.map(({ host, intents }) => [host.name, intents.filter(({ changes }) => changes)]),
  );
  const versions = new Set<string | undefined>(view.nodes?.map(({ version }) => version));
  return ({ kind, hosts }) =>
    (disruptiveKinds.has(kind) ? hosts : [])
      .flatMap((host) => up.get(host) ?? [])
      .map((one) => ({
        ...disruptionOf(one, intents.get(one.host) ?? [], kind === 'convert'),
        rejoinsOlderNodes: kind === 'downgrade' && versions.has(one.target?.text),
      }));
}

/** Agents outside the play are not observed, so only their Node counts. */
export function downNodes(view: ClusterView, observedHosts: ReadonlySet<string>): readonly DownNode[] {
  const managed = [...view.servers, ...view.agents]
    .filter(
      ({ host, node, observed }) => node?.ready === false || (observedHosts.has(host) && !runs(observed)),
    )
    .map(({ host, desired, observed }) => ({
      host,
      node: desired.nodeName,
      isReachable: observed !== undefined || !observedHosts.has(host),
      isStopped: observed !== undefined && !runs(observed),
    }));
  const unmanaged = view.strangers.filter(({ ready }) => !ready);
  return [
    ...managed,
    ...unmanaged.map(({ name }) => ({ host: name, node: name, isReachable: false, isStopped: false })),
  ];
}

/** Without the API nothing is known to be up. A server with `disable-agent` has no Node. */
function isUp({ nodes }: ClusterView, { node, observed, desired }: NodeView): boolean {
  return nodes !== undefined && runs(observed) && (node?.ready ?? desired.role === 'server');
}

/** A healthy agent can be `activating` for five minutes. */
function runs(observed: NodeView['observed']): boolean {
  return (
    observed?.service === 'active' ||
    (observed?.service === 'activating' && observed.installedRole === 'agent')
  );
}

function disruptionOf(
  { host, desired, version, target }: NodeView,
  intents: readonly Intent[],
  changesRole: boolean,
): Disruption {
  const upgrade =
    version !== undefined && target !== undefined && compareVersions(version, target) !== 0
      ? { from: version.text, to: target.text }
      : undefined;
  const reboots = intents.some(({ effects }) => effects.includes('reboot'));
  const draining = intents.filter(({ effects }) => effects.includes('drain'));
  // fleet's own steps drain a node that keeps its role only for a reboot or an upgrade.
  const mayDrain = draining.some(({ step }) => step?.k3s === undefined || reboots || upgrade !== undefined);
  const isDecided = draining.some(({ isUndecided }) => isUndecided !== true);
  const drains = changesRole || isDecided ? 'yes' : mayDrain ? 'maybe' : 'no';
  return { host, node: desired.nodeName, drains, reboots, changesRole, upgrade };
}
