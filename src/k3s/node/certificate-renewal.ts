import { posix } from 'node:path';
import { touchesOfPath } from '../../ansible/facts/file.ts';
import { count } from '../../core/wording.ts';
import type { Expiry, NodeCertificates } from '../facts/certificates.ts';
import type { K3sNode } from '../facts/nodes.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import {
  isAdminCertificate,
  isEtcdCertificate,
  isRenewedAtStart,
  isSigningAuthority,
  renewalDays,
  restartDays,
} from '../rules/certificate-files.ts';
import { kubeconfigPath } from '../rules/paths.ts';
import { holdsEtcd } from './readiness.ts';

/** The certificates that the next start of k3s renews. */
export function dueCertificates(node: K3sNodeView, { leaves }: NodeCertificates): readonly Expiry[] {
  const due = leaves.filter(({ days }) => days < renewalDays);
  return due.filter(({ path }) => isRenewedAtStart(path, { role: node.role, holdsEtcd: holdsEtcd(node) }));
}

/** Only those that a restart renews. */
export function expiredCertificates(node: K3sNodeView, certificates: NodeCertificates): readonly Expiry[] {
  return dueCertificates(node, certificates).filter(({ days }) => days < 0);
}

/** The path of an expired CA of a server. */
export function expiredAuthority(
  { role }: K3sNodeView,
  { authorities }: NodeCertificates,
): string | undefined {
  return authorities.find(({ path, days }) => role === 'server' && days < 0 && isSigningAuthority(path))
    ?.path;
}

/** Why k3s must restart; `undefined` if no certificate has expired. */
export function renewalReason(node: K3sNodeView, certificates: NodeCertificates): string | undefined {
  const [first, ...more] = expiredCertificates(node, certificates);
  if (first === undefined) return undefined;
  return more.length === 0
    ? `the certificate ${posix.basename(first.path)} has expired, and k3s renews it when it starts`
    : `${count(more.length + 1, 'certificate')} have expired, and k3s renews them when it starts`;
}

/**
 * Why k3s should restart before certificates expire.
 * @param lifetimes the days for which each server issues certificates. Without any, a new certificate is taken to last as long as the old one
 */
export function earlyRenewalReason(
  node: K3sNodeView,
  certificates: NodeCertificates,
  lifetimes: ReadonlyMap<string, number | undefined>,
): string | undefined {
  const due = dueCertificates(node, certificates);
  if (due.length === 0) return undefined;
  const known = [...lifetimes.values()].filter((days) => days !== undefined);
  const [first] = due.filter(
    ({ days, lifetimeDays }) => days < restartDays(known.length === 0 ? lifetimeDays : Math.min(...known)),
  );
  // The date, because the days would differ between two drift reports.
  return (
    first &&
    `certificates expire on ${first.at.toISOString().slice(0, 10)}, and k3s renews them when it starts`
  );
}

/** The prediction for a plan. It omits the renewed certificates, whose dates are unknown. */
export function afterRenewal(node: K3sNodeView, certificates: NodeCertificates): NodeCertificates {
  const due = dueCertificates(node, certificates);
  return { ...certificates, leaves: certificates.leaves.filter((one) => !due.includes(one)) };
}

/** A server writes its kubeconfig when it starts, with the current certificates. */
export const kubeconfigTouches: readonly string[] = ['k3s:kubeconfig', ...touchesOfPath(kubeconfigPath)];

export function touchesOfRenewal(node: K3sNodeView, certificates: NodeCertificates): readonly string[] {
  return dueCertificates(node, certificates).some(({ path }) => isAdminCertificate(path))
    ? kubeconfigTouches
    : [];
}

/**
 * The nodes for the quorum check before a restart, which must not forbid the only repair. Members with expired etcd certificates restart
 * together, so none are checked. With other expired certificates, members still vote while their kubelets cannot report Ready.
 */
export function nodesForQuorumCheck(
  node: K3sNodeView,
  certificates: NodeCertificates,
  nodes: readonly K3sNode[] | undefined,
): readonly K3sNode[] | undefined {
  const expired = expiredCertificates(node, certificates);
  if (expired.some(({ path }) => isEtcdCertificate(path))) return undefined;
  return expired.length === 0 ? nodes : nodes?.map((one) => ({ ...one, ready: true }));
}
