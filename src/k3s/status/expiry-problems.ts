import type { Problem } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { viewOf } from '../../engine/step.ts';
import { daysUntil, type NodeCertificates } from '../facts/certificates.ts';
import { authorityExpired } from '../facts/error-codes.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { adminContexts, readableKubeconfig } from '../kubeconfig/admin-contexts.ts';
import { adminExpiry, freshestKubeconfig, k3sEntryName } from '../kubeconfig/rules/admin-credentials.ts';
import { dueCertificates, expiredAuthority } from '../node/certificate-renewal.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { isSigningAuthority } from '../rules/certificate-files.ts';
import {
  caExpiresSoon,
  certificatesExpire,
  kubeconfigExpires,
  otherCertificateExpires,
} from './error-codes.ts';

export const expiryWarningDays = 30;

export interface ExpiryProblem {
  readonly problem: Problem;
  readonly hasExpired: boolean;
  /** k3s uses the certificate, so the cluster is unhealthy. */
  readonly isFailure: boolean;
}

/** The most urgent problem of each node. With an expired CA only that one, because a restart would not help any node. */
export function nodeExpiryProblems(
  nodes: readonly { readonly node: K3sNodeView; readonly found: NodeCertificates | undefined }[],
): readonly ExpiryProblem[] {
  for (const { node, found } of nodes) {
    const path = found && expiredAuthority(node, found);
    if (path !== undefined)
      return [{ problem: authorityExpired({ host: node.host, path }), hasExpired: true, isFailure: true }];
  }
  const ca = nodes
    .flatMap(({ node, found }) => (node.role === 'server' ? (found?.authorities ?? []) : []))
    .find(({ path, days }) => days < expiryWarningDays && isSigningAuthority(path));
  const ofNodes = nodes.flatMap(({ node, found }) => {
    if (found === undefined) return [];
    const due = dueCertificates(node, found);
    const first = [...due, ...found.leaves].find(({ days }) => days < expiryWarningDays);
    if (first === undefined) return [];
    const isRenewed = due.includes(first);
    const problem = (isRenewed ? certificatesExpire : otherCertificateExpires)({ host: node.host, ...first });
    return { problem, hasExpired: first.days < 0, isFailure: isRenewed };
  });
  return ca === undefined
    ? ofNodes
    : [{ problem: caExpiresSoon(ca), hasExpired: false, isFailure: true }, ...ofNodes];
}

/** The admin certificate of a context on the control node. */
export interface KubeconfigExpiry {
  readonly path: string;
  readonly context: string;
  /** In ISO 8601. */
  readonly ends: string;
  readonly days: number;
}

/** The cluster's context on the control node that expires first. The kubeconfigs of the servers identify it by their CA. */
export async function kubeconfigExpiry(
  loaded: LoadedCluster,
  ofServers: readonly (Secret | undefined)[],
): Promise<{ readonly expiry?: KubeconfigExpiry; readonly problems: readonly ExpiryProblem[] }> {
  const host = viewOf(firstNodeOf(loaded.cluster()), loaded.fleet);
  const ofServer = freshestKubeconfig(ofServers);
  const local = await readableKubeconfig(host).read();
  if (ofServer === undefined || local === undefined) return { problems: [] };
  const [first] = adminContexts(host, local, ofServer).toSorted(
    (a, b) => a.expires.getTime() - b.expires.getTime(),
  );
  if (first === undefined) return { problems: [] };
  const { name: context, path, expires } = first;
  const days = daysUntil(expires, Date.now());
  const expiry = { path, context, ends: expires.toISOString(), days };
  if (days >= expiryWarningDays) return { expiry, problems: [] };
  const isRenewed =
    daysUntil(adminExpiry(ofServer, k3sEntryName(ofServer)) ?? expires, Date.now()) >= expiryWarningDays;
  const problem = kubeconfigExpires({ path, context, days, isRenewed });
  return { expiry, problems: [{ problem, hasExpired: days < 0, isFailure: false }] };
}
