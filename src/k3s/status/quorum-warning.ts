import type { Problem } from '../../core/errors.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { spareVotes } from '../planner/may-server-stop.ts';
import { etcdDegraded } from './error-codes.ts';
import type { NodeStatus } from './node-status.ts';

/** Warns if etcd has lost members, and has none to spare. */
export function quorumWarning(
  nodes: readonly K3sNode[],
  statuses: readonly NodeStatus[],
): Problem | undefined {
  const members = nodes.filter(({ etcdVoter }) => etcdVoter !== undefined);
  const down = members.filter(({ name, ready }) => {
    const own = statuses.find(({ node, error }) => node === name && error === undefined);
    // While one member is dead, the API may report that healthy ones do not vote.
    return own === undefined ? !ready : own.voter !== true;
  });
  const spare = spareVotes(new Map(members.map((node) => [node.name, !down.includes(node)])));
  if (down.length === 0 || spare > 0) return undefined;
  return etcdDegraded({ members: members.length, down: down.map(({ name }) => name) });
}
