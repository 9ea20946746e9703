import type { ObjectRow } from '../../../src/k3s/workloads/facts/columns.ts';
import { objectTable } from '../../../src/k3s/workloads/facts/columns.ts';
import { workloadsFact } from '../../../src/k3s/workloads/facts/workloads.ts';
import type { WorkloadState } from '../../../src/k3s/workloads/workload-state.ts';
import type { Answer } from '../../../src/ssh/connection.ts';

/** Clusters as the query of the workloads prints them. */

export type Cells = Partial<Record<keyof ObjectRow, unknown>>;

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

export const crashLooping = (on: string): Cells => ({ ...restarted(on, 5, 10), ...crashing(on), starts: '' });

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

/** The `nodes` are Ready, unless `objects` has them. */
export function answerOf(objects: readonly Cells[], more = '', nodes = ['a', 'b', 'c']): Answer {
  const columns = Object.keys(objectTable.row('')) as (keyof ObjectRow)[];
  const lines = [...nodes.map((name) => node(name)), ...objects].map((object) => {
    const cells: Cells = { namespace: 'shop', uid: object.name, createdAtS: ago(9999), ...object };
    return columns.map((name) =>
      typeof cells[name] === 'string' ? cells[name] : JSON.stringify(cells[name]),
    );
  });
  const stdout = `${lines.map((cells) => `object ${cells.join('\t')}\n`).join('')}ended 0\nnow ${nowS}\n${more}`;
  return { stdout, stderr: '', code: 0 };
}

export function stateOf(objects: readonly Cells[], more?: string): WorkloadState {
  return workloadsFact(['shop/exempt-*'], true).parse(answerOf(objects, more)) as WorkloadState;
}

/** The lines of a volume with replicas on a, b and c. @param progress of a rebuild, in percent */
export function longhornVolume(stopped: readonly string[], progress?: number): string {
  const rebuilds =
    progress === undefined ? '' : JSON.stringify({ 'tcp://replica': { isRebuilding: true, progress } });
  return [
    `longhorn Volume\tlonghorn\tv\tuid\tattached\t${stopped.length === 0 ? 'healthy' : 'degraded'}`,
    ...['a', 'b', 'c'].map(
      (name) => `longhorn-part Replica\tv\t${name}\t\t${stopped.includes(name) ? 'stopped' : 'running'}`,
    ),
    `longhorn-part Engine\tv\tc\t\trunning\t${rebuilds}\n`,
  ].join('\n');
}
