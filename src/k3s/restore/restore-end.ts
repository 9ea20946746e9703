import type { Action } from '../../engine/action.ts';
import { isDescribed } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, refuseWith, unchanged, viewOf } from '../../engine/step.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { admittedStep } from '../history/admitted-step.ts';
import { isNodeOf } from '../node/cluster-nodes.ts';
import { deleteNode } from '../node/node-removal.ts';
import { askIdentities, writeRecords } from '../node/record-writes.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { withRestoreFinished } from '../planner/desired-records.ts';
import { noApiReady } from '../snapshots/error-codes.ts';
import { strandedVolumes } from '../volumes/stranded-volumes.ts';
import { restoreStep } from './restore-step.ts';
import { replacesServers } from './rules/restore-plan.ts';

export const k3sRestoreEndStep = restoreStep({
  name: 'k3s_restore_end',
  nodeEffect: 'live',
  summary:
    'The restore is finished: Nodes of machines that no longer exist, and of servers that it has replaced, are deleted, and the cluster record has no open restore.',
  does: hostless('finish the restore'),
  part: (plan, host) => (plan.source.server === host.name ? plan : undefined),
  look: (plan, host) => ({
    identities: askIdentities(k3sNode(host)),
    nodes: ask(k3sNodes),
    names: askEach(
      replacesServers(plan) ? k3sNode(host).cluster.nodes.map(({ name }) => name) : [],
      inDataFolder(k3sNode(host), nodeIdentity),
    ),
  }),
  plan(observed, plan, host) {
    const { cluster } = k3sNode(host);
    if ('unavailable' in observed.nodes)
      return refuseWith(noApiReady({ reason: observed.nodes.unavailable }));
    const gone = cluster.nodes.filter(({ name }) => plan.gone?.includes(name) === true);
    const registered = [...observed.names].map(([name, identity]) =>
      observedNodeName(k3sNode(host).peer(name), identity),
    );
    // Kubernetes would move its pods only after five minutes, and those of a StatefulSet never.
    const isReplaced = (node: K3sNode): boolean =>
      replacesServers(plan) && node.controlPlane && !registered.includes(node.name);
    const stale = observed.nodes.nodes.filter(
      (node) =>
        isReplaced(node) ||
        plan.departed?.includes(node.name) ||
        gone.some((one) => isNodeOf(viewOf(one, host.fleet), node)),
    );
    const deletions = deleteGoneNodes(
      stale.map(({ name }) => name),
      host.name,
    );
    const identity = identifyCluster(observed.identities);
    const finished = withRestoreFinished(identity);
    const records = writeRecords(finished, host.name, finished === identity ? new Map() : undefined);
    const [first, ...rest] = [...deletions, ...records.actions];
    if (first === undefined) return unchanged('no restore is under way');
    const because =
      stale.length === 0
        ? 'the restore is finished'
        : `machines that no longer exist: ${stale.map(({ name }) => name).join(', ')}`;
    const volumes = strandedVolumes(
      stale.map(({ name }) => name),
      { server: host.name, ...observed.nodes },
      'warnings',
    );
    const replaced = stale
      .filter(isReplaced)
      .map(({ name }) => `delete the Node ${name} of the replaced server`);
    return change(because, [first, ...rest], {
      ...(replaced.length === 0 ? {} : { does: [...replaced, 'finish the restore'] }),
      ...(deletions.length === 0
        ? {}
        : { dangers: goneNodesDeleted(plan.gone), impact: plan.fillsVolumes ? [] : [volumes] }),
      after: {
        identities: records.identities,
        nodes: { nodes: observed.nodes.nodes.filter((node) => !stale.includes(node)) },
      },
    });
  },
});

/** Their danger is `goneNodesDeleted`. */
export function deleteGoneNodes(names: readonly string[], server: string): readonly Action[] {
  return names
    .flatMap((name): readonly Action[] => deleteNode(name, server))
    .map((action): Action => (isDescribed(action) ? { ...action, danger: 'none' } : action));
}

/** Uses host names, because the plan is shown before any API can list the Nodes. */
export function goneNodesDeleted(gone: readonly string[] = []): readonly KnownDanger[] {
  return gone.map((host) => ({
    kind: 'removes',
    subject: dangerSubject('gone-node', host),
    what: `delete the Node of ${host}`,
    plural: `delete the Nodes of ${host}`,
    cluster: true,
  }));
}

export const k3sRestoreOverStep = admittedStep({ name: 'k3s_restore_over', operation: 'restore' });
