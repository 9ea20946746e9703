import type { WorkloadObject } from '../../../src/k3s/health/facts/workload-objects.ts';

/** Now, in the tests that judge how long something has lasted. */
export const nowS = 1_800_000_000;

/** A time of the API. */
export function ago(seconds: number): string {
  return new Date((nowS - seconds) * 1000).toISOString();
}

/** What differs from the usual. */
export type Desired = Partial<Omit<WorkloadObject, 'metadata' | 'spec'>> & {
  readonly metadata?: Partial<WorkloadObject['metadata']>;
  readonly spec?: Partial<WorkloadObject['spec']>;
};

/** An object that was made an hour ago in the namespace `shop`, as `listWorkloadObjects` reads it. */
export function served(
  kind: string,
  name: string,
  { metadata, spec, ...more }: Desired = {},
): WorkloadObject {
  return {
    kind,
    metadata: { namespace: 'shop', name, generation: 0, labels: {}, ownerReferences: [], ...metadata },
    spec: { replicas: 1, paused: false, updateStrategy: {}, ...spec },
    status: {},
    madeAtS: nowS - 3600,
    changedAtS: nowS - 3600,
    endsAtS: undefined,
    nodeName: 'agent-1',
    restartPolicy: 'Always',
    ...more,
  };
}

/** A pod of the Deployment `web`. */
export function podOfWeb(more: Desired = {}): WorkloadObject {
  return served('Pod', 'web-5d8f-x2k', {
    ...more,
    metadata: {
      ownerReferences: [{ kind: 'ReplicaSet', name: 'web-5d8f', controller: true }],
      ...more.metadata,
    },
  });
}
