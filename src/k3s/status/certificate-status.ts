import type { FleetError, Problem } from '../../core/errors.ts';
import { type Expiry, nodeCertificates } from '../facts/certificates.ts';
import { serverKubeconfig } from '../kubeconfig/facts/kubeconfig.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { caExpires } from './error-codes.ts';
import {
  expiryWarningDays,
  type KubeconfigExpiry,
  kubeconfigExpiry,
  nodeExpiryProblems,
} from './expiry-problems.ts';
import type { NodeStatus } from './node-status.ts';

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
  /** Absent if the control node has no context that fleet wrote for this cluster, or no server was queried. */
  readonly kubeconfig?: KubeconfigExpiry | undefined;
  /** The first warning about a certificate that has expired. */
  readonly expired?: Problem | undefined;
  readonly warnings: readonly Problem[];
  readonly errors: readonly FleetError[];
}

/** When the certificates of each node and of the control node's kubeconfig expire. */
export async function certificateStatus(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<CertificateStatus> {
  const queried = await queryHosts(loaded, context, selectedNodes(loaded), (host) => ({
    found: nodeCertificates(nodeViewOf(loaded, host).settings.k3sServerLocation),
    kubeconfig: nodeViewOf(loaded, host).role === 'server' ? serverKubeconfig : undefined,
  }));
  const nodes = queried.map(({ host, facts: { found }, result: { failed } }) => ({
    host: host.name,
    role: nodeViewOf(loaded, host).role,
    certificates: (found?.leaves ?? []).map(expiryOf),
    authorities: (found?.authorities ?? []).map(expiryOf),
    ...(failed && { error: failed.message, errorCode: failed.code, fix: failed.fix }),
  }));
  const local = await kubeconfigExpiry(
    loaded,
    queried.map(({ facts }) => facts.kubeconfig),
  );
  const problems = [
    ...nodeExpiryProblems(
      queried.map(({ host, facts: { found } }) => ({ node: nodeViewOf(loaded, host), found })),
    ),
    ...local.problems,
  ];
  const warnings = problems.map(({ problem }) => problem);
  const isCaDue = nodes.some(
    ({ authorities: [first] }) => first !== undefined && first.days < 12 * expiryWarningDays,
  );
  if (isCaDue && !warnings.some(({ code }) => code === 'CA_EXPIRED' || code === 'AUTHORITY_ENDS'))
    warnings.push(caExpires());
  const errors = queried.flatMap(({ result }) => result.failed ?? []);
  const expired = problems.find(({ hasExpired }) => hasExpired)?.problem;
  return {
    isHealthy: errors.length === 0 && expired === undefined,
    ...loaded.options.redactor.maskDeep({ nodes, kubeconfig: local.expiry }, () => 'own'),
    expired,
    warnings,
    errors,
  };
}

function expiryOf({ path, at, days }: Expiry): CertificateExpiry {
  return { path, ends: at.toISOString(), days };
}
