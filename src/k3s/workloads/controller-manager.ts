import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { apiGet } from '../facts/api-get.ts';
import { kubectl } from '../rules/paths.ts';
import type { Poll } from './controlled-wait.ts';

/**
 * After its server has restarted, kube-controller-manager has no leader for about 20 s. A pod that is evicted then stays in its
 * EndpointSlices, and gets requests after it has ended.
 */

/** Both times are by the clock of the leader. */
export interface Lease {
  readonly acquiredAtMs: number;
  readonly renewedAtMs: number;
}

export interface WithLease {
  /** `undefined` without leader election. */
  readonly lease?: Lease | undefined;
}

const leasePath = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager';

/** A new leader fills its caches before its controllers start. */
const startMs = 4000;
/** A Lease stays behind if leader election is turned off. */
const patienceS = 45;

/** Adds the Lease to a fact of a server. */
export function withLease<Reading extends object>(
  fact: Fact<Reading>,
  dataFolder: string,
): Fact<Reading & WithLease> {
  return {
    ...fact,
    key: `${fact.key}:lease:${dataFolder}`,
    sh: sh`printf 'lease %s\\n' "$(if command -v curl > /dev/null; then ${apiGet(`${dataFolder}/server`, leasePath)}
else ${kubectl} get --raw ${leasePath} --request-timeout=${scaled(3)}s 2> /dev/null; fi)"
${fact.sh}`,
    parse: (answer) => {
      const [line = ''] = /^lease .*\n/.exec(answer.stdout) ?? [];
      const timeOf = (field: string): number =>
        Date.parse(new RegExp(`"${field}":"([^"]+)"`).exec(line)?.[1] ?? '');
      const lease = { acquiredAtMs: timeOf('acquireTime'), renewedAtMs: timeOf('renewTime') };
      return {
        ...fact.parse({ ...answer, stdout: answer.stdout.slice(line.length) }),
        lease: Number.isNaN(lease.acquiredAtMs + lease.renewedAtMs) ? undefined : lease,
      };
    },
  };
}

/** Only a renewal shows that the leader is alive, whatever the clocks say. @param first the Lease at the first poll */
export function hasLeader(
  first: Lease | undefined,
  { reading: { lease }, elapsedS }: Poll<WithLease>,
): boolean {
  if (first === undefined || elapsedS > scaled(patienceS)) return true;
  return (
    lease !== undefined &&
    lease.renewedAtMs !== first.renewedAtMs &&
    lease.renewedAtMs - lease.acquiredAtMs >= startMs
  );
}
