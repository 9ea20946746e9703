import { compareVersions } from '../rules/version.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import { type ClusterView, inRolloutOrder, type NodeView, needsDemotion } from './cluster-view.ts';
import { removalProblem } from './may-server-stop.ts';
import { refused } from './refusal.ts';
import { noApi, whyNotJoin } from './server-refusals.ts';
import { lowestServerNow } from './skew.ts';
import type { WaveBuilder } from './wave-builder.ts';

/** Agents that become servers. They come before servers that become agents, so that the quorum grows before it shrinks. */
export function promote(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const agents = view.servers.filter(
    (one) => one.workable && one.observed?.installedRole === 'agent' && !builder.apis.has(one.host),
  );
  for (const one of inRolloutOrder(view, agents, () => 0)) {
    const refusal = whyNotJoin(view, builder, one);
    if (refusal !== undefined) return refusal;
    builder.up('convert', [one], `${one.host} is an agent and becomes a server`, {
      disruption: `the pods on ${one.host} are evicted`,
    });
  }
  return undefined;
}

/**
 * Servers that become agents. Removing a dead member early makes the quorum safer, but its new version must not be newer than the
 * servers are then.
 */
export function demote(
  view: ClusterView,
  builder: WaveBuilder,
  when: 'early' | 'late',
): RefusedCluster | undefined {
  const done = new Set(builder.waves.flatMap(({ hosts }) => hosts));
  const servers = view.agents.filter(
    (one) => one.workable && !done.has(one.host) && (needsDemotion(one) || isDeadMember(builder, one)),
  );
  const turn = servers.filter(
    (one) => when === 'late' || (isDeadMember(builder, one) && isOldEnough(view, one)),
  );
  for (const one of oldestFirst(turn)) {
    if (builder.apis.size === 0) return noApi(one);
    const refusal = removalProblem(builder.members, one.desired.nodeName);
    if (refusal !== undefined) return refused(refusal, one.host);
    builder.down(
      one,
      `${one.host} is a server and becomes an agent: its etcd member is removed first`,
      `the pods on ${one.host} are evicted`,
    );
  }
  return undefined;
}

/** A new agent must not be newer than the remaining servers. A reinstalled machine gets the newest version, so it comes last. */
function oldestFirst(servers: readonly NodeView[]): NodeView[] {
  return [...servers].sort((a, b) => {
    if (a.version === undefined || b.version === undefined)
      return Number(a.version === undefined) - Number(b.version === undefined);
    return compareVersions(a.version, b.version);
  });
}

function isDeadMember(builder: WaveBuilder, one: NodeView): boolean {
  return builder.members.get(one.desired.nodeName) === false;
}

function isOldEnough(view: ClusterView, one: NodeView): boolean {
  const lowest = lowestServerNow(view, one);
  return one.target === undefined || lowest === undefined || compareVersions(one.target, lowest) <= 0;
}
