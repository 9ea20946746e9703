import { listed } from '../../core/words.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askEach } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import { change, type Plan, type Refuse, refuse, refuseWith } from '../../engine/step.ts';
import { diskPressureCheck } from '../disk/disk-pressure.ts';
import {
  askSpace,
  fileNeeds,
  type Needs,
  type ObservedSpace,
  startNeeds,
  whyNoSpace,
} from '../disk/space.ts';
import type { RestoreRecord } from '../facts/cluster-record.ts';
import { type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { answeringServer } from '../node/cluster-nodes.ts';
import { recordOf, writeRecords } from '../node/record-writes.ts';
import { stopAction } from '../node/stop-action.ts';
import { k3sNode } from '../node-view/node.ts';
import { type ClusterIdentity, identifyCluster, withChosenSide } from '../planner/cluster-identity.ts';
import { recordChanges, withOperation } from '../planner/desired-records.ts';
import { type Reached, tcpReachOf } from '../preflight/facts/reach.ts';
import { unitName } from '../rules/paths.ts';
import { memberFaults } from '../rules/recovery-advice.ts';
import { goneMachineAnswers, noIntactData, noRoomForCopy } from './error-codes.ts';
import { type CopyRoom, copyRoom } from './facts/copy-room.ts';
import type { BeforeBegin, Opening } from './opening.ts';
import { goneNodesDeleted } from './restore-end.ts';
import { continuedFrom, placeOf, type RecoveryDecision } from './rules/recovery-decision.ts';

interface Observed extends BeforeBegin, ObservedSpace {
  readonly room: CopyRoom | undefined;
  readonly apis: ReadonlyMap<string, K3sNodes | undefined>;
  readonly reached: ReadonlyMap<string, Reached | undefined>;
}

/**
 * No node reaches a lost machine, and the source has its database and room for a copy. These checks are part of the run, because a lost
 * server may return while the user reads the plan.
 */
export function recoveryOpening(decision: RecoveryDecision): Opening<Observed> {
  const { stamp, silent, nodes, resets } = decision;
  return {
    look: (node) => ({
      room: ask(copyRoom(node.settings.k3sServerLocation, resets ? stamp : '')),
      space: askSpace(node),
      apis: askEach(resets ? node.servers : [], k3sNodes),
      reached: askEach(silent.length === 0 ? [] : nodes, tcpReachOf(silent)),
    }),
    plan: (observed, host) => plan(observed, decision, host),
  };
}

function plan(observed: Observed, decision: RecoveryDecision, host: HostView): Plan<Observed> {
  const node = k3sNode(host);
  const identity = withChosenSide(identifyCluster(observed.identities), host.name);
  const open = identity.shared.operation.restore;
  const { stamp, resets, gone, formerAddresses, intact, restartsAgents } = decision;
  const isReset = open?.phase === 'restored' && open.stamp === stamp && open.on === host.name;
  const refusal =
    whyNotGone(decision, observed) ??
    whyOutdated(decision, identity, observed) ??
    (resets && !isReset ? whyNoCopy(decision, observed, node.settings.k3sServerLocation) : undefined);
  if (refusal !== undefined) return refusal;
  const restore: RestoreRecord = {
    phase: resets ? (isReset ? 'restored' : 'begun') : 'started',
    stamp,
    snapshot: '',
    on: host.name,
    generation: resets ? (isReset ? open.generation : observed.generation) : identity.shared.generation,
    recovery: { gone, formerAddresses, intact, restartsAgents },
  };
  const begun = withOperation(identity, { restore });
  // Without a guard, a stale server that boots after its data was moved would create a cluster.
  const unguarded = begun.servers.filter(({ state, record }) => state === 'stale' && record === undefined);
  const changes = new Map([
    // Also when it is resumed, so that the plan names the dangers of the later steps.
    [host.name, recordOf(begun, host.name)] as const,
    ...recordChanges(begun),
    ...unguarded.map(({ host }) => [host, recordOf(begun, host)] as const),
  ]);
  const { actions, identities } = writeRecords(begun, host.name, changes);
  // The records end the hold of an abandoned reset, whose member would tell the others that they were removed.
  const stops = identity.servers
    .filter(({ host, record }) => !resets && record?.server.isHeld && decision.joining.includes(host))
    .map(({ host }) => ({ ...stopAction(unitName('server')), danger: 'none' as const, host }));
  const [first, ...rest] = [...stops, ...actions];
  if (first === undefined) return refuse('k3s is not installed', 'Install it: fleet up.');
  return change(`${host.name} is the source: ${decision.reason}`, [first, ...rest], {
    does: [
      decision.joining.length === 0
        ? 'begin the recovery'
        : `begin the recovery (k3s' datastore on ${listed(decision.joining)} is kept aside)`,
    ],
    dangers: [
      ...(resets ? [continuedFrom(decision)] : replacedData(decision)),
      ...goneNodesDeleted(gone.map((one) => one.host)),
    ],
    imperative: true,
    impact: resets ? [diskPressureCheck(node, observed.space, savedEtcd)] : [],
    after: { identities },
  });
}

function replacedData({
  replaced,
  source,
  reason: why,
  mayBeNewer,
}: RecoveryDecision): readonly KnownDanger[] {
  return replaced.map(({ host, reason }) => ({
    kind: 'removes',
    subject: dangerSubject('member-rejoin', host),
    what: `give ${host} the data of ${source} (${why}), because ${reason}: ${mayBeNewer.includes(host) ? 'writes that only it has accepted are lost' : 'no write is lost'}`,
    cluster: true,
  }));
}

function whyNotGone({ silent }: RecoveryDecision, { reached }: Observed): Refuse | undefined {
  for (const [witness, result] of reached)
    for (const one of silent) {
      const end = result?.ways?.get(`tcp ${one.address} ${one.port}`);
      if (end === 'open' || (end === 'refused' && one.isListed))
        return refuseWith(goneMachineAnswers({ ...one, witness, place: placeOf(one) }));
    }
  return undefined;
}

function whyOutdated(
  decision: RecoveryDecision,
  identity: ClusterIdentity,
  { apis }: Observed,
): Refuse | undefined {
  const hasChanged = (host: string): boolean => {
    const now = identity.servers.find((one) => one.host === host);
    if (now === undefined) return true;
    if (decision.resets)
      return (
        now.state === 'current' &&
        answeringServer(apis, [host]) !== undefined &&
        !decision.answering.includes(host)
      );
    return decision.replaced.some((one) => one.host === host && one.member !== (now.member ?? one.member));
  };
  const changed =
    identity.shared.generation === decision.generation
      ? [...identity.observed.keys()].filter(hasChanged)
      : [decision.source];
  return changed.length === 0
    ? undefined
    : refuse(
        `the state of ${listed(changed)} has changed since the recovery was decided`,
        'Run the same command again, which decides anew.',
      );
}

const savedEtcd: Needs = (space) =>
  fileNeeds('database', 'a backup of db/etcd', space.bytesOf.etcdDirectory)(space);

function whyNoCopy(
  { source, gone, resets }: RecoveryDecision,
  { room, space }: Observed,
  dataFolder: string,
): Refuse | undefined {
  if (room === undefined)
    return refuseWith(
      noIntactData({
        gone: gone.map(({ host }) => host),
        faults: [{ host: source, reason: memberFaults.damaged }],
        older: undefined,
      }),
    );
  const freeBytes = space?.fileSystems.database?.freeBytes ?? room.neededBytes;
  return freeBytes < room.neededBytes
    ? refuseWith(noRoomForCopy({ ...room, freeBytes, directory: `${dataFolder}/server` }))
    : whyNoSpace(source, space, startNeeds('server'), ...(resets ? [savedEtcd] : []));
}
