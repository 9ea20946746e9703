import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { askEach } from '../../engine/fact.ts';
import { toTheNode } from '../../engine/phrase.ts';
import { change, type Plan, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { type K3sNode, unfinishedMove } from '../facts/nodes.ts';
import { withNode } from '../node/cluster-nodes.ts';
import { ownersOf, whyNotOwnNode } from '../node/node-owner.ts';
import { type ObservedNodes, ownNode } from '../node/own-node.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askNodes, askRelease, askService } from '../node-view/queries.ts';
import { type BarePod, barePods } from '../pods/bare-pods.ts';
import { unitName } from '../rules/paths.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import { newestRecord, type RecordReading, rolloutRecord } from '../workloads/facts/rollout-record.ts';
import { drainActions, drainImpact } from './drain.ts';
import { barePodsUnlisted, drainDeletesPods, drainNeedsServer } from './error-codes.ts';
import { putBackWait } from './put-back.ts';
import { ownsCordon, uncordon } from './rules/cordon.ts';

const args = argumentsOf([], {
  reboot: flag(
    'Whether the node is about to reboot. Default false: the reason is an upgrade to the desired version.',
  ),
});

interface Observed extends ObservedNodes {
  readonly service: InUse;
  /** Absent before a reboot. */
  readonly wanted?: K3sVersion;
  /** By server. Queried only if `drain_force` allows deleting them. */
  readonly barePods: ReadonlyMap<string, readonly BarePod[] | undefined>;
  /** By server. */
  readonly records: ReadonlyMap<string, RecordReading | undefined>;
}

/** Recorded on the Node instead of a version when it is drained for a reboot. */
const forReboot = 'reboot';

/**
 * Kubernetes requires a drain before the minor version of a kubelet changes. During other restarts pods keep running.
 * The same request that cordons the node also marks it, so that the next run uncordons only what fleet has cordoned.
 * @see https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/upgrading-linux-nodes/
 */
export const k3sDrainStep = k3sStep<typeof args, Observed>({
  name: 'k3s_drain',
  nodeEffect: 'drain',
  k3s: { report: { partOf: 'wave' }, prepares: true, isDocumented: true },
  summary:
    'Before an upgrade or a reboot the node is cordoned and its pods are evicted, according to their PodDisruptionBudgets and the variable drain. Replicas of one workload leave one at a time, and the last replica of a Deployment after its replacement is ready.',
  does: toTheNode('drain'),
  args,
  examples: ['- k3s_drain:\n', '- k3s_drain:\n    reboot: true\n'],
  alters: ['nodes'],
  look(args, host) {
    const node = k3sNode(host);
    return {
      ...askNodes(node),
      service: askService(node),
      ...(args.reboot === true ? {} : { wanted: askRelease(node) }),
      barePods: askEach(node.settings.drainForce ? node.servers : [], barePods),
      records: askEach(node.servers, rolloutRecord),
    };
  },
  plan(observed, _args, host): Plan<Observed> {
    const node = k3sNode(host);
    const { wanted } = observed;
    if (observed.service.state !== 'active') return unchanged(`${unitName(node.role)} does not run`);
    const { name, server, answer, own } = ownNode(node, host, observed);
    const nodes = answer !== undefined && 'nodes' in answer ? answer.nodes : [];
    if (own === undefined) return unchanged(`the cluster has no node ${name}`);
    const kept = whyPodsStay(node, own, nodes, wanted);
    if (kept !== undefined) return unchanged(kept);
    if (node.servers.length === 0)
      return unchangedBut('only a server can drain it', drainNeedsServer({ node: name }));
    const foreign = whyNotOwnNode(host, own);
    if (foreign !== undefined) return foreign;
    const purpose = wanted?.text ?? forReboot;
    const bare = node.settings.drainForce ? observed.barePods.get(server) : [];
    if (bare === undefined) return refuseWith(barePodsUnlisted({ node: name }));
    const lost = bare.filter((pod) => pod.node === name);
    return change(
      wanted === undefined
        ? 'its pods are evicted before the reboot'
        : `the node is upgraded from ${own.version} to ${wanted.text}`,
      drainActions(node, own, {
        purpose,
        server: server === host.name ? undefined : server,
        rollout: newestRecord(observed.records.values())?.rollout,
      }),
      {
        impact: drainImpact(node, name, server),
        ...(lost.length === 0
          ? {}
          : {
              warning: drainDeletesPods({ node: name, pods: lost.map((pod) => pod.name) }),
              dangers: [podsLost(name, lost)],
            }),
        after: {
          nodes: withNode(observed.nodes, {
            ...own,
            unschedulable: true,
            cordonedByFleet: ownsCordon(own),
            drainedFor: purpose,
          }),
        },
      },
    );
  },
});

/** No controller creates these pods again. */
export function podsLost(node: string, pods: readonly BarePod[]): KnownDanger {
  const names = pods.map(({ name }) => name);
  return {
    kind: 'removes',
    subject: dangerSubject('bare-pods', node, ...names),
    what: `delete ${names.join(', ')} of ${node} for good`,
    cluster: true,
  };
}

/**
 * Why a node is not drained; `undefined` if it must be.
 * @param desired the target version of an upgrade; `undefined` before a reboot, which terminates all pods
 */
function whyPodsStay(
  node: K3sNodeView,
  own: K3sNode,
  nodes: readonly K3sNode[],
  desired: K3sVersion | undefined,
): string | undefined {
  const { drain } = node.settings;
  if (drain === 'never') return 'drain is off';
  if ((drain === 'servers' || drain === 'agents') && drain !== `${node.role}s`)
    return `drain: ${drain} does not include ${node.role}s`;
  const kept = desired === undefined ? undefined : whyPodsSurvive(drain, parseVersion(own.version), desired);
  if (kept !== undefined) return kept;
  const purpose = desired?.text ?? forReboot;
  if (own.unschedulable && own.drainedFor === purpose) return `it has been drained for ${purpose}`;
  if (!own.ready) return `${own.name} is not Ready, so its kubelet could not terminate the pods`;
  if (node.servers.length === 0) return own.unschedulable ? 'it is cordoned' : undefined;
  if (!nodes.some((other) => other.name !== own.name && other.ready && !other.unschedulable))
    return 'no other node can take its pods';
  return undefined;
}

function whyPodsSurvive(
  drain: K3sNodeView['settings']['drain'],
  running: K3sVersion | undefined,
  desired: K3sVersion,
): string | undefined {
  if (running === undefined || compareVersions(running, desired) === 0)
    return `${running?.text ?? 'an unknown version'} runs`;
  return drain === 'minor' && running.major === desired.major && running.minor === desired.minor
    ? 'pods keep running during a patch upgrade'
    : undefined;
}

/** Relies only on fleet's marker on the Node, so that it also cleans up after an interrupted run. */
export const k3sUncordonStep = nodeStep<ObservedNodes>({
  name: 'k3s_uncordon',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave' }, isDocumented: true },
  summary:
    'If fleet cordoned the node, in this run or in an interrupted one, the node accepts pods again, and each pod that its drain has released hands over to its replacement, or returns to its ReplicaSet. A node that somebody else cordoned stays cordoned.',
  does: toTheNode('uncordon'),
  alters: ['nodes'],
  look: (node) => askNodes(node),
  plan(observed, node, host): Plan<ObservedNodes> {
    const { name, server, answer, own } = ownNode(node, host, observed);
    if (own === undefined) return unchanged(`no server reports the node ${name}`);
    if (node.servers.length === 0) return unchanged('only a server can uncordon it');
    const isMarked = own.cordonedByFleet || own.drainedFor !== undefined;
    const foreign = isMarked ? whyNotOwnNode(host, own) : undefined;
    if (foreign !== undefined) return foreign;
    // A killed `--prune` leaves released pods on a node that has no host to do this.
    const pruned = (
      server === host.name && answer !== undefined && 'nodes' in answer ? answer.nodes : []
    ).filter(
      (one) =>
        one !== own &&
        one.drainedFor === unfinishedMove &&
        ownersOf(one, node.cluster.nodes, host.fleet).length === 0,
    );
    const [first, ...more] = [...(isMarked ? [own] : []), ...pruned];
    if (first === undefined)
      return unchanged(own.unschedulable ? 'somebody else cordoned it' : 'it accepts pods');
    const actionsFor = (one: K3sNode): readonly [Action, ...Action[]] =>
      uncordonActions(one, server === host.name ? undefined : server, host.name);
    const nodes = [first, ...more].reduce(
      (known, one) =>
        withNode(known, {
          ...one,
          unschedulable: one.unschedulable && !one.cordonedByFleet,
          cordonedByFleet: false,
          drainedFor: undefined,
        }),
      observed.nodes,
    );
    return change(
      first.cordonedByFleet ? `fleet cordoned ${first.name}` : `${first.name} is marked as drained`,
      [...actionsFor(first), ...more.flatMap(actionsFor)],
      { does: cleanUpPhrase(first, name), after: { nodes } },
    );
  },
});

function uncordonActions(
  { name, cordonedByFleet, drainedFor }: K3sNode,
  server: string | undefined,
  about: string,
): readonly [Action, ...Action[]] {
  const request: Action = {
    kind: 'request',
    what: cordonedByFleet ? `uncordon ${name}` : `remove the drain mark from ${name}`,
    subject: dangerSubject(cordonedByFleet ? 'node-uncordon' : 'drain-annotation', name),
    host: server,
    writes: [uncordon(name, cordonedByFleet)],
  };
  return drainedFor === unfinishedMove
    ? [putBackWait(name, cordonedByFleet, { server, about }), request]
    : [request];
}

/** `undefined` if the step's own phrase fits. */
function cleanUpPhrase(
  { name, cordonedByFleet, drainedFor }: K3sNode,
  ownName: string,
): readonly [string] | undefined {
  if (name === ownName && cordonedByFleet) return undefined;
  return [
    drainedFor === unfinishedMove
      ? `undo the unfinished drain of ${name}`
      : "remove fleet's drain annotation",
  ];
}
