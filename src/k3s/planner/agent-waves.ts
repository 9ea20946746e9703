import { groupBy } from '../../core/grouping.ts';
import { listed } from '../../core/words.ts';
import { batchSize } from '../../engine/tasks/batches.ts';
import type { ClusterWave, RefusedCluster, VersionChange, WaveImpact, WaveKind } from './cluster-plan.ts';
import {
  type ClusterView,
  hostsOf,
  inRolloutOrder,
  isStopped,
  type NodeView,
  needsDemotion,
  placeInRollout,
} from './cluster-view.ts';
import { tooManyUnavailable } from './error-codes.ts';
import { mayPass, refused } from './refusal.ts';
import { reasonOf } from './server-waves.ts';
import { splitBatch } from './split-batch.ts';
import { noDisruption } from './wave-builder.ts';

/**
 * New agents join together, then agents that are already down follow, because neither reduces capacity. The rest follow in
 * batches within `maxUnavailable`.
 * @param touched hosts already handled in the server waves, such as servers that became agents
 */
export function agentWaves(
  view: ClusterView,
  touched: ReadonlySet<string>,
): readonly ClusterWave[] | RefusedCluster {
  const pending = pendingAgents(view, touched);
  if (pending.length === 0) return [];
  const fresh = pending.filter(isFresh);
  const stopped = pending.filter(
    (one) => !isFresh(one) && isStopped(one) && reasonOf(one).kind !== 'upgrade',
  );
  const down = pending.filter(
    (one) =>
      !isFresh(one) &&
      !stopped.includes(one) &&
      (isStopped(one) || one.node?.ready === false || isNodeDeleted(view, one)),
  );
  const ready = pending.filter(
    (one) => !fresh.includes(one) && !stopped.includes(one) && !down.includes(one),
  );
  const size = ready.length === 0 ? 1 : batchRoom(view, touched);
  if (typeof size !== 'number') return size;
  return [
    ...canariesFirst(view, fresh, fresh.length).map((batch) =>
      waveOf('join', batch, 'new or reinstalled', noDisruption()),
    ),
    ...canariesFirst(view, stopped, stopped.length).map((batch) =>
      waveOf(
        'start',
        batch,
        `k3s is stopped on ${listed(hostsOf(batch))}`,
        noDisruption('the agents are already down'),
      ),
    ),
    ...canariesFirst(view, down, down.length).map((batch) =>
      waveOf(
        kindOf(batch),
        batch,
        `${batch.every((one) => isNodeDeleted(view, one)) ? 'its Node is gone from the cluster' : 'not Ready'}; ${whyOf(batch)}`,
        noDisruption('the agents are already down'),
      ),
    ),
    ...canariesFirst(view, ready, size)
      .flatMap((batch) => keepingReplicas(view, batch))
      .map((batch) =>
        waveOf(kindOf(batch), batch, whyOf(batch), {
          disruption: `${batch.length} of ${view.agents.length} agents at a time`,
        }),
      ),
  ];
}

export function pendingAgents(view: ClusterView, touched: ReadonlySet<string>): readonly NodeView[] {
  return view.agents.filter(
    (one) => one.workable && one.observed?.pending === 'restart' && !touched.has(one.host),
  );
}

/** Its Node was deleted while its k3s was running. */
function isNodeDeleted(view: ClusterView, one: NodeView): boolean {
  return view.nodes !== undefined && one.node === undefined;
}

function isFresh({ observed }: NodeView): boolean {
  return observed?.installedRole !== 'agent';
}

/** How many healthy agents may be worked on at once. Those that `tolerateDown` leaves out do not count as unavailable. */
function batchRoom(view: ClusterView, touched: ReadonlySet<string>): number | RefusedCluster {
  const total = view.agents.length;
  const failed = new Set(view.policy.failed);
  const unavailable = view.agents.filter((one) => {
    if (failed.has(one.host)) return true;
    if (one.node === undefined || needsDemotion(one) || touched.has(one.host)) return false;
    const isRepaired = one.workable && one.observed?.pending === 'restart';
    const isAccepted = one.observed === undefined && one.inLimit && view.policy.tolerateDown;
    return !one.node.ready && !isRepaired && !isAccepted;
  });
  const allowed = atLeastOne(view.policy.maxUnavailable, total);
  const room = allowed - unavailable.length;
  if (room > 0) return Math.min(room, batchSize(view.policy.agentBatch, total));
  const broken = unavailable.filter(({ host }) => failed.has(host));
  const unready = unavailable.filter(({ host }) => !failed.has(host));
  const refusal = refused(
    tooManyUnavailable({ failed: hostsOf(broken), unready: hostsOf(unready), allowed, total }),
    (broken[0] ?? unavailable[0])?.host,
  );
  return unavailable.every(({ observed, host }) => observed !== undefined && !failed.has(host))
    ? mayPass(refusal)
    : refusal;
}

/** In Ansible's `serial`, zero means all hosts. For `max_unavailable` it means one. */
function atLeastOne(limit: number | string, total: number): number {
  return /^0+(\.0+)?%?$/.test(String(limit).trim()) ? 1 : batchSize(limit, total);
}

function canariesFirst(view: ClusterView, agents: readonly NodeView[], size: number): NodeView[][] {
  const ordered = inRolloutOrder(view, agents, ({ node }) => (node?.cordonedByFleet === true ? 0 : 1));
  const place = placeInRollout(view);
  return groupBy(ordered, (one) => String(place(one)))
    .toSorted(([a], [b]) => place(a) - place(b))
    .flatMap((group) => inBatches(group, size));
}

function keepingReplicas({ policy }: ClusterView, batch: readonly NodeView[]): NodeView[][] {
  return splitBatch(hostsOf(batch), policy.replicaHosts ?? []).map((part) =>
    batch.filter(({ host }) => part.includes(host)),
  );
}

function inBatches(agents: readonly NodeView[], size: number): NodeView[][] {
  const batches: NodeView[][] = [];
  for (let start = 0; start < agents.length; start += size) batches.push(agents.slice(start, start + size));
  return batches;
}

function kindOf(batch: readonly NodeView[]): WaveKind {
  return batch.some((one) => reasonOf(one).kind === 'upgrade') ? 'upgrade' : 'restart';
}

function whyOf(batch: readonly NodeView[]): string {
  return [...new Set(batch.map((one) => reasonOf(one).because))].join('; ');
}

function versionChangesOf(batch: readonly NodeView[]): readonly VersionChange[] {
  const changes = batch.flatMap((one) => reasonOf(one).versionChange ?? []);
  return [...new Map(changes.map((change) => [`${change.from} ${change.to}`, change])).values()];
}

function waveOf(
  kind: WaveKind,
  batch: readonly NodeView[],
  because: string,
  impact: WaveImpact,
): ClusterWave {
  return {
    kind,
    hosts: hostsOf(batch),
    because,
    gates: [{ kind: 'ready', hosts: hostsOf(batch) }],
    ...impact,
    versionChanges: kind === 'upgrade' ? versionChangesOf(batch) : undefined,
  };
}
