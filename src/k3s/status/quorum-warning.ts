import type { Problem } from '../../core/errors.ts';
import { listed } from '../../core/words.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { spareVotes } from '../planner/may-server-stop.ts';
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
  const voting = members.length - down.length;
  const spare = spareVotes(new Map(members.map((node) => [node.name, !down.includes(node)])));
  if (down.length === 0 || spare > 0) return undefined;
  const names = listed(down.map(({ name }) => name));
  return {
    code: 'ETCD_DEGRADED',
    message: `etcd has ${voting} of ${members.length} members without ${names}: if one more server fails, it loses its quorum and the API stops`,
    fix: `Bring ${names} back before you restart another server. Replace a machine that is lost: fleet remove --gone HOST, then add a server.`,
  };
}
