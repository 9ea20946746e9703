import { groupBy } from '../../../core/grouping.ts';
import type { ApiObject } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import type { Workload } from '../workload-state.ts';
import { watched } from './listed-objects.ts';

/** Source: k8s/pkg/apis/longhorn/v1beta2 in longhorn-manager. */

const apiVersion = 'longhorn.io/v1beta2';

/** What a Replica or an Engine says about its degraded volume. */
interface Part {
  /** `namespace/name` */
  readonly volume: string;
  /** The node of a replica that does not run. */
  readonly node?: string;
  /** The percentages of an engine's rebuilds. */
  readonly rebuilds?: readonly number[];
}

const volumes = watched(
  apiVersion,
  'volumes',
  ({
    metadata,
    status: { state, robustness = '' } = {},
  }: ApiObject<unknown, { readonly state?: string; readonly robustness?: string }>) => ({
    uid: metadata.uid,
    name: `${metadata.namespace}/${metadata.name}`,
    isInUse: state === 'attached' || robustness === 'faulted',
    robustness,
  }),
);

const replicas = watched<Part>(
  apiVersion,
  'replicas',
  ({
    metadata,
    spec: { volumeName, nodeID, failedAt } = {},
    status,
  }: ApiObject<
    { readonly volumeName?: string; readonly nodeID?: string; readonly failedAt?: string },
    { readonly currentState?: string }
  >) =>
    // A replacement for which Longhorn has found no node says nothing about the cause.
    nodeID && (failedAt || status?.currentState !== 'running')
      ? { volume: `${metadata.namespace}/${volumeName}`, node: nodeID }
      : undefined,
);

const engines = watched<Part>(
  apiVersion,
  'engines',
  ({
    metadata,
    spec,
    status,
  }: ApiObject<
    { readonly volumeName?: string },
    {
      readonly rebuildStatus?: Readonly<
        Record<string, { readonly progress?: number; readonly isRebuilding?: boolean }>
      > | null;
    }
  >) => ({
    volume: `${metadata.namespace}/${spec?.volumeName}`,
    rebuilds: Object.values(status?.rebuildStatus ?? {}).flatMap(({ isRebuilding, progress = 0 }) =>
      isRebuilding === false ? [] : progress,
    ),
  }),
);

/** None in a cluster without Longhorn. */
export async function longhornVolumes(api: Api): Promise<readonly Workload[]> {
  const all = (await api.listIfServed(volumes)) ?? [];
  const isDegraded = all.some(({ robustness }) => robustness === 'degraded');
  const parts = isDegraded
    ? await Promise.all([replicas, engines].map(async (one) => (await api.listIfServed(one)) ?? []))
    : [];
  const byVolume = new Map(
    groupBy(parts.flat(), ({ volume }) => volume).map((same) => [same[0].volume, same]),
  );
  return all.map(({ uid, name, isInUse, robustness }) => ({
    uid,
    kind: 'Volume',
    name,
    revision: '',
    desired: Number(isInUse),
    reported: Number(robustness === 'healthy'),
    pods: [],
    problem: `it is ${robustness}`,
    degraded: robustness === 'degraded' ? degradationOf(byVolume.get(name) ?? []) : undefined,
  }));
}

function degradationOf(parts: readonly Part[]): Workload['degraded'] {
  const rebuilds = parts.flatMap((part) => part.rebuilds ?? []);
  return {
    nodes: parts.flatMap(({ node }) => node ?? []),
    rebuilt: rebuilds.length === 0 ? undefined : rebuilds.reduce((sum, percent) => sum + percent, 0),
  };
}
