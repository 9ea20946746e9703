import { ApiFailure } from '../../kubernetes/api-failure.ts';
import type { OwnerReference } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { type ApiWrite, mergePatch } from '../../kubernetes/api-write.ts';
import { Discovery, groupOf, type Resource } from '../../kubernetes/discovery.ts';
import { type DataReason, type Evidence, listEvidence, resourcePolicy } from './deletion-evidence.ts';

/** Decides what deleting objects would do, from the objects that they may take with them. */

export interface CheckedObject extends Evidence {
  /** With regard to the other objects. */
  readonly dataReason: DataReason;
  /** The object with data that it would take with it, or else itself: `PersistentVolumeClaim shop/data`. */
  readonly dataObject: string;
  /** Of a HelmChart: the tool that has taken over its release. */
  readonly releaseManager: string;
}

export interface DeletionCheck {
  readonly candidates: readonly CheckedObject[];
  /** The objects with data that Helm has installed. Complete only with a HelmChart among the candidates, or `withReleases`. */
  readonly releaseData: readonly CheckedObject[];
}

/** Every check lists these, and a change of a manifest always protects them. */
export const dataResources: readonly Resource[] = [
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim', plural: 'persistentvolumeclaims' },
  { apiVersion: 'v1', kind: 'PersistentVolume', plural: 'persistentvolumes' },
  { apiVersion: 'v1', kind: 'Namespace', plural: 'namespaces' },
  {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    plural: 'customresourcedefinitions',
  },
];

const statefulSets: Resource = { apiVersion: 'apps/v1', kind: 'StatefulSet', plural: 'statefulsets' };

/** Like StatefulSets, these delete data through a finalizer or a policy, and an ApplicationSet or another custom resource may own them. */
const installers: readonly string[] = [
  'helmcharts.helm.cattle.io',
  'kustomizations.kustomize.toolkit.fluxcd.io',
  'helmreleases.helm.toolkit.fluxcd.io',
  'applications.argoproj.io',
];

/** Listed of releases, besides all custom resources. */
const releaseResources: readonly Resource[] = [
  { apiVersion: 'apps/v1', kind: 'Deployment', plural: 'deployments' },
  { apiVersion: 'apps/v1', kind: 'DaemonSet', plural: 'daemonsets' },
  { apiVersion: 'v1', kind: 'Service', plural: 'services' },
  { apiVersion: 'v1', kind: 'ConfigMap', plural: 'configmaps' },
];

/**
 * @throws ApiFailure only if the API does not list `dataResources`, so that a broken webhook does not prevent its own repair. If it does
 * not list another kind, the candidates have the reason `unknown` at least.
 */
export async function checkDeletion(
  api: Api,
  candidates: readonly Evidence[],
  { withReleases = false, discovery = new Discovery(api) } = {},
): Promise<DeletionCheck> {
  if (candidates.length === 0 && !withReleases) return { candidates: [], releaseData: [] };
  let isIncomplete = false;
  const related = (resource: Resource | Promise<Resource | undefined>, labelSelector?: string) =>
    Promise.resolve(resource)
      .then((served) => (served === undefined ? [] : listEvidence(api, served, { labelSelector })))
      .catch((error: unknown): readonly Evidence[] => {
        if (!(error instanceof ApiFailure)) throw error;
        isIncomplete = true;
        return [];
      });
  const objects = new Map(candidates.map((object) => [object.uid, object]));
  const add = async (listings: readonly Promise<readonly Evidence[]>[]): Promise<void> => {
    for (const object of (await Promise.all(listings)).flat())
      if (!objects.has(object.uid)) objects.set(object.uid, object);
  };
  await add([...dataResources.map((resource) => listEvidence(api, resource)), related(statefulSets)]);
  const defined = [...objects.values()].flatMap(({ dataReason, name }) =>
    dataReason === 'definition' ? name : [],
  );
  const ofReleases =
    withReleases || candidates.some((object) => [object, ...object.owners].some(isOfHelmController))
      ? [...releaseResources, ...defined.map((name) => discovery.ofDefinition(name))]
      : [];
  await add([
    ...installers
      .filter((name) => defined.includes(name))
      .map((name) => related(discovery.ofDefinition(name))),
    ...ofReleases.map((resource) => related(resource, 'app.kubernetes.io/managed-by=Helm')),
  ]);
  for (const asked = new Set<string>(); ; ) {
    const checked = withSpreadData([...objects.values()]);
    const missing = checked
      .flatMap(({ dataReason, owners }) => (dataReason === '' ? [] : owners))
      .filter(({ uid }) => !objects.has(uid));
    const kinds = new Map(missing.map((owner) => [kindOf(owner), owner]));
    const next = [...kinds.values()].filter((owner) => !asked.has(kindOf(owner)));
    if (next.length === 0) return verdicts(checked, candidates, isIncomplete);
    for (const owner of next) asked.add(kindOf(owner));
    await add(next.map(({ apiVersion, kind }) => related(discovery.ofKind(apiVersion, kind))));
  }
}

function kindOf({ apiVersion, kind }: OwnerReference): string {
  return `${apiVersion} ${kind}`;
}

export function isOfHelmController({ apiVersion }: Pick<Evidence, 'apiVersion'>): boolean {
  return groupOf(apiVersion) === 'helm.cattle.io';
}

function verdicts(
  all: readonly CheckedObject[],
  candidates: readonly Evidence[],
  isIncomplete: boolean,
): DeletionCheck {
  const uids = new Set(candidates.map(({ uid }) => uid));
  const checked = all.map(
    (one): CheckedObject =>
      isIncomplete && uids.has(one.uid) ? { ...one, dataReason: one.dataReason || 'unknown' } : one,
  );
  return {
    candidates: checked.filter(({ uid }) => uids.has(uid)),
    releaseData: checked.filter(({ release, dataReason }) => release !== '' && dataReason !== ''),
  };
}

const releaseKey = (name: string, namespace: string): string => `release ${name} ${namespace}`;

/** Passes the data of each object on to its owners, its namespace and its Helm release. */
function withSpreadData(objects: readonly Evidence[]): readonly CheckedObject[] {
  /** The first object with data that goes with a uid, or with a key of `containerOf`. */
  const held = new Map<string, string>();
  const takenOver = new Map<string, string>();
  const hold = (key: string, dataObject: string | undefined): void => {
    if (dataObject !== undefined && !held.has(key)) held.set(key, dataObject);
  };
  for (const { uid, kind, namespace, name, dataReason, release, releaseNamespace, manager } of objects) {
    if (dataReason !== '') hold(uid, `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`);
    if (release !== '' && (manager === 'Flux' || manager === 'Argo CD'))
      takenOver.set(releaseKey(release, releaseNamespace), manager);
  }
  for (let size = 0; size < held.size; ) {
    size = held.size;
    for (const object of objects) {
      hold(object.uid, held.get(containerOf(object)));
      if (held.has(object.uid)) for (const key of holdersOf(object)) hold(key, held.get(object.uid));
    }
  }
  return objects.map((object) => ({
    ...object,
    dataReason: object.dataReason || (held.has(object.uid) ? 'owner' : ''),
    dataObject: held.get(object.uid) ?? '',
    releaseManager: takenOver.get(containerOf(object)) ?? '',
  }));
}

/** The key by which other objects go with this one, besides its uid. Empty if there is none. */
function containerOf(object: Evidence): string {
  const { kind, name, targetNamespace } = object;
  if (kind === 'Namespace') return `in ${name}`;
  if (kind === 'HelmChart' && isOfHelmController(object)) return releaseKey(name, targetNamespace);
  return kind === 'HelmChartConfig' ? `values ${name}` : '';
}

/** The uids and the keys of all that an object goes with. A HelmChartConfig removes no CRD. */
function holdersOf({
  namespace,
  release,
  releaseNamespace,
  dataReason,
  owners,
}: Evidence): readonly string[] {
  return [
    ...(namespace === '' ? [] : [`in ${namespace}`]),
    ...(release === '' ? [] : [releaseKey(release, releaseNamespace)]),
    ...(release === '' || dataReason === 'definition' ? [] : [`values ${release}`]),
    ...owners.map(({ uid }) => uid),
  ];
}

/**
 * The writes that keep an upgrade from deleting the objects with data of a release. An upgrade reads the annotation from the live
 * object. An uninstall reads it from the chart, and so still deletes them.
 */
export function keepInUpgrade({ releaseData }: DeletionCheck, release: string): readonly ApiWrite[] {
  return releaseData
    .filter((object) => object.release === release && !object.isKeptByHelm)
    .map(({ path }) => ({
      ...mergePatch(path, { metadata: { annotations: { [resourcePolicy]: 'keep' } } }),
      tolerates: [404],
    }));
}
