import { scaled } from '../../core/timeout-factor.ts';
import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import type { Collection } from '../../kubernetes/collection.ts';
import type { Poll } from '../workloads/controlled-wait.ts';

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

const leases: Collection<Lease> = {
  path: apiPath('coordination.k8s.io/v1', 'leases', {
    namespace: 'kube-system',
    fieldSelector: 'metadata.name=kube-controller-manager',
  }),
  staysWatched: true,
  pick: ({ spec }: ApiObject<{ readonly acquireTime?: string; readonly renewTime?: string }>) => {
    const lease = {
      acquiredAtMs: Date.parse(spec?.acquireTime ?? ''),
      renewedAtMs: Date.parse(spec?.renewTime ?? ''),
    };
    return Number.isNaN(lease.acquiredAtMs + lease.renewedAtMs) ? undefined : lease;
  },
};

/** A new leader fills its caches before its controllers start. */
const startMs = 4000;
/** A Lease stays behind if leader election is turned off. */
const patienceS = 45;

/** Adds the Lease to a fact of a server. If it cannot be read, the fact is unavailable: a missing Lease would end the wait for a leader. */
export function withLease<Reading extends object>(fact: ApiFact<Reading>): ApiFact<Reading & WithLease> {
  return {
    ...fact,
    key: `${fact.key}:lease`,
    read: async (api, onHost) => {
      const [reading, [lease]] = await Promise.all([fact.read(api, onHost), api.list(leases)]);
      return { ...reading, lease };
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
