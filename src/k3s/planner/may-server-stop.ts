import type { DeclaredProblem } from '../../core/declare-error.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { quorumOf } from '../rules/quorum.ts';
import { lastReadyServerRemoved, lastServerRemoved, type QuorumRisk, quorumAtRisk } from './error-codes.ts';

/**
 * May this server stop? The planner checks this when it orders the servers, and each step checks again just before it stops one.
 *
 * Only etcd members are protected: a server on SQLite, on an external datastore or with `disable-etcd` has no vote to lose.
 */

/**
 * etcd's members by node name, and whether each is known to vote. A learner counts as a member that does not vote, because k3s reports
 * it like a member that is down.
 */
export type Members = ReadonlyMap<string, boolean>;

type MemberNode = Pick<K3sNode, 'name' | 'ready' | 'etcdVoter'>;

/** The members according to the Node objects. */
export function membersAmong(nodes: readonly MemberNode[]): Members {
  return new Map(
    nodes.flatMap(({ name, ready, etcdVoter }) =>
      etcdVoter === undefined ? [] : [[name, ready && etcdVoter]],
    ),
  );
}

/** How many more members may fail before etcd loses its quorum. Negative if it is lost. */
export function spareVotes(members: Members): number {
  return [...members.values()].filter((votes) => votes).length - quorumOf(members.size);
}

/** Why these servers must not stop and stay stopped: the other members must keep the quorum. */
export function whyNotStop(members: Members, names: readonly string[]): DeclaredProblem | undefined {
  return quorumProblem('stopping', members, names, members.size);
}

/** Why a server must not restart now. One or two members lose the quorum at every restart, so it is allowed for them. */
export function restartProblem(members: Members, name: string): DeclaredProblem | undefined {
  return members.size < 3 ? undefined : quorumProblem('restarting', members, [name], members.size);
}

/**
 * Why a member must not be removed: the others must be a quorum of the smaller cluster (`mayRemoveMember` in etcd's etcdserver).
 * The removal itself may need the vote of this member, so call `whyNotStop` before stopping it first.
 */
export function removalProblem(members: Members, name: string): DeclaredProblem | undefined {
  return quorumProblem('removing', members, [name], members.size - 1);
}

/** Why a node must not be removed: the cluster would have no working server, or no quorum. */
export function whyNotRemoveNode(
  nodes: readonly (MemberNode & Pick<K3sNode, 'controlPlane'>)[],
  name: string,
): DeclaredProblem | undefined {
  const leaving = nodes.find((node) => node.name === name);
  if (leaving === undefined) return undefined;
  const others = nodes.filter((node) => node.controlPlane && node !== leaving);
  if (leaving.controlPlane && others.length === 0) return lastServerRemoved({ node: name });
  if (leaving.etcdVoter !== undefined) return removalProblem(membersAmong(nodes), name);
  return !leaving.controlPlane || others.some((node) => node.ready)
    ? undefined
    : lastReadyServerRemoved({ node: name });
}

/** @param size the number of members afterwards, including stopped ones */
function quorumProblem(
  action: QuorumRisk['action'],
  members: Members,
  leaving: readonly string[],
  size: number,
): DeclaredProblem | undefined {
  if (!leaving.some((name) => members.has(name))) return undefined;
  const others = [...members.keys()].filter((name) => !leaving.includes(name));
  const unhealthy = others.filter((name) => members.get(name) !== true);
  const votes = others.length - unhealthy.length;
  return votes >= quorumOf(size) ? undefined : quorumAtRisk({ action, leaving, votes, size, unhealthy });
}

/**
 * Whether no API server answers while one server restarts.
 * @param etcdMembers the size of the etcd cluster of which this server is a member, or else 0
 */
export function restartInterruptsApi(otherApiServers: number, etcdMembers: number): boolean {
  return otherApiServers === 0 || etcdMembers === 2;
}

export function apiInterrupted(server: string): KnownDanger {
  return {
    kind: 'interrupts',
    subject: dangerSubject('api-outage', server),
    what: `restart ${server}: the API is away for some seconds`,
    cluster: true,
  };
}
