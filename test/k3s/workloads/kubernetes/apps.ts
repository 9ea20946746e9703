import fc from 'fast-check';
import { expect } from 'vitest';
import type { ControlPlane } from '../../../fleet/control-plane.ts';

export const agents = ['agent-1', 'agent-2', 'agent-3'] as const;
export const slowly = { timeout: 120_000, interval: 200 };

/** A workload in the namespace `default`. */
export interface App {
  readonly name: string;
  readonly kind?: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'ReplicaSet';
  readonly replicas: number;
  /**
   * `prefers`, `pinned` and `volume` refer to `node`. `disk`: a volume that any one node can attach. `apart`: at most one replica on a node. `together`: all on one node, which only the
   * scheduler knows.
   */
  readonly placement?: 'free' | 'prefers' | 'pinned' | 'volume' | 'disk' | 'apart' | 'together';
  readonly node?: string;
  readonly budget?: object | undefined;
  readonly owner?: object;
  /** More of the workload's `spec`, and of its container. */
  readonly spec?: object;
  readonly container?: object;
  /** For `Kubelets`. */
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Whether all replicas go down with one node, whatever the order. */
export function mustBeInterrupted({ kind = 'Deployment', replicas, placement = 'free' }: App): boolean {
  return (
    (replicas === 1 && kind !== 'Deployment') || ['pinned', 'volume', 'disk', 'together'].includes(placement)
  );
}

export function urlOf({ kind = 'Deployment', name }: Pick<App, 'kind' | 'name'>): string {
  return `/apis/apps/v1/namespaces/default/${kind.toLowerCase()}s/${name}`;
}

export async function createApp(api: ControlPlane, app: App): Promise<void> {
  const { name, kind, replicas, placement = 'free', node = '', budget, annotations } = app;
  const metadata = { name, ownerReferences: app.owner && [app.owner] };
  const selector = { matchLabels: { app: name } };
  const onNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] };
  const byHost = {
    requiredDuringSchedulingIgnoredDuringExecution: [
      { topologyKey: 'kubernetes.io/hostname', labelSelector: selector },
    ],
  };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }];
  const where = {
    free: {},
    prefers: {
      affinity: {
        nodeAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: onNode }],
        },
      },
    },
    pinned: { nodeSelector: { 'kubernetes.io/hostname': node } },
    volume: { volumes },
    disk: { volumes },
    apart: { affinity: { podAntiAffinity: byHost } },
    together: { affinity: { podAffinity: byHost } },
  }[placement];
  if (placement === 'volume' || placement === 'disk') {
    const [accessModes, size] = [['ReadWriteOnce'], { storage: '1Gi' }];
    const nodeAffinity = { required: { nodeSelectorTerms: [onNode] } };
    // The binder retries a claim whose volume it has not seen only after 15 s, and the scheduler a refused pod after up to 5 minutes.
    const createUntil = async (phase: string, collection: string, spec: object): Promise<void> => {
      await api.send('POST', collection, { metadata, spec });
      await expect
        .poll(async () => (await api.send('GET', `${collection}/${name}`)).status.phase, slowly)
        .toBe(phase);
    };
    await createUntil('Available', '/api/v1/persistentvolumes', {
      accessModes,
      capacity: size,
      ...(placement === 'disk'
        ? { csi: { driver: 'disks.example.com', volumeHandle: name } }
        : { local: { path: '/data' }, nodeAffinity }),
    });
    await createUntil('Bound', '/api/v1/namespaces/default/persistentvolumeclaims', {
      accessModes,
      resources: { requests: size },
      volumeName: name,
    });
  }
  const template = {
    metadata: { labels: { app: name }, annotations },
    spec: { containers: [{ name: 'main', image: 'app', ...app.container }], ...where },
  };
  await api.send('POST', urlOf({ kind, name: '' }), {
    metadata,
    spec: { selector, template, ...(kind === 'DaemonSet' ? {} : { replicas }), ...app.spec },
  });
  if (budget !== undefined)
    await api.send('POST', '/apis/policy/v1/namespaces/default/poddisruptionbudgets', {
      metadata,
      spec: { selector, ...budget },
    });
}

const anyApp = fc.record({
  kind: fc.constantFrom('Deployment', 'Deployment', 'Deployment', 'StatefulSet', 'StatefulSet', 'DaemonSet'),
  replicas: fc.constantFrom(1, 2, 2, 2, 3),
  placement: fc.constantFrom('free', 'prefers', 'prefers', 'apart', 'apart', 'pinned', 'volume'),
  node: fc.constantFrom(...agents),
  budget: fc.constantFrom(undefined, undefined, undefined, { minAvailable: 1 }, { maxUnavailable: 1 }),
  startsIn: fc.constantFrom(0, 500, 2000, 5000),
});

/** A cluster's workloads. With `isDoomed`, the pods of the first one stop coming back at some point of a rollout. */
export function drawCluster(
  seed: number,
  isDoomed: boolean,
): { readonly apps: readonly App[]; readonly batch: number } {
  const [drawn] = fc.sample(
    fc.record({
      apps: fc.array(anyApp, { minLength: 4, maxLength: 7 }),
      batch: fc.constantFrom(1, 2, 3, 3),
      fails: fc.constantFrom('replaced', 'rebooted'),
    }),
    { seed, numRuns: 1, unbiased: true },
  );
  const apps = (drawn?.apps ?? []).map(({ startsIn, ...rest }, index): App => {
    const annotations = { 'starts-in': String(startsIn) };
    const name = `app-${seed}-${index}`;
    const app: App = {
      ...rest,
      name,
      annotations,
      ...(rest.kind === 'DaemonSet' ? { replicas: agents.length, placement: 'free' } : {}),
    };
    if (isDoomed && index === 0) {
      const movable =
        mustBeInterrupted(app) || app.replicas === 1 ? ({ replicas: 2, placement: 'prefers' } as const) : {};
      return {
        ...app,
        ...movable,
        budget: undefined,
        annotations: { ...annotations, fails: drawn?.fails ?? '' },
      };
    }
    // Such a budget would block every drain.
    return mustBeInterrupted(app) || app.kind === 'DaemonSet' ? { ...app, budget: undefined } : app;
  });
  return { apps, batch: drawn?.batch ?? 1 };
}
