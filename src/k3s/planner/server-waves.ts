import { listed } from '../../core/words.ts';
import { compareVersions } from '../rules/version.ts';
import type { ClusterWave, RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasJoined,
  hostsOf,
  inTurn,
  isStopped,
  isToMigrate,
  isWell,
  type NodeView,
} from './cluster-view.ts';
import { Course } from './course.ts';
import { membershipIn } from './identity.ts';
import { whyNotStart } from './lost-quorum.ts';
import { restartInterruptsApi, whyNotRestart } from './may-server-stop.ts';
import { isRefused, refused } from './refusal.ts';
import { promote, stepDown } from './role-changes.ts';
import { outOfLimit, quorumAtRisk, whyNotJoin } from './server-refusals.ts';

/** The waves of the servers, and the predicted cluster state after them. */
export interface ServerWaves {
  readonly waves: readonly ClusterWave[];
  /** Servers whose API will answer. A node needs one to join. */
  readonly apis: readonly string[];
  /** Later waves can only be planned once an API answers. */
  readonly isAllThatIsKnown: boolean;
}

/**
 * Plans the waves of the servers: stopped ones start, missing ones join, then others restart one at a time while the rest keep
 * the quorum.
 */
export function serverWaves(view: ClusterView): ServerWaves | RefusedCluster {
  const course = new Course(view);
  const first = begin(view, course);
  if (first !== undefined) return first;
  const begun = course.waves.length;
  const refusal =
    stepDown(view, course, 'early') ??
    touch(view, course, (one) => isOnItsWayIn(view, one)) ??
    join(view, course) ??
    touch(view, course, () => true) ??
    promote(view, course) ??
    stepDown(view, course, 'late');
  const outcome = { waves: course.waves, apis: [...course.apis], isAllThatIsKnown: false };
  if (refusal === undefined) return outcome;
  // Starting the servers may remove the reason for the refusal.
  const isStart = view.nodes === undefined && course.waves[0]?.kind === 'start';
  return isStart ? { ...outcome, waves: course.waves.slice(0, begun), isAllThatIsKnown: true } : refusal;
}

/** Bootstraps the cluster, or starts stopped servers. All other waves need a working API. */
function begin(view: ClusterView, course: Course): RefusedCluster | undefined {
  const holders = view.servers.filter(({ seen }) => (seen?.data ?? 'none') !== 'none');
  if (holders.length === 0) return bootstrap(view, course);
  const migrating = view.servers.find((server) => isToMigrate(view, server));
  if (migrating !== undefined) return migrate(view, course, migrating);
  if (view.nodes === undefined) {
    const starters = whyNotStart(view, course.members);
    if (isRefused(starters)) return starters;
    course.up(
      'start',
      starters,
      `no API answers: ${starters.length === 1 ? `${starters[0]?.host} is` : `${listed(hostsOf(starters))} are`} started${starters.length === 1 ? '' : ' together'} and awaited`,
      'none: the API is already down',
      view.servers.filter((one) => starters.includes(one) || (hasJoined(view, one) && !isStopped(one))),
    );
    for (const one of view.agents) {
      if (one.seen?.data === 'etcd' && !isStopped(one)) course.votesAgain(one);
    }
    return undefined;
  }
  const idle = view.servers.filter((one) => one.workable && hasJoined(view, one) && !isWell(view, one));
  const starters = idle.filter((one) => isStopped(one) || one.seen?.pending !== 'restart');
  if (starters.length === 0) return undefined;
  const stopped = starters.filter(isStopped);
  course.up(
    'start',
    starters,
    stopped.length === 0
      ? `${listed(hostsOf(starters))} ${starters.length === 1 ? 'is' : 'are'} not healthy yet: fleet waits before it changes another server`
      : `k3s is stopped on ${listed(hostsOf(stopped))}`,
    'none: the other servers serve meanwhile',
  );
  return undefined;
}

function bootstrap(view: ClusterView, course: Course): RefusedCluster | undefined {
  const isShared = view.desired.datastore === 'external';
  const first = isShared
    ? (view.servers.find(({ workable }) => workable) ?? view.servers[0])
    : view.servers.find((server) => {
        const { kind } = membershipIn(view, server);
        return kind === 'init' || kind === 'single';
      });
  if (first === undefined) return undefined;
  if (!first.workable) {
    return outOfLimit(
      `no cluster exists yet, and ${first.host}, which would bootstrap it, is excluded from this run`,
      first,
    );
  }
  if (view.desired.datastore === 'etcd' && !first.desired.holdsEtcd) {
    return refused(
      'NO_ETCD_SERVER',
      `${first.host} would bootstrap the cluster, but has disable-etcd`,
      'List a server without disable-etcd first.',
      first.host,
    );
  }
  course.up(
    'bootstrap',
    [first],
    isShared
      ? `no server has started yet; ${first.host} sets the database up alone`
      : 'no server has a cluster yet',
    'none: nothing runs yet',
  );
  return undefined;
}

function migrate(view: ClusterView, course: Course, server: NodeView): RefusedCluster | undefined {
  if (!server.workable) {
    const grows = view.servers.some((one) => one.workable && one !== server);
    return grows
      ? outOfLimit(
          `${server.host} keeps the cluster in SQLite, which must become etcd before another server joins`,
          server,
        )
      : undefined;
  }
  course.up(
    'migrate',
    [server],
    `its SQLite data becomes etcd's first member`,
    `${apiAway} while ${server.host} restarts`,
  );
  return undefined;
}

/** One server at a time, because etcd accepts one learner at a time. With `joinsTogether`, k3s serializes the joins itself. */
function join(view: ClusterView, course: Course): RefusedCluster | undefined {
  const joiners = view.servers.filter(
    (one) =>
      one.workable &&
      !hasJoined(view, one) &&
      one.seen?.installedRole !== 'agent' &&
      !course.apis.has(one.host),
  );
  // Wiped servers come first: joining removes their dead members, which makes the quorum safer.
  const isReplaced = (one: NodeView): boolean => course.members.get(one.desired.nodeName) === false;
  const ordered = inTurn(view, joiners, (one) => (isReplaced(one) ? 0 : 1));
  if (view.policy.joinsTogether === true && ordered.length > 1 && ordered.every(isNew))
    return joinTogether(view, course, ordered);
  for (const one of ordered) {
    const hindrance = whyNotJoin(view, course, one);
    if (hindrance !== undefined) return hindrance;
    course.up(
      'join',
      [one],
      one.seen?.hasLeft === true
        ? `the Node of ${one.host} was deleted, and with it its etcd member: it joins again`
        : isReplaced(one)
          ? `${one.host} was reinstalled: it joins again, and its old member is removed`
          : `${one.host} is new`,
      'none',
    );
  }
  return undefined;
}

function isNew({ seen, node }: NodeView): boolean {
  return seen?.installedRole === undefined && node === undefined;
}

function joinTogether(
  view: ClusterView,
  course: Course,
  servers: readonly NodeView[],
): RefusedCluster | undefined {
  const hindrance = servers.map((one) => whyNotJoin(view, course, one)).find((one) => one !== undefined);
  if (hindrance === undefined) course.up('join', servers, `${listed(hostsOf(servers))} are new`, 'none');
  return hindrance;
}

/** Restarts and upgrades: unhealthy servers first, then those that an interrupted run had started on. */
function touch(
  view: ClusterView,
  course: Course,
  isMeant: (one: NodeView) => boolean,
): RefusedCluster | undefined {
  const done = new Set(course.waves.flatMap(({ hosts }) => hosts));
  const pending = view.servers.filter(
    (one) =>
      one.workable &&
      one.seen?.pending === 'restart' &&
      hasJoined(view, one) &&
      !done.has(one.host) &&
      isMeant(one),
  );
  const ordered = inTurn(view, pending, (one) => (isWell(view, one) ? (isBegun(one) ? 1 : 2) : 0));
  for (const one of ordered) {
    const hindrance = whyNotRestart(course.members, one.desired.nodeName);
    if (hindrance !== undefined) return quorumAtRisk(one, hindrance);
    const { kind, because } = reasonOf(one);
    const isForgotten = view.nodes !== undefined && one.node === undefined && kind === 'restart';
    course.up(
      kind,
      [one],
      isForgotten ? 'its Node is gone from the cluster, and k3s registers only when it starts' : because,
      disruptionOf(course, one),
    );
  }
  return undefined;
}

/** The member may still be a learner. etcd accepts no other until it votes. */
function isOnItsWayIn(view: ClusterView, one: NodeView): boolean {
  return one.seen?.data === 'etcd' && one.node?.etcdVoter !== true && !isWell(view, one);
}

function isBegun({ node, seen, target }: NodeView): boolean {
  return node?.cordonedByFleet === true || (target !== undefined && seen?.lastVersion === target.text);
}

/** Why a node is restarted. */
export function reasonOf(one: NodeView): { kind: 'upgrade' | 'restart'; because: string } {
  const { version, target } = one;
  if (version !== undefined && target !== undefined && compareVersions(version, target) !== 0) {
    return { kind: 'upgrade', because: `${version.text} → ${target.text}` };
  }
  return {
    kind: 'restart',
    because: target === undefined ? 'the playbook may restart it' : 'its configuration changes',
  };
}

/** Prefix of the `disruption` of a wave during which no API server is available. */
export const apiAway = 'the API is away';

export function disruptionOf(course: Course, one: NodeView): string {
  const others = [...course.apis].filter((host) => host !== one.host);
  const members = course.members.has(one.desired.nodeName) ? course.members.size : 0;
  if (restartInterruptsApi(others.length, members))
    return `${apiAway} for some seconds${members === 2 ? ': a two-member etcd cluster needs both for its quorum' : ''}`;
  return `the API of ${one.host} is away for some seconds; ${listed(others)} ${others.length === 1 ? 'serves' : 'serve'}`;
}
