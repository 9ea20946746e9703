import type { FleetError, Problem } from '../../core/errors.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { caExpires, certificatesExpire } from './error-codes.ts';
import { daysUntil, type Expiry, nodeCertificates } from './facts/certificates.ts';
import type { NodeStatus } from './node-status.ts';

export const expiryWarningDays = 30;

interface CertificateExpiry {
  readonly path: string;
  /** In ISO 8601. */
  readonly ends: string;
  /** Rounded down: 0 means that it expires today. */
  readonly days: number;
}

/** One entry of `fleet certs --output json`. Both lists begin with the first certificate to expire. */
export interface NodeCertificateStatus
  extends Pick<NodeStatus, 'host' | 'role' | 'error' | 'errorCode' | 'fix'> {
  readonly certificates: readonly CertificateExpiry[];
  readonly authorities: readonly CertificateExpiry[];
}

export interface CertificateStatus {
  /** All nodes are reachable, and no certificate has expired. */
  readonly isHealthy: boolean;
  readonly nodes: readonly NodeCertificateStatus[];
  readonly warnings: readonly Problem[];
  readonly errors: readonly FleetError[];
}

/** When the certificates of each node expire. */
export async function certificateStatus(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<CertificateStatus> {
  const queried = await queryHosts(loaded, context, selectedNodes(loaded), (host) => ({
    found: nodeCertificates(nodeViewOf(loaded, host).settings.k3sServerLocation),
  }));
  const nodes = queried.map(({ host, facts: { found }, result: { failed } }) => ({
    host: host.name,
    role: nodeViewOf(loaded, host).role,
    certificates: (found?.renewed ?? []).map(expiryOf),
    authorities: (found?.authorities ?? []).map(expiryOf),
    ...(failed && { error: failed.message, errorCode: failed.code, fix: failed.fix }),
  }));
  const expiring = nodes.flatMap(({ host, certificates: [first] }) =>
    first !== undefined && first.days < expiryWarningDays ? [{ host, days: first.days }] : [],
  );
  const warnings: Problem[] = expiring.map(certificatesExpire);
  if (nodes.some(({ authorities: [first] }) => first !== undefined && first.days < 12 * expiryWarningDays)) {
    warnings.push(caExpires());
  }
  const errors = queried.flatMap(({ result }) => result.failed ?? []);
  const isHealthy = errors.length === 0 && expiring.every(({ days }) => days >= 0);
  return { isHealthy, nodes: loaded.options.redactor.maskDeep(nodes, () => 'own'), warnings, errors };
}

function expiryOf({ path, at }: Expiry): CertificateExpiry {
  return { path, ends: at.toISOString(), days: daysUntil(at) };
}
