import { type ListedObjects, workloadCollections } from '../../../src/k3s/workloads/facts/listed-objects.ts';
import { stateOf as joined } from '../../../src/k3s/workloads/facts/state-of.ts';
import { workloadsFact } from '../../../src/k3s/workloads/facts/workloads.ts';
import type { WorkloadState } from '../../../src/k3s/workloads/workload-state.ts';
import type { Collection } from '../../../src/kubernetes/collection.ts';
import { readFrom, type Served } from '../../kubernetes/api-with.ts';
import { type Cells, pathOfKind, wholeObject } from './whole-object.ts';

/** Clusters as the API serves them. */

export type { Cells };

const nowS = 1_800_000_000;
export const ago = (seconds: number): string => new Date((nowS - seconds) * 1000).toISOString();

export const node = (name: string, more: Cells = {}): Cells => ({
  kind: 'Node',
  name,
  ready: 'True',
  labels: { host: name },
  bootId: 'first',
  ...more,
});

export const pressure = (of: string) => ({
  type: `${of}Pressure`,
  status: 'True',
  message: `too little ${of}`,
});

export const crashing = (on: string): Cells => ({
  node: on,
  ready: 'False',
  conditions: [{ type: 'Ready', status: 'False' }],
  containerStatuses: [
    { state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated: { exitCode: 3 } } },
  ],
});
export const starting = (on: string, ageS = 1): Cells => ({
  node: on,
  ready: 'False',
  createdAtS: ago(ageS),
});
export const unschedulable = (ageS = 60): Cells => ({
  ...starting('', ageS),
  schedulingReason: 'Unschedulable',
});
export const terminating = (on: string): Cells => ({ node: on, deletedAtS: ago(0) });
export const restarted = (on: string, restarts: number, sinceS: number, reason = 'Error'): Cells => ({
  node: on,
  restarts,
  starts: ago(sinceS),
  lastStarts: ago(sinceS + 30),
  lastEnds: ago(sinceS),
  lastReasons: reason,
});

export const crashLooping = (on: string): Cells => ({
  ...restarted(on, 5, 10),
  ...crashing(on),
  starts: undefined,
});

export const controller = (kind: string, name: string, uid = name) => ({ kind, name, uid, controller: true });

/** @param pods a string is the node of a ready pod */
export function podsOf(name: string, owner: string | undefined, pods: readonly (string | Cells)[]): Cells[] {
  return pods.map((pod, index) => ({
    kind: 'Pod',
    name: `${name}-${index}`,
    labels: { app: name },
    owners: owner && [controller(owner, owner === 'ReplicaSet' ? `${name}-5d8f` : name)],
    ready: 'True',
    ...(typeof pod === 'string' ? { node: pod } : pod),
  }));
}

/** A workload with its pods. Its status counts them all as available, like one that lags. */
export function app(pods: readonly (string | Cells)[], more: Cells = {}): Cells[] {
  const { kind = 'Deployment', name = 'web' } = more;
  return [
    { kind, name, desired: pods.length, reported: pods.length, revision: 1, ...more },
    ...podsOf(String(name), kind === 'Deployment' ? 'ReplicaSet' : String(kind), pods),
    ...(kind === 'Deployment'
      ? [
          {
            kind: 'ReplicaSet',
            name: `${name}-5d8f`,
            owners: [controller(kind, String(name), String(more.uid ?? name))],
          },
        ]
      : []),
  ];
}

/** A Deployment with the defaults of Kubernetes, which allow a surge. */
export function surging(pods: readonly (string | Cells)[], more: Cells = {}): Cells[] {
  const labels = { app: more.name ?? 'web', 'pod-template-hash': '5d8f' };
  return app(
    pods.map((pod) => ({ labels, ...(typeof pod === 'string' ? { node: pod } : pod) })),
    { desired: 1, strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%' } }, ...more },
  );
}

export const released = (on: string): Cells => ({
  node: on,
  labels: { app: 'web' },
  releasedHash: '5d8f',
  owners: [{ ...controller('ReplicaSet', 'web-5d8f'), controller: false }],
});

export function budget(name: string, desired: number, desiredHealthy = 0): Cells {
  const selector = { matchLabels: { app: name } };
  return {
    kind: 'PodDisruptionBudget',
    name,
    uid: `budget-${name}`,
    selector,
    desired,
    reported: desired,
    desiredHealthy,
  };
}

/** For `readFrom`. The `nodes` are Ready, unless `objects` has them. */
export function servedOf(objects: readonly Cells[], nodes = ['a', 'b', 'c']): Served {
  const served: Record<string, unknown[]> = Object.fromEntries(
    Object.values(pathOfKind).map((path) => [path, []]),
  );
  const others = nodes.filter((name) => !objects.some((one) => one.kind === 'Node' && one.name === name));
  for (const cells of [...others.map((name) => node(name)), ...objects])
    served[pathOfKind[String(cells.kind)] ?? '']?.push(
      wholeObject({ namespace: 'shop', uid: cells.name, createdAtS: ago(9999), ...cells }),
    );
  return served;
}

/** Without events and Longhorn, for which `readState` is. */
export function stateOf(objects: readonly Cells[]): WorkloadState {
  const served = servedOf(objects);
  const listed = Object.entries<Collection<unknown>>(workloadCollections).map(([name, { path, pick }]) => [
    name,
    (served[path] as never[]).map(pick).filter((item) => item !== undefined),
  ]);
  return joined(Object.fromEntries(listed) as ListedObjects, nowS, () => undefined);
}

export async function readState(objects: readonly Cells[], more: Served = {}): Promise<WorkloadState> {
  return (await readFrom(
    { ...servedOf(objects), ...more },
    workloadsFact(['shop/exempt-*'], true),
  )) as WorkloadState;
}

/** A volume with replicas on a, b and c. @param progress of a rebuild, in percent */
export function longhornVolume(stopped: readonly string[], progress?: number, status: object = {}): Served {
  const metadata = { namespace: 'longhorn', name: 'v', uid: 'uid' };
  const rebuildStatus = progress === undefined ? null : { 'tcp://replica': { isRebuilding: true, progress } };
  return {
    '/apis/longhorn.io/v1beta2/volumes': [
      {
        metadata,
        status: { state: 'attached', robustness: stopped.length === 0 ? 'healthy' : 'degraded', ...status },
      },
    ],
    '/apis/longhorn.io/v1beta2/replicas': ['a', 'b', 'c'].map((nodeID) => ({
      metadata,
      spec: { volumeName: 'v', nodeID, failedAt: '' },
      status: { currentState: stopped.includes(nodeID) ? 'stopped' : 'running' },
    })),
    '/apis/longhorn.io/v1beta2/engines': [{ metadata, spec: { volumeName: 'v' }, status: { rebuildStatus } }],
  };
}

/** The events of a pod, oldest first. @param events the reason and the message of each */
export function eventsOf(name: string, events: readonly (readonly [string, string])[]): readonly object[] {
  return events.map(([reason, message]) => ({
    involvedObject: { namespace: 'shop', name, uid: name },
    type: reason === 'Pulling' ? 'Normal' : 'Warning',
    lastTimestamp: ago(0),
    reason,
    message,
  }));
}
