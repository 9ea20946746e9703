import { advisedNode, memberOf } from '../node/advised-node.ts';
import type { K3sNodeView } from '../node/node-view.ts';
import { quorumOf } from '../rules/quorum.ts';
import { lostQuorumPage, replaceMember, resetMembership, runServer } from '../rules/recovery-advice.ts';
import { defineCheck } from './define-check.ts';
import { movedMember } from './facts/member-address.ts';
import { error } from './finding.ts';

export const movedServerCheck = defineCheck({
  name: 'moved-server',
  seen: 'A server with embedded etcd no longer has the address of its etcd member, for example a new one from DHCP after a reboot.',
  why: 'k3s compares the two on startup and hangs if they differ. Agents, and servers without etcd, take a new address by themselves.',
  fix: 'If the other servers have a quorum, create the file `server/db/etcd/tombstone` in its data directory and run `fleet up`: it joins again, and keeps its volumes. A single server takes its new address with `k3s server --cluster-reset --server=`, then `timeout 120 k3s server --disable-network-policy`, while its service is stopped. Reserve the addresses of servers in DHCP.',
  onRunningNode: 'error',
  queries: { moved: ({ settings }) => movedMember(settings.k3sServerLocation) },
  judgeAll(hosts) {
    const moved = hosts.filter((host) => host.moved !== undefined);
    return moved.map(({ host, moved: member, node }) => {
      const from = member?.from ?? '';
      return error(host, movedEvidence(from), movedFix(node, from, moved.length));
    });
  },
});

export function movedEvidence(from: string): string {
  return `its address has changed: etcd knows it at ${from}, which the host no longer has, so k3s cannot start`;
}

/** Removing a member needs the quorum of the others. */
function movedFix(node: K3sNodeView, from: string, moved: number): string {
  const advised = advisedNode(node);
  const servers = advised.otherMembers.length + 1;
  const back = `give it ${from} again (a reservation in DHCP) and restart k3s`;
  // The network policy controller stops k3s while the Node has the old address, and k3s updates that address only while it runs.
  if (servers === 1)
    return `Either ${back}. Or let etcd and the Node take the new address: run \`fleet stop\`, ${resetMembership(memberOf(node))}, and ${runServer(memberOf(node), 'sudo timeout 120 k3s server --disable-network-policy')}. Then run \`fleet up\`.`;
  if (servers - moved >= quorumOf(servers))
    return `Let it join again with its new address and its volumes: ${replaceMember(advised)}, then run \`fleet up\`. Or ${back}.`;
  return `Without ${moved} of ${servers} servers etcd has no quorum, so none can be removed: ${back}, on each of them. If that is impossible, continue with the data of one server: see ${lostQuorumPage}.`;
}
