import { listed } from '../../core/words.ts';
import { compareVersions } from '../rules/version.ts';
import type { ClusterWave, RefusedCluster, VersionChange, WaveImpact } from './cluster-plan.ts';
import {
  type ClusterView,
  hasExpired,
  hasJoined,
  hostsOf,
  inRolloutOrder,
  isHealthy,
  isStopped,
  type NodeView,
  needsMigration,
} from './cluster-view.ts';
import {
  etcdDisabledOnFirstServer,
  firstServerOutsideLimit,
  sqliteServerOutsideLimit,
} from './error-codes.ts';
import { renewEtcdMembers, whyNotRenew } from './expired-certificates.ts';
import { disarmAlarms, restartsFullEtcd } from './full-etcd.ts';
import { membershipIn } from './identity.ts';
import { serversToStart, whyNotEnough } from './lost-quorum.ts';
import { restartInterruptsApi, restartProblem } from './may-server-stop.ts';
import { isRefused, refused } from './refusal.ts';
import { demote, promote } from './role-changes.ts';
import { whyNotJoin } from './server-refusals.ts';
import { noDisruption, outageOf, WaveBuilder } from './wave-builder.ts';

/** The waves of the servers, and the predicted cluster state after them. */
export interface ServerWaves {
  readonly waves: readonly ClusterWave[];
  /** Servers whose API will answer. A node needs one to join. */
  readonly apis: readonly string[];
  /** Later waves can only be planned once an API answers. */
  readonly isPartial: boolean;
}

/**
 * Plans the waves of the servers: stopped ones start, missing ones join, then others restart one at a time while the rest keep
 * the quorum.
 */
export function serverWaves(view: ClusterView): ServerWaves | RefusedCluster {
  const builder = new WaveBuilder(view);
  const first = begin(view, builder);
  if (first !== undefined) return first;
  const begun = builder.waves.length;
  const refusal =
    demote(view, builder, 'early') ??
    restartPending(view, builder, (one) => mayBeLearner(view, one)) ??
    join(view, builder) ??
    restartPending(view, builder, () => true) ??
    promote(view, builder) ??
    demote(view, builder, 'late');
  const outcome = { waves: builder.waves, apis: [...builder.apis], isPartial: false };
  if (refusal === undefined) return outcome;
  // Starting the servers may remove the reason for the refusal.
  const isStart =
    view.nodes === undefined && (builder.waves[0]?.kind === 'start' || view.servers.some(hasExpired));
  return isStart ? { ...outcome, waves: builder.waves.slice(0, begun), isPartial: true } : refusal;
}

/** Bootstraps the cluster, starts stopped servers, or cures a full etcd or expired certificates. All other waves need a working API. */
function begin(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const withData = view.servers.filter(({ observed }) => (observed?.data ?? 'none') !== 'none');
  if (withData.length === 0) return bootstrap(view, builder);
  const migrating = view.servers.find((server) => needsMigration(view, server));
  if (migrating !== undefined) return migrate(view, builder, migrating);
  if (restartsFullEtcd(view)) return disarmAlarms(view, builder);
  if (view.servers.some(hasExpired)) return renew(view, builder);
  if (view.nodes === undefined) {
    const starters = serversToStart(view, builder.members);
    if (isRefused(starters)) return starters;
    builder.up(
      'start',
      starters,
      `no API answers: ${starters.length === 1 ? `${starters[0]?.host} is` : `${listed(hostsOf(starters))} are`} started${starters.length === 1 ? '' : ' together'} and awaited`,
      noDisruption('the API is already down'),
      view.servers.filter((one) => starters.includes(one) || (hasJoined(view, one) && !isStopped(one))),
    );
    for (const one of view.agents) {
      if (one.observed?.data === 'etcd' && !isStopped(one)) builder.votesAgain(one);
    }
    return undefined;
  }
  startIdle(view, builder);
  return undefined;
}

function renew(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const refusal =
    (view.nodes === undefined ? whyNotEnough(view) : undefined) ??
    whyNotRenew(view, builder.members) ??
    renewEtcdMembers(view, builder);
  if (refusal !== undefined) return refusal;
  startIdle(view, builder);
  return restartPending(view, builder, hasExpired);
}

/** Starts stopped servers, and waits for unhealthy ones that need no restart. */
function startIdle(view: ClusterView, builder: WaveBuilder): void {
  const idle = view.servers.filter(
    (one) => one.workable && !builder.has(one) && hasJoined(view, one) && !isHealthy(view, one),
  );
  const starters = idle.filter((one) => isStopped(one) || one.observed?.pending !== 'restart');
  if (starters.length === 0) return;
  const stopped = starters.filter(isStopped);
  builder.up(
    'start',
    starters,
    stopped.length === 0
      ? `${listed(hostsOf(starters))} ${starters.length === 1 ? 'is' : 'are'} not healthy yet: fleet waits before it changes another server`
      : `k3s is stopped on ${listed(hostsOf(stopped))}`,
    noDisruption('the other servers serve meanwhile'),
  );
}

function bootstrap(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const isShared = view.desired.datastore === 'external';
  const first = isShared
    ? (view.servers.find(({ workable }) => workable) ?? view.servers[0])
    : view.servers.find((server) => {
        const { kind } = membershipIn(view, server);
        return kind === 'init' || kind === 'single';
      });
  if (first === undefined) return undefined;
  if (!first.workable) {
    return refused(firstServerOutsideLimit({ host: first.host }), first.host);
  }
  if (view.desired.datastore === 'etcd' && !first.desired.holdsEtcd) {
    return refused(etcdDisabledOnFirstServer({ host: first.host }), first.host);
  }
  builder.up(
    'bootstrap',
    [first],
    isShared
      ? `no server has started yet; ${first.host} sets the database up alone`
      : 'no server has a cluster yet',
    noDisruption('nothing runs yet'),
  );
  return undefined;
}

function migrate(view: ClusterView, builder: WaveBuilder, server: NodeView): RefusedCluster | undefined {
  if (!server.workable) {
    const grows = view.servers.some((one) => one.workable && one !== server);
    return grows ? refused(sqliteServerOutsideLimit({ host: server.host }), server.host) : undefined;
  }
  builder.up('migrate', [server], `its SQLite data becomes etcd's first member`, {
    disruption: `the API is away while ${server.host} restarts`,
    isApiDown: true,
  });
  return undefined;
}

/** One server at a time, because etcd accepts one learner at a time. With `joinsTogether`, k3s serializes the joins itself. */
function join(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const joiners = view.servers.filter(
    (one) =>
      one.workable &&
      !hasJoined(view, one) &&
      one.observed?.installedRole !== 'agent' &&
      !builder.apis.has(one.host),
  );
  // Wiped servers come first: joining removes their dead members, which makes the quorum safer.
  const isReplaced = (one: NodeView): boolean => builder.members.get(one.desired.nodeName) === false;
  const ordered = inRolloutOrder(view, joiners, (one) => (isReplaced(one) ? 0 : 1));
  if (view.policy.joinsTogether === true && ordered.length > 1 && ordered.every(isNew))
    return joinTogether(view, builder, ordered);
  for (const one of ordered) {
    const refusal = whyNotJoin(view, builder, one);
    if (refusal !== undefined) return refusal;
    builder.up(
      'join',
      [one],
      one.observed?.hasLeft === true
        ? `the Node of ${one.host} was deleted, and with it its etcd member: it joins again`
        : isReplaced(one)
          ? `${one.host} was reinstalled: it joins again, and its old member is removed`
          : `${one.host} is new`,
      noDisruption(),
    );
  }
  return undefined;
}

function isNew({ observed, node }: NodeView): boolean {
  return observed?.installedRole === undefined && node === undefined;
}

function joinTogether(
  view: ClusterView,
  builder: WaveBuilder,
  servers: readonly NodeView[],
): RefusedCluster | undefined {
  const refusal = servers.map((one) => whyNotJoin(view, builder, one)).find((one) => one !== undefined);
  if (refusal === undefined)
    builder.up('join', servers, `${listed(hostsOf(servers))} are new`, noDisruption());
  return refusal;
}

/** Restarts and upgrades: unhealthy servers first, then those that an interrupted run had started on. */
function restartPending(
  view: ClusterView,
  builder: WaveBuilder,
  isSelected: (one: NodeView) => boolean,
): RefusedCluster | undefined {
  const pending = view.servers.filter(
    (one) =>
      one.workable &&
      one.observed?.pending === 'restart' &&
      hasJoined(view, one) &&
      !builder.has(one) &&
      isSelected(one),
  );
  const ordered = inRolloutOrder(view, pending, (one) =>
    isHealthy(view, one) ? (isInterrupted(one) ? 1 : 2) : 0,
  );
  for (const one of ordered) {
    const refusal = restartProblem(builder.members, one.desired.nodeName);
    if (refusal !== undefined) return refused(refusal, one.host);
    const { kind, because, versionChange } = reasonOf(one);
    const isNodeDeleted = view.nodes !== undefined && one.node === undefined && kind === 'restart';
    builder.up(
      kind,
      [one],
      isNodeDeleted ? 'its Node is gone from the cluster, and k3s registers only when it starts' : because,
      { ...restartImpact(builder, one), versionChanges: versionChange && [versionChange] },
    );
  }
  return undefined;
}

/** The member may still be a learner. etcd accepts no other until it votes. */
function mayBeLearner(view: ClusterView, one: NodeView): boolean {
  return one.observed?.data === 'etcd' && one.node?.etcdVoter !== true && !isHealthy(view, one);
}

function isInterrupted({ node, observed, target }: NodeView): boolean {
  return node?.cordonedByFleet === true || (target !== undefined && observed?.lastVersion === target.text);
}

/** Why a node is restarted. */
export function reasonOf(one: NodeView): {
  kind: 'upgrade' | 'restart';
  because: string;
  versionChange?: VersionChange;
} {
  const { version, target } = one;
  if (version !== undefined && target !== undefined && compareVersions(version, target) !== 0) {
    const [from, to] = [version.text, target.text];
    return { kind: 'upgrade', because: `${from} → ${to}`, versionChange: { from, to } };
  }
  const possible = target === undefined ? 'the playbook may restart it' : 'its configuration may change';
  return { kind: 'restart', because: one.observed?.restartReason ?? possible };
}

export function restartImpact(builder: WaveBuilder, one: NodeView): WaveImpact {
  if (one.observed?.effect === 'drain') return { disruption: 'k3s keeps running' };
  const outage = outageOf(one.observed?.effect);
  const others = [...builder.apis].filter((host) => host !== one.host);
  const members = builder.members.has(one.desired.nodeName) ? builder.members.size : 0;
  if (restartInterruptsApi(others.length, members))
    return {
      disruption: `the API is away ${outage}${members === 2 ? ': a two-member etcd cluster needs both for its quorum' : ''}`,
      isApiDown: true,
    };
  return {
    disruption: `the API of ${one.host} is away ${outage}; ${listed(others)} ${others.length === 1 ? 'serves' : 'serve'}`,
  };
}
