import type { ClusterWorkloads } from '../../../src/k3s/health/facts/cluster-workloads.ts';
import { listedController } from '../../../src/k3s/health/facts/controllers.ts';
import { listedCronJobs, listedJobs } from '../../../src/k3s/health/facts/jobs.ts';
import { listedPod } from '../../../src/k3s/pods/listed-pod.ts';
import { listedEvent } from '../../../src/k3s/pods/pod-events.ts';

/** Now, in the tests that judge how long something has lasted. */
export const nowS = 1_800_000_000;

/** A time of the API. */
export function ago(seconds: number): string {
  return new Date((nowS - seconds) * 1000).toISOString();
}

/** What differs from the usual. */
export interface Desired {
  readonly metadata?: object;
  readonly spec?: object;
  readonly status?: object;
  readonly ageS?: number;
  /** Since its last write. Default: its age. */
  readonly unchangedS?: number;
}

export type Served = { readonly kind: string } & Record<string, unknown>;

/** An object that was made an hour ago in the namespace `shop`. Its name is its UID. */
export function served(kind: string, name: string, desired: Desired = {}): Served {
  const { metadata, spec, status, ageS = 3600, unchangedS = ageS } = desired;
  const managedFields = [{ time: ago(unchangedS), subresource: 'status' }];
  return {
    kind,
    metadata: {
      namespace: 'shop',
      name,
      uid: name,
      creationTimestamp: ago(ageS),
      managedFields,
      ...metadata,
    },
    spec: { ...(kind === 'Pod' ? { nodeName: 'agent-1' } : {}), ...spec },
    status,
  };
}

export function ownedBy(kind: string, name: string) {
  return { ownerReferences: [{ apiVersion: 'example.org/v1', kind, name, uid: name, controller: true }] };
}

/** A pod of the Deployment `web`. */
export function podOfWeb(more: Desired = {}, name = 'web-5d8f7c-x2k4q'): Served {
  const metadata = { ...ownedBy('ReplicaSet', 'web-5d8f7c'), labels: { 'pod-template-hash': '5d8f7c' } };
  return served('Pod', name, { ...more, metadata: { ...metadata, ...more.metadata } });
}

/** A warning, unless `more` says otherwise. It was repeated every 10 s. */
export function event(
  of: object,
  reason: string,
  [firstS, lastS = firstS]: readonly [number, number?],
  more = {},
): Served {
  return {
    kind: 'Event',
    involvedObject: { kind: 'Pod', namespace: 'shop', ...of },
    ...{ type: 'Warning', reason, message: reason, count: 1 + Math.ceil((firstS - lastS) / 10) },
    ...{ firstTimestamp: ago(firstS), lastTimestamp: ago(lastS), ...more },
  };
}

/** As `clusterWorkloads` reads these objects. */
export function workloadsOf(objects: readonly Served[], atS = nowS): ClusterWorkloads {
  const of = (...kinds: string[]) => objects.filter(({ kind }) => kinds.includes(kind)) as (Served & never)[];
  return {
    nowS: atS,
    controllers: objects.flatMap((one) =>
      /^(?:Deployment|\w+Set|ReplicationController)$/.test(one.kind)
        ? (listedController(one.kind, one as never) ?? [])
        : [],
    ),
    pods: of('Pod')
      .map(listedPod)
      .filter(({ phase }) => phase !== 'Succeeded'),
    jobs: of('Job').flatMap((one) => listedJobs.pick(one) ?? []),
    cronJobs: of('CronJob').flatMap((one) => listedCronJobs.pick(one) ?? []),
    events: of('Event').map(listedEvent),
  };
}
