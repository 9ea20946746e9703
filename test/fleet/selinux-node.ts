/** What tests do on a virtual node that has booted from a disk of `selinuxDisk`. */
import { randomUUID } from 'node:crypto';
import type { VirtualNode } from './virtual-node.ts';

/** A place in the node's audit log, as its number of lines. It stays valid over reboots; 0 is the first boot's start. */
export type AuditMark = number;

const auditLog = '/var/log/audit/audit.log';

/** Marks the present moment. auditd writes in order, so everything earlier is in the log once the mark is. */
export async function markAuditLog(node: VirtualNode): Promise<AuditMark> {
  const mark = randomUUID();
  const found = await node.run(
    `auditctl -m ${mark} && timeout 120 sh -c 'until grep -n -m 1 ${mark} ${auditLog}; do sleep 0.2; done'`,
  );
  return Number.parseInt(found, 10);
}

/** The records of what the kernel, systemd and D-Bus have denied since a mark. The policy's `dontaudit` rules hide some denials. */
export async function denialsSince(node: VirtualNode, mark: AuditMark): Promise<readonly string[]> {
  const now = await markAuditLog(node);
  const records = await node.run(
    `sed -n -E '${mark + 1},${now} { /avc: +denied|^type=SELINUX_ERR/p }' ${auditLog}`,
  );
  return records === '' ? [] : records.split('\n');
}

/** Takes the default route away, also for later boots. sshd stays reachable, because QEMU forwards from the node's own network. */
export async function removeDefaultRoute(node: VirtualNode): Promise<void> {
  await node.run(
    `rm /etc/systemd/network/50-dhcp.network.d/gateway.conf && systemctl restart systemd-networkd &&
timeout 120 sh -c 'while ip route show default | grep -q .; do sleep 0.2; done' &&
/usr/lib/systemd/systemd-networkd-wait-online --ipv4`,
  );
}
