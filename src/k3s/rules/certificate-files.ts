import type { Role } from './paths.ts';

/**
 * The certificates that every supported k3s renews when it starts, relative to its data directory. Other files there are the user's, or
 * may be left from an older version or from before `disable-etcd`.
 * Source: `genCerts` in pkg/daemons/control/deps, and `get` in pkg/agent/config of k3s.
 */
const renewedOnAgents = /\/agent\/(?:serving-kubelet|client-(?:kubelet|kube-proxy|k3s-controller))\.crt$/;
const renewedOnServers =
  /\/server\/tls\/(?:serving-kube-apiserver|client-(?:admin|supervisor|controller|scheduler|kube-apiserver|k3s-cloud-controller|auth-proxy)|etcd\/(?:client|peer-server-client))\.crt$/;

/** What decides which certificates a node has. */
export interface CertificateOwner {
  readonly role: Role;
  /** A server without `disable-etcd`. */
  readonly holdsEtcd: boolean;
}

export function isRenewedAtStart(path: string, { role, holdsEtcd }: CertificateOwner): boolean {
  if (path.endsWith('/server/tls/etcd/server-client.crt')) return holdsEtcd;
  return renewedOnAgents.test(path) || (role === 'server' && renewedOnServers.test(path));
}

/** A start renews the certificates that expire within this time; 90 days in releases before May 2025. */
export const renewalDays = 120;
export const minRenewalDays = 90;

/**
 * How many days before its expiry `fleet up` renews a certificate: 90, within which every version does. With a short lifetime it is the last
 * third, because a restart must leave the certificate outside of this time.
 */
export function restartDays(lifetimeDays: number): number {
  return Math.min(minRenewalDays, Math.floor(lifetimeDays / 3));
}

export function isEtcdCertificate(path: string): boolean {
  return path.includes('/server/tls/etcd/');
}

/** The certificate in the kubeconfig. */
export function isAdminCertificate(path: string): boolean {
  return path.endsWith('/server/tls/client-admin.crt');
}

export function isAuthority(path: string): boolean {
  return /(?:-ca|\/ca|-ca\.nochain)\.crt$/.test(path);
}

/** A CA that a server signs with. The other CA files are copies, which each start writes again, or leftovers. */
export function isSigningAuthority(path: string): boolean {
  return /\/server\/tls\/(?:server|client|request-header|etcd\/peer|etcd\/server)-ca\.crt$/.test(path);
}
