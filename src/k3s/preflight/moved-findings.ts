import { quorumOf } from '../rules/quorum.ts';
import { error, type Found, type PreflightHost } from './finding.ts';

/** Servers that no longer have the address of their etcd member: k3s would never finish starting. */
export function movedFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const moved = hosts.filter((host) => host.moved !== undefined);
  return moved.map(({ host, moved: member, serverCount = 1 }) => {
    const from = member?.from ?? '';
    return error('moved-server', host, movedEvidence(from), movedFix(host, from, serverCount, moved.length));
  });
}

export function movedEvidence(from: string): string {
  return `its address has changed: etcd knows it at ${from}, which the host no longer has, so k3s cannot start`;
}

/** Removing a member needs the quorum of the others. */
function movedFix(host: string, from: string, servers: number, moved: number): string {
  const back = `give it ${from} again (a reservation in DHCP) and restart k3s`;
  // The network policy controller stops k3s while the Node has the old address, and k3s updates that address only while it runs.
  if (servers === 1)
    return `Either ${back}. Or let etcd and the Node take the new address, on the host: systemctl stop k3s; k3s server --cluster-reset; timeout 120 k3s server --disable-network-policy. Then run fleet up.`;
  if (servers - moved >= quorumOf(servers))
    return `Run fleet remove ${host}, then fleet up: it joins again with its new address. Or ${back}.`;
  return `Without ${moved} of ${servers} servers etcd has no quorum, so none can be removed: ${back}, on each of them. If that is impossible: fleet snapshot restore FILE.`;
}
