import { argumentsOf, choice, text } from '../../ansible/steps/arguments.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { reveal } from '../../core/secrets/secret.ts';
import type { Action } from '../../engine/action.ts';
import { askEach, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { type Change, change, type HostView, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { uncordonDuringMove } from '../drain/rules/cordon.ts';
import type { MoveRecord } from '../facts/cluster-record.ts';
import { k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { movedPodsNotReady, moveUnfinished } from '../history/error-codes.ts';
import {
  answeringServer,
  firstServerOf,
  type NodesByServer,
  type ServerAnswer,
} from '../node/cluster-nodes.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { bind, bindingWait, unbind } from './binding.ts';
import { claimPods, type Unavailable } from './claim-pods.ts';
import { type Directories, endOfMove, type MoveEnding } from './end-of-move.ts';
import { moveAbandoned, moveNeedsHost, moveUndone, newCopyLeft } from './error-codes.ts';
import { existingPaths } from './facts/directories.ts';
import { type PinnedVolume, pinnedVolumes } from './facts/pinned-volumes.ts';
import { forSameNode, type VolumeManifest } from './facts/volume-manifest.ts';
import { plannedMove } from './local-volumes.ts';
import { deleteCopies, manifestsFor, moveRecorder, ownPath, renameAction } from './move-actions.ts';
import { podsBackWait, releaseVolumes } from './pod-waits.ts';
import { claimsText, type MovedVolumes, moveText, newCopyPath, oldCopyPath } from './rules/move.ts';
import { contentSum } from './stream.ts';

const args = argumentsOf(['stage'], {
  stage: choice(
    ['await', 'withdraw', 'end', 'report'],
    '`await` the pods on the new copy; `withdraw` it if none has started; `end` the move; `report` a move that has not succeeded. They run in this order.',
  ),
  volume: text('For `report`: the first PersistentVolume of the move that this run has begun.'),
  reason: text('For `report`: why the move was withdrawn.'),
});

type ByHost<Value> = ReadonlyMap<string, Value | undefined>;

interface Observed {
  readonly identities: ObservedIdentities;
  readonly nodes: NodesByServer;
  /** The others are queried only for a move. */
  readonly paths?: ByHost<readonly string[]>;
  readonly sums?: ByHost<string>;
  readonly volumes?: ByHost<readonly PinnedVolume[]>;
  readonly pods?: ByHost<readonly Pod[] | Unavailable>;
}

/** An open move with all that its actions depend on. */
interface OpenMove extends ServerAnswer {
  /** With the PersistentVolumes as they are now. */
  readonly move: MoveRecord;
  readonly ending: MoveEnding;
  readonly paths: ByHost<readonly string[]>;
  readonly record: ReturnType<typeof moveRecorder>;
  readonly timeoutS: number;
}

/** Runs on any one host. Each stage decides anew, so the same tasks follow a copy, a failure and a killed run. */
export const k3sVolumeMoveStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volume_move',
  nodeEffect: 'live',
  summary:
    'The cluster record has no open move of volumes. The old copy is deleted if the pods run on the new one, and the new copy if no pod has started on it. Otherwise both stay.',
  does: ({ stage }) => hostless(stage === 'report' ? 'move local volumes' : 'end the move of volumes'),
  args,
  examples: ['- k3s_volume_move: {stage: end}\n  run_once: true\n'],
  look: (_args, host) => ({
    identities: { ...askIdentities(k3sNode(host)), isContext: true, isStable: true },
    nodes: { ...askEach(k3sNode(host).servers, k3sNodes), isContext: true, isStable: true },
  }),
  followUp({ identities, nodes }, { stage, volume }, host) {
    const open = identifyCluster(identities).shared.operation.move;
    const move = open ?? plannedMove(host, volume);
    if (move === undefined) return undefined;
    const { cluster, peer } = k3sNode(host);
    const { from, to, volumes } = move;
    const hosts = [from.host, to.host].filter((name) => cluster.nodes.some((node) => node.name === name));
    const servers = [answeringServer(nodes)?.server ?? []].flat();
    return {
      paths: askEach(hosts, existingPaths(pathsOf(move))),
      sums: askEach(stage === 'end' && open?.phase === 'copied' ? hosts : [], (name) =>
        contentSum(
          peer(name).settings.k3sServerLocation,
          volumes.map(name === from.host ? oldCopyPath : ownPath),
        ),
      ),
      volumes: askEach(servers, pinnedVolumes),
      pods: askEach(servers, claimPods(volumes)),
    } as Partial<Queries<Observed>>;
  },
  plan(observed, { stage, volume, reason }, host): Plan<Observed> {
    const { move } = identifyCluster(observed.identities).shared.operation;
    // The move may be that of the run with the lock.
    if (host.rescued?.code === 'LOCKED') return refuseWith(host.rescued as DeclaredProblem);
    if (move === undefined)
      return closedMove(plannedMove(host, volume), observed, host.rescued?.message ?? reason);
    const open = openMove(move, observed, host);
    if (open === undefined || open.ending.next === 'wait') {
      const problem =
        open?.ending.next === 'wait'
          ? moveNeedsHost({ move, host: open.ending.host })
          : moveNeedsHost({ move });
      // A restore has only this stage, and must not fail for a move.
      return stage === 'end' ? unchanged('the move cannot be decided') : refuseWith(problem);
    }
    const { ending } = open;
    if (stage === 'report')
      return refuseWith(
        ending.next === 'keep' ? movedPodsNotReady({ move, reason: ending.reason }) : moveUnfinished(move),
      );
    if (stage === 'end') return end(open);
    if (ending.next !== 'keep') return unchanged('no pod is awaited');
    if (stage === 'await') return awaitPods(open);
    return ending.mayWithdraw
      ? withdraw(open, ending.reason)
      : unchanged('a pod has started on the new copy');
  },
});

function pathsOf({ volumes }: MovedVolumes): readonly string[] {
  return volumes.flatMap((volume) => [volume.path, oldCopyPath(volume), newCopyPath(volume)]);
}

/** `undefined` if no API answers. */
function openMove(recorded: MoveRecord, observed: Observed, host: HostView): OpenMove | undefined {
  const answer = answeringServer(observed.nodes);
  const current = observed.volumes?.get(answer?.server ?? '');
  const pods = observed.pods?.get(answer?.server ?? '');
  if (answer === undefined || current === undefined || pods === undefined || 'unavailable' in pods)
    return undefined;
  const { paths = new Map(), sums } = observed;
  const volumes = recorded.volumes.map((volume) => {
    const manifest = current.find(({ name }) => name === volume.name)?.manifest;
    const updated = (earlier: string): string =>
      manifest === undefined
        ? earlier
        : JSON.stringify(forSameNode(manifest, JSON.parse(earlier) as VolumeManifest));
    return { ...volume, from: updated(volume.from), to: updated(volume.to) };
  });
  const move = { ...recorded, volumes };
  const directoriesOf = ({ host, node }: MoveRecord['to']): Directories =>
    paths.get(host) ?? (answer.nodes.some(({ name }) => name === node) ? 'unreachable' : 'lost');
  const sum = sums?.get(move.from.host);
  const ending = endOfMove(move, {
    from: directoriesOf(move.from),
    to: directoriesOf(move.to),
    pods,
    isUnbound: !current.some(({ name }) => volumes.some((volume) => volume.name === name)),
    isUnwritten: sum !== undefined && sum === sums?.get(move.to.host),
  });
  const record = moveRecorder(identifyCluster(observed.identities), host.name);
  return {
    ...answer,
    move,
    ending,
    paths,
    record,
    timeoutS: firstServerOf(k3sNode(host)).settings.workloadTimeoutS,
  };
}

function acting(
  because: string,
  does: string,
  actions: readonly Action[],
  more: Partial<Change<Observed>> = {},
): Plan<Observed> {
  const [first, ...rest] = actions;
  return first === undefined
    ? unchanged(because)
    : change(because, [first, ...rest], { does: [does], imperative: true, after: {}, ...more });
}

function bindTo({ move, server }: OpenMove, end: 'from' | 'to'): Action {
  return bindingWait(bind, manifestsFor(move, end), { server, about: move[end].host });
}

function backOn({ move, server, timeoutS }: OpenMove, end: 'from' | 'to'): Action {
  return podsBackWait({ server, volumes: move.volumes, on: move[end], timeoutS }, move.awaited);
}

function awaitPods(open: OpenMove): Plan<Observed> {
  const { move } = open;
  return acting('its pods are not ready yet', `wait for ${move.awaited.join(', ')} on ${move.to.host}`, [
    bindTo(open, 'to'),
    backOn(open, 'to'),
  ]);
}

/** A pod that is about to start cannot any more. Whether one has written after all, the next stage sees in the copy. */
function withdraw(open: OpenMove, reason: string): Plan<Observed> {
  const { move, server, timeoutS } = open;
  const { to, volumes } = move;
  const actions = [
    ...open.record(move),
    bindingWait(unbind, manifestsFor(move, 'to'), { server, about: to.host }),
    ...releaseVolumes(
      { server, volumes, on: to, timeoutS },
      nodeNamed(open, to.node)?.ready === true,
      'delete',
    ),
  ];
  return acting(reason, `withdraw the new copy on ${to.host}`, actions, { result: () => ({ reason }) });
}

function end(open: OpenMove): Plan<Observed> {
  const { move, ending, record, paths, server } = open;
  const { from, to, volumes } = move;
  const source = nodeNamed(open, from.node);
  const uncordon: readonly Action[] = source?.cordonedByFleet
    ? [
        {
          kind: 'request',
          what: `uncordon ${from.node}`,
          host: server,
          writes: [uncordonDuringMove(from.node, true)],
        },
      ]
    : [];
  switch (ending.next) {
    case 'finish':
      return acting('its pods are back', `delete the old copy of ${claimsText(volumes)} on ${from.host}`, [
        ...record({ ...move, phase: 'done' }),
        bindTo(open, 'to'),
        deleteCopies('delete the old copy', from.host, volumes.map(oldCopyPath)),
        ...record(undefined),
      ]);
    case 'undo': {
      const onTarget = paths.get(to.host);
      const placed = volumes.filter(({ path }) => onTarget?.includes(path));
      const warning = onTarget === undefined ? newCopyLeft(move) : undefined;
      // The record is written last: the new copy may have filled the disk of a server.
      const actions = [
        ...(placed.length === 0
          ? []
          : [renameAction('take the new copy away', to.host, placed, ownPath, newCopyPath)]),
        ...(volumes.some((one) => paths.get(from.host)?.includes(oldCopyPath(one)))
          ? [renameAction('put the old copy back', from.host, volumes, oldCopyPath, ownPath)]
          : []),
        ...(onTarget === undefined
          ? []
          : [deleteCopies('delete the new copy', to.host, volumes.map(newCopyPath))]),
        bindTo(open, 'from'),
        ...uncordon,
        ...record(undefined),
        backOn(open, 'from'),
      ];
      return acting('no pod has started on the new copy', `undo the move of ${moveText(move)}`, actions, {
        warning,
      });
    }
    case 'abandon': {
      const copies = [...paths].flatMap(([host, found = []]) => found.map((path) => `${path} on ${host}`));
      const warning = moveAbandoned({ move, boundTo: ending.boundTo, copies });
      const actions = [...record(move), bindTo(open, ending.boundTo), ...uncordon, ...record(undefined)];
      return acting('a host or a copy is gone', `give up the move of ${moveText(move)}`, actions, {
        warning,
      });
    }
    default:
      return acting(
        'its pods are not ready',
        `keep both copies of ${claimsText(volumes)} until its pods are ready`,
        [...record({ ...move, phase: 'started' }), bindTo(open, 'to'), ...uncordon],
      );
  }
}

/** A move of this run has succeeded only if the new node has the directories, and the old one has nothing. */
function closedMove(
  move: MovedVolumes | undefined,
  { paths }: Observed,
  reason: string | undefined,
): Plan<Observed> {
  if (move === undefined) return unchanged('no move is open');
  const has = ({ host }: MovedVolumes['to']): boolean =>
    move.volumes.every(({ path }) => paths?.get(host)?.includes(path));
  if (has(move.to) && paths?.get(move.from.host)?.length === 0) return unchanged('the volumes have moved');
  return refuseWith(moveUndone({ move, reason: reveal(reason ?? ''), isBack: has(move.from) }));
}
