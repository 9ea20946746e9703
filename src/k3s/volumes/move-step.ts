import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { listed } from '../../core/words.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { cordon, ownsCordon } from '../drain/rules/cordon.ts';
import type { MoveRecord } from '../facts/cluster-record.ts';
import { type K3sNode, type K3sNodes, k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { moveUnfinished } from '../history/error-codes.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { bind, bindingWait, unbindUnused } from './binding.ts';
import { awaitedAmong, claimPods, type Unavailable } from './claim-pods.ts';
import { copyIsPlain, moveStopped } from './error-codes.ts';
import { type PinnedVolume, pinnedVolumes, provisionedAmong } from './facts/pinned-volumes.ts';
import { forNode, isOnNode, labelled } from './facts/volume-manifest.ts';
import { plannedMove, sizedClaimText } from './local-volumes.ts';
import { manifestsFor, moveRecorder, ownPath, renameAction } from './move-actions.ts';
import { releaseVolumes } from './pod-waits.ts';
import { claimText, moveText, newCopyPath, oldCopyPath, type PlannedMove } from './rules/move.ts';
import { copyActions, type StreamEnd } from './stream.ts';

const args = argumentsOf(['volume'], {
  volume: text('The first PersistentVolume of a move that fleet remove has planned.'),
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly nodes: K3sNodes;
  readonly volumes: readonly PinnedVolume[] | undefined;
  readonly pods: readonly Pod[] | Unavailable;
}

/** Runs on a server that stays. Wherever it stops, `k3s_volume_move` finishes or undoes the move. */
export const k3sVolumesCopiedStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volumes_copied',
  nodeEffect: 'drain',
  summary:
    'Local volumes that belong together are bound to a verified copy on another node. Their pods are evicted first, and the old node keeps its copy.',
  does: hostless('move local volumes'),
  args,
  examples: ['- k3s_volumes_copied: {volume: pvc-1f0c}\n'],
  look: ({ volume }, host) => ({
    identities: askIdentities(k3sNode(host)),
    nodes: ask(k3sNodes),
    volumes: ask(pinnedVolumes),
    pods: ask(claimPods(plannedMove(host, volume)?.volumes ?? [])),
  }),
  plan(observed, { volume }, host): Plan<Observed> {
    const planned = plannedMove(host, volume);
    if (planned === undefined) return unchanged('no such move is planned');
    const identity = identifyCluster(observed.identities);
    const { move: open } = identity.shared.operation;
    if (open !== undefined) return refuseWith(moveUnfinished(open));
    const begun = recordOf(planned, observed);
    if ('reason' in begun) return refuseWith(moveStopped(begun));
    const { move, source } = begun;
    const { from, to, volumes } = planned;
    const { peer } = k3sNode(host);
    const { drain, drainTimeoutS } = peer(from.host).settings;
    const record = moveRecorder(identity, host.name);
    const server = host.name;
    const endOf = ({ host }: PlannedMove['to'], path: string): StreamEnd => ({
      host,
      path,
      dataFolder: peer(host).settings.k3sServerLocation,
    });
    const waiting = { server, volumes, on: from, timeoutS: drainTimeoutS };
    const actions: readonly Action[] = [
      ...record(move),
      ...(ownsCordon(source)
        ? [
            {
              kind: 'request',
              what: `cordon ${from.node}`,
              writes: [cordon(from.node)],
              isPreparation: true,
            } as const,
          ]
        : []),
      ...releaseVolumes(waiting, source.ready, drain === 'never' ? 'delete' : 'evict'),
      ...volumes.flatMap((one) =>
        copyActions(claimText(one), endOf(from, one.path), endOf(to, newCopyPath(one)), {
          isGnu: planned.withPlainTar.length === 0,
          sizeBytes: one.usedBytes,
        }),
      ),
      ...record({ ...move, phase: 'copied' }),
      bindingWait(unbindUnused, manifestsFor(move, 'from'), { server, about: from.host }),
      renameAction('set the old copy aside', from.host, volumes, ownPath, oldCopyPath),
      renameAction('put the new copy in place', to.host, volumes, newCopyPath, ownPath),
      bindingWait(bind, manifestsFor(move, 'to'), { server, about: to.host }),
    ];
    return change(`${from.host} leaves the cluster`, actions as readonly [Action, ...Action[]], {
      does: [`copy ${moveText(planned)}`],
      dangers: dangersOf(planned),
      warning: planned.withPlainTar.length === 0 ? undefined : copyIsPlain(planned),
      imperative: true,
      after: {},
    });
  },
});

function recordOf(
  { from, to, volumes: planned }: PlannedMove,
  { nodes, volumes: current, pods }: Observed,
): { readonly move: MoveRecord; readonly source: K3sNode } | { readonly reason: string } {
  if ('unavailable' in pods || 'unavailable' in nodes || current === undefined)
    return { reason: 'the API has not listed the volumes and their pods' };
  const [source, target] = [nodeNamed(nodes, from.node), nodeNamed(nodes, to.node)];
  if (source === undefined) return { reason: `the cluster has no node ${from.node} any more` };
  if (target?.ready !== true || target.unschedulable) return { reason: `${to.host} no longer accepts pods` };
  const volumes = planned.flatMap(({ name, claim, path }) => {
    const { manifest } =
      provisionedAmong(current).find((one) => one.name === name && one.path === path && one.isWanted) ?? {};
    if (manifest === undefined || !isOnNode(manifest, labelled(source))) return [];
    // Also for the old node, whose name the annotation may lack after a move by hand.
    const [before, after] = [source, target].map((node) => forNode(manifest, labelled(node)));
    return before && after
      ? { name, claim, path, from: JSON.stringify(before), to: JSON.stringify(after) }
      : [];
  });
  if (volumes.length < planned.length)
    return { reason: 'a PersistentVolume was changed or deleted since the plan' };
  return { source, move: { format: 1, phase: 'copying', from, to, volumes, awaited: awaitedAmong(pods) } };
}

function dangersOf({ from, to, volumes, workloads }: PlannedMove): readonly KnownDanger[] {
  const effect =
    workloads.length === 0
      ? 'no pod uses it now'
      : `${listed(workloads)} ${workloads.length === 1 ? 'is' : 'are'} interrupted during the copy`;
  return volumes.map((volume) => ({
    kind: 'interrupts',
    subject: dangerSubject('volume-move', volume.name, to.host),
    what: `move ${sizedClaimText(volume)} from ${from.host} to ${to.host}: ${effect}`,
    cluster: true,
  }));
}
