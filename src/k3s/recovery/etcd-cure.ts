import type { DeclaredProblem } from '../../core/declare-error.ts';
import { listed } from '../../core/words.ts';
import { admission, conditionsOf } from '../history/operation-table.ts';
import { withChosenSide } from '../planner/cluster-identity.ts';
import { etcdFull } from '../planner/error-codes.ts';
import { noIntactData } from '../restore/error-codes.ts';
import type { Observation } from '../restore/observation.ts';
import type { DataPlan, GoneMachine } from '../restore/rules/recovery-decision.ts';
import { twoClusters } from '../rules/error-codes.ts';
import { memberFaults, type RecoverRequest } from '../rules/recovery-advice.ts';
import {
  fullEtcdNeedsReset,
  goneMembersVote,
  noQuorumYet,
  rejoinNeeded,
  removalNeeded,
  resetNeeded,
  sourceUnknown,
  sourceUnusable,
  startNeeded,
  upNeeded,
} from './error-codes.ts';
import { byRevision, type MemberView, memberView, type Server } from './member-view.ts';

export type Cure = {
  /** Servers are starting or have just lost their peers, so the answer may be another one in some seconds. */
  readonly awaits?: string | undefined;
} & (
  | { readonly next: 'nothing' }
  /** The problem names the command that helps. */
  | { readonly next: 'refuse'; readonly problem: DeclaredProblem }
  /** The problem is for `fleet status`. The user must declare the machines in `plan.gone` lost. */
  | { readonly next: 'recover'; readonly plan: DataPlan; readonly problem: DeclaredProblem }
);

interface Situation extends MemberView {
  readonly observed: Observation;
  readonly from: string | undefined;
  readonly gone: GoneMachine[];
}

/** The least that brings a cluster back, if its unreachable servers stay away. A pure function. */
export function findCure(observed: Observation, { from, gone: declared = [] }: RecoverRequest = {}): Cure {
  const identity = from === undefined ? observed.identity : withChosenSide(observed.identity, from);
  const undecided = conditionsOf(identity).find(
    ({ name }) => name === 'diverged' || (name === 'pending reset' && from === undefined),
  );
  const refusal = admission('recover', identity).refusal ?? undecided?.problem;
  if (refusal !== undefined) return refuse(refusal);
  const view = memberView(observed, identity);
  const at: Situation = { ...view, observed, from, gone: goneMachines(view, observed, declared) };
  if (from !== undefined && !view.servers.some(({ host }) => host === from))
    return unusable(at, from, 'it is no reachable server with k3s');
  if (identity.shared.datastore !== 'etcd' && view.open === undefined) return withoutEtcd(at);
  const cure = resumedReset(at) ?? afterResetByHand(at) ?? byQuorum(at);
  const starting = view.intact.filter(
    ({ isReady, isStopped, fault }) => !isReady && !isStopped && fault === undefined,
  );
  const mayFail = view.working !== undefined && starting.length > 0 && fullMember(at) === undefined;
  return mayFail ? { ...cure, awaits: `k3s to start or fail on ${listed(hostsOf(starting))}` } : cure;
}

/** With a quorum, a server outside of the inventory counts only if it is down. */
function goneMachines(
  { silent, unlisted, working, open }: MemberView,
  observed: Observation,
  declared: readonly string[],
): GoneMachine[] {
  const isDown = ({ node }: GoneMachine): boolean =>
    working === undefined || observed.nodes?.some(({ name, ready }) => name === node && ready) !== true;
  const reachable = hostsOf([...observed.servers, ...observed.agents]);
  const all = [
    ...silent.filter(({ host, isServer }) => isServer || declared.includes(host)),
    ...unlisted.filter((machine) => declared.includes(machine.host) || isDown(machine)),
    // After a reset, only the record still knows their Node names.
    ...(open?.recovery?.gone.filter(({ host }) => !reachable.includes(host)) ?? []),
  ];
  return [...new Map(all.map(({ host, node, addresses }) => [host, { host, node, addresses }])).values()];
}

function withoutEtcd(at: Situation): Cure {
  const lost = conditionsOf(at.observed.identity).find(({ name }) => name === 'lost');
  if (lost !== undefined) return refuse(lost.problem);
  const stale = hostsOf(at.servers.filter(({ fault }) => fault === 'stale'));
  if (stale.length > 0)
    return refuse(
      twoClusters({ largest: hostsOf(at.servers).filter((host) => !stale.includes(host)), others: [stale] }),
    );
  const leaving = at.gone.filter((machine) => isInCluster(at, machine));
  if (leaving.length > 0) return refuse(removalNeeded({ hosts: hostsOf(leaving) }));
  const isAway =
    at.gone.length > 0 && at.servers.every(({ database, setting }) => (database ?? setting) === undefined);
  return isAway ? withoutIntactData(at) : otherCommand(at);
}

/**
 * A recovery that has not started k3s continues, unless a server that it had left out is back. One that has started, and then lost all
 * its data, begins again with a database that it had moved aside.
 */
function resumedReset(at: Situation): Cure | undefined {
  const { open, servers, from, working } = at;
  if (open?.recovery === undefined) return undefined;
  const { intact, gone } = open.recovery;
  const hasStarted = open.phase === 'started';
  const sources = intact.flatMap((host) =>
    servers.filter((one) => one.host === host && (one.isEmptied || (one.database === 'etcd' && !hasStarted))),
  );
  if (hasStarted ? at.intact.length > 0 : working !== undefined && from !== open.on) return undefined;
  const returned = at.servers.filter(
    ({ host, database }) => database === 'etcd' && hostsOf(gone).includes(host) && !hasStarted,
  );
  if (returned.length > 0 && working !== undefined) return undefined;
  if (returned.length > 0 && from === undefined)
    return {
      ...askForSource(at, [...sources, ...returned]),
      awaits: `${listed(hostsOf(returned))} to find a quorum`,
    };
  const source = [...sources, ...returned].find(({ host }) => host === (from ?? host));
  if (source === undefined) return undefined;
  const reason =
    source.host === open.on && !hasStarted
      ? 'it is the source of the interrupted recovery'
      : 'it has a copy from before the interrupted recovery';
  return reset(at, source, reason, [...sources, ...returned], open.stamp);
}

function afterResetByHand(at: Situation): Cure | undefined {
  const { apart, intact, from, working } = at;
  if (apart.length === 0) return undefined;
  const candidates = [
    ...new Set([...apart, ...intact, ...at.servers.filter(({ fault, database }) => !fault && database)]),
  ];
  if (from === undefined) return askForSource(at, candidates, apart);
  const source = candidates.find(({ host }) => host === from);
  if (source === undefined || (working !== undefined && !apart.includes(source))) return undefined;
  return reset(at, source, 'you have chosen it', candidates);
}

function byQuorum(at: Situation): Cure {
  const { servers, intact, working, quorum, gone, unlisted, from, open } = at;
  const inPlace = intact.filter(({ fault }) => fault === undefined);
  const others = unlisted.filter(({ host }) => !hostsOf(gone).includes(host));
  if (
    working !== undefined &&
    servers.filter(({ database }) => database).length + others.length < quorum &&
    gone.length > 0
  )
    return { ...refuse(goneMembersVote({ gone: hostsOf(gone) })), awaits: 'etcd to lose its quorum' };
  const [source] = [working ?? [], inPlace.filter(({ host }) => host === open?.on), inPlace].flat();
  const votes = working === undefined ? inPlace.length : intact.length + others.length;
  if (source === undefined || votes < quorum) return withoutQuorum(at);
  const isNeeded =
    open !== undefined || gone.some((machine) => isInCluster(at, machine)) || servers.some(needsJoin);
  const full = fullMember(at);
  const isRotating = at.observed.identity.shared.operation.rotation !== undefined;
  // Nobody can join a full etcd, and nobody writes to it meanwhile. A rotation keeps `up` from raising the quota.
  if (full !== undefined) return isNeeded || isRotating ? withoutQuorum(at) : refuse(etcdFull(full));
  if (working === undefined && open === undefined && !inPlace.some(({ isStopped }) => isStopped)) {
    const hasLeader = inPlace.some(({ health }) => health?.hasLeader);
    const problem =
      inPlace.length === 1
        ? upNeeded({ hosts: hostsOf(inPlace) })
        : noQuorumYet({ servers: hostsOf(inPlace) });
    // `up` refuses while a server needs to join, so the recovery must report why the others do not start.
    const cure =
      from !== undefined && !hasLeader ? withoutQuorum(at) : isNeeded ? rejoin(at, source) : refuse(problem);
    return { ...cure, awaits: 'an API server to become ready' };
  }
  if (!isNeeded) return otherCommand(at);
  const chosen = servers.find(({ host }) => host === from);
  return chosen?.fault === undefined
    ? rejoin(at, source)
    : unusable(at, chosen.host, `${memberFaults[chosen.fault]}, and the others have a quorum`);
}

/** `up` joins a server that has never been a member. */
function needsJoin({ fault, state }: Server): boolean {
  return fault !== undefined && state !== 'empty';
}

function isInCluster({ members, observed }: Situation, { node, addresses }: GoneMachine): boolean {
  const staying = [...observed.servers, ...observed.agents].map((one) => one.node);
  return (
    members.some((member) => member.node === node) ||
    (observed.nodes ?? []).some(
      (one) =>
        !staying.includes(one.name) &&
        (one.name === node || one.addresses.some((address) => addresses.includes(address))),
    )
  );
}

function fullMember({ intact }: Situation): Server['health'] {
  return intact.find(({ health }) => health?.fault === 'full')?.health;
}

function withoutQuorum(at: Situation): Cure {
  const { intact, servers, from } = at;
  const ranked = intact.toSorted(byRevision);
  const [newest] = ranked;
  const chosen = servers.find(({ host }) => host === from);
  if (chosen !== undefined)
    return (newest === undefined ? hasOlderData(chosen) : intact.includes(chosen))
      ? reset(at, chosen, 'you have chosen it', ranked)
      : unusable(at, chosen.host, memberFaults[chosen.fault ?? 'removed']);
  if (newest === undefined) return withoutIntactData(at);
  if (ranked.length === 1)
    return reset(at, newest, 'it is the only server with intact data of the newest generation', ranked);
  const unknown = ranked.filter(({ health }) => health?.revision === undefined);
  if (unknown.length > 0) {
    const awaits = unknown.some(({ isStopped }) => isStopped)
      ? undefined
      : `etcd on ${listed(hostsOf(unknown))} to report its revision`;
    return { ...askForSource(at, ranked), awaits };
  }
  const revisions = ranked.map(({ host, health }) => `${host}: ${health?.revision}`).join(', ');
  // Members that have moved still reach one that has not.
  const mayWork =
    intact.length >= at.quorum && intact.some(({ fault }) => fault === undefined) && !fullMember(at);
  return {
    ...reset(at, newest, `no server has a higher revision (${revisions})`, ranked),
    awaits: mayWork ? 'an API server to become ready' : undefined,
  };
}

function hasOlderData({ database, fault }: Server): boolean {
  return database === 'etcd' && (fault === 'stale' || fault === 'behind');
}

function withoutIntactData(at: Situation): Cure {
  const older = at.servers.filter(hasOlderData).sort(byRevision)[0]?.host;
  return refuse(noIntactData({ ...faultsOf(at), older }));
}

function otherCommand({ observed: { servers, agents, identity } }: Situation): Cure {
  const nodes = [...servers, ...agents];
  const stopped = nodes.filter(({ isStopped }) => isStopped);
  if (stopped.length > 0 && identity.isKnown && nodes.every(({ isInstalled }) => isInstalled))
    return refuse(startNeeded({ hosts: hostsOf(stopped) }));
  const unfinished = conditionsOf(identity).find(({ operation }) => operation);
  if (unfinished !== undefined) return refuse(unfinished.problem);
  const unready = nodes.filter(({ isNodeReady }) => !isNodeReady);
  return unready.length === 0 ? { next: 'nothing' } : refuse(upNeeded({ hosts: hostsOf(unready) }));
}

/**
 * @param candidates newest first
 * @param stamp that of the moved database with which the source continues
 */
function reset(
  at: Situation,
  source: Server,
  reason: string,
  candidates: readonly Server[],
  stamp?: string,
): Cure {
  const others = at.servers.filter(({ host }) => host !== source.host);
  const isOlder = ({ health, state }: Server): boolean =>
    at.apart.length === 0 &&
    state === source.state &&
    (health?.revision ?? Number.POSITIVE_INFINITY) <= (source.health?.revision ?? 0);
  const silentAgents = hostsOf(at.silent.filter(({ isServer }) => !isServer));
  const plan: DataPlan = {
    ...sharedPlan(at, others, others),
    source: source.host,
    reason,
    resets: true,
    stamp: stamp ?? (at.open?.phase === 'started' ? undefined : at.open?.stamp),
    voters: [source.host],
    leaving: [],
    mayBeNewer: hostsOf([
      ...at.gone,
      ...(stamp !== undefined && at.open?.phase === 'started' ? [source] : []),
      ...others.filter((one) => !isOlder(one) && one.fault !== 'behind' && !one.setting),
    ]).filter((host) => !silentAgents.includes(host)),
    intact: [...new Set(hostsOf([source, ...candidates]))],
    restartsAgents: true,
  };
  const full = fullMember(at);
  const problem = full && at.gone.length === 0 ? fullEtcdNeedsReset(full) : resetNeeded(faultsOf(at));
  return { next: 'recover', plan, problem };
}

function rejoin(at: Situation, source: Server): Cure {
  const { servers, open, observed, gone, members, intact } = at;
  const { rotation } = observed.identity.shared.operation;
  const isResumed = open?.phase === 'started';
  // Its old member is removed, and it may become a voter at any moment.
  const isOnItsWay = (one: Server): boolean =>
    isResumed && one.isEmptied && (one.fault ?? 'missing') === 'missing';
  const replaced = servers.filter(
    (one) => (one.fault !== undefined || (one.isEmptied && !isResumed)) && !isOnItsWay(one),
  );
  const joining = servers.filter(
    (one) => replaced.includes(one) || (isOnItsWay(one) && !one.isReady && one !== source),
  );
  const voting = replaced.filter(({ fault, health }) => fault === 'moved' && health?.hasLeader);
  const down = [
    ...observed.servers.filter(({ isInstalled }) => !isInstalled),
    ...replaced.filter((one) => !voting.includes(one)),
  ];
  const stale = replaced.filter(({ host, fault }) => fault === 'stale' || hostsOf(at.apart).includes(host));
  const plan: DataPlan = {
    ...sharedPlan(at, replaced, joining),
    source: source.host,
    reason: 'it belongs to the quorum of etcd',
    resets: false,
    stamp: open?.stamp,
    voters: hostsOf(servers.filter((one) => one.fault === undefined && !replaced.includes(one))),
    leaving: [
      ...gone.flatMap(({ node, addresses }) => [node, ...addresses]),
      ...[...down, ...voting].flatMap(({ host, node, etcd }) => [
        members.find(({ name }) => name === servers.find((one) => one.host === host)?.member)?.node ?? node,
        ...etcd.addresses,
      ]),
    ],
    mayBeNewer: hostsOf(replaced.filter((one) => stale.includes(one) || one.fault === 'removed')),
    intact: open?.recovery?.intact ?? hostsOf(intact),
    restartsAgents: stale.length > 0 || rotation !== undefined || open?.recovery?.restartsAgents === true,
  };
  return { next: 'recover', plan, problem: rejoinNeeded(faultsOf(at)) };
}

function sharedPlan(
  { observed, servers, members, gone, unlisted, open }: Situation,
  replaced: readonly Server[],
  joining: readonly Server[],
): Pick<DataPlan, 'replaced' | 'joining' | 'outdated' | 'moved' | 'gone' | 'formerAddresses'> {
  const ofOthers = [...gone, ...unlisted].flatMap(({ addresses }) => addresses);
  const isFormer = (address: string): boolean =>
    !ofOthers.includes(address) &&
    observed.servers.every(({ etcd }) => etcd.addresses.length > 0 && !etcd.addresses.includes(address));
  const isOutdated = ({ host, fault, isEmptied }: Server): boolean =>
    isEmptied
      ? open?.recovery?.intact.includes(host) !== true
      : fault === 'stale' || fault === 'behind' || fault === 'removed';
  return {
    replaced: replaced.map(({ host, fault, member = '' }) => ({
      host,
      member,
      reason: fault === undefined ? 'etcd is reset' : memberFaults[fault],
    })),
    joining: hostsOf(joining),
    outdated: hostsOf(joining.filter(isOutdated)),
    moved: hostsOf(servers.filter(({ fault }) => fault === 'moved')),
    gone,
    formerAddresses: [
      ...new Set([
        ...(open?.recovery?.formerAddresses ?? []),
        ...members.map(({ address }) => address).filter(isFormer),
        ...servers.flatMap(({ etcd }) => etcd.movedFrom ?? []),
      ]),
    ],
  };
}

function faultsOf({ gone, servers, observed }: Situation): Parameters<typeof resetNeeded>[0] {
  return {
    gone: hostsOf(gone),
    faults: [
      ...servers.flatMap(({ host, fault }) =>
        fault === undefined ? [] : { host, reason: memberFaults[fault] },
      ),
      ...observed.servers.flatMap(({ host, isInstalled }) =>
        isInstalled ? [] : { host, reason: 'k3s is not installed' },
      ),
    ],
  };
}

function askForSource({ gone }: Situation, servers: readonly Server[], apart: readonly Server[] = []): Cure {
  const candidates = servers.map(({ host, health }) => ({ host, revision: health?.revision }));
  return refuse(sourceUnknown({ gone: hostsOf(gone), candidates, apart: hostsOf(apart) }));
}

function unusable({ gone }: Situation, host: string, reason: string): Cure {
  return refuse(sourceUnusable({ host, reason, gone: hostsOf(gone) }));
}

function refuse(problem: DeclaredProblem): Cure {
  return { next: 'refuse', problem };
}

function hostsOf(all: readonly { readonly host: string }[]): string[] {
  return all.map(({ host }) => host);
}
