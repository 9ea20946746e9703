import { declareError } from '../../core/declare-error.ts';

export const vipManagedByKubeVip = declareError('API_VIP_KUBE_VIP', {
  explanation: 'kube-vip already manages an address of api_vip, and keepalived would compete with it.',
  message: ({ addresses }: { addresses: readonly string[] }) =>
    `kube-vip manages ${addresses.join(' and ')}, so fleet does not set up keepalived`,
  fix: 'kube-vip needs a working API to move the virtual IP. To switch to keepalived: remove the kube-vip manifest from server/manifests on all servers, then run on a server: sudo k3s kubectl delete daemonset -n kube-system kube-vip-ds. Then run fleet up.',
  example: { addresses: ['192.0.2.100'] },
});

export const vipNotDeprecated = declareError('API_VIP_NOT_DEPRECATED', {
  explanation:
    "keepalived's notify script, which keeps flannel from using the virtual IP for its tunnel, has failed. fleet marks the address itself, which lasts until it moves.",
  message: ({ addresses }: { addresses: readonly string[] }) =>
    `keepalived has not marked ${addresses.join(' and ')} as deprecated: after its next move, flannel may use it, and cut off the pods of a server`,
  fix: 'Find out why notify_master fails: journalctl -u "fleet-api-vip*", and with SELinux ausearch -m avc -c sh. With a read-only /usr, run: semanage permissive -a keepalived_t',
  example: { addresses: ['192.0.2.100'] },
});

export const vipOnSeveralServers = declareError('API_VIP_SHARED', {
  explanation:
    'Several servers hold the virtual IP, because their keepalived instances cannot reach each other.',
  message: ({ address, servers }: { address: string; servers: readonly string[] }) =>
    `${servers.join(' and ')} have ${address} at the same time: VRRP does not pass between them`,
  fix: 'Allow IP protocol 112 between the servers, in their firewalls and in the network. fleet check tests their firewalls.',
  example: { address: '192.0.2.100', servers: ['server1', 'server2'] },
});
