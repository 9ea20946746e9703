import { asDict } from '../../core/dict.ts';
import {
  type ApiObject,
  apiPath,
  type ManagedFields,
  type OwnerReference,
} from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { groupOf, type Resource } from '../../kubernetes/discovery.ts';

/** What one object says about its own deletion. */

/**
 * Why deleting an object would or may delete data. `volume`: it is a claim or volume. `definition`: it is a CRD. `retention`: it is a
 * StatefulSet that deletes its claims. `controller`: a controller acts on its deletion. `owner`: it takes one of those with it.
 * `unknown`: not all related objects could be listed. Empty if there is no such reason.
 */
export type DataReason = '' | 'volume' | 'definition' | 'retention' | 'controller' | 'owner' | 'unknown';

/** k3s does not delete an object whose value of this label is `false`. */
export const pruneLabel = 'objectset.rio.cattle.io/prune';
/** Marks the objects on which fleet, and not their manifest, has set `pruneLabel`. */
export const protectedLabel = 'fleet.k3s/protected';
/** Helm does not delete an object in an upgrade if its value of this annotation is `keep`. */
export const resourcePolicy = 'helm.sh/resource-policy';

/** Missing strings are empty. */
export interface Evidence {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** In the API. */
  readonly path: string;
  /** It is garbage-collected with the last of them. */
  readonly owners: readonly OwnerReference[];
  /** The add-on of k3s that applied it, which has the name of the manifest up to the first dot. */
  readonly addon: string;
  /** By `pruneLabel`. */
  readonly isKeptByK3s: boolean;
  /** Whether fleet has told k3s not to delete it. */
  readonly isProtected: boolean;
  /** By `resourcePolicy`. */
  readonly isKeptByHelm: boolean;
  /** The Helm release that it belongs to. */
  readonly release: string;
  readonly releaseNamespace: string;
  /** Of a HelmChart: the namespace of its release. */
  readonly targetNamespace: string;
  /** Regardless of other objects. */
  readonly dataReason: DataReason;
  /** The tool that manages it. */
  readonly manager: string;
}

/** The rules read no more than the metadata in these groups, except of StatefulSets. */
const plainGroups = ['', 'apps', 'batch', 'apiextensions.k8s.io', 'rbac.authorization.k8s.io'];

/** The objects of a resource, without those that are being deleted. */
export function listEvidence(
  api: Api,
  resource: Resource,
  selection?: Parameters<typeof apiPath>[2],
): Promise<readonly Evidence[]> {
  const { apiVersion, plural, kind } = resource;
  return api.list({
    path: apiPath(apiVersion, plural, selection),
    pick: (object: ApiObject) =>
      object.metadata.deletionTimestamp ? undefined : evidenceOf(resource, object),
    isNeverWatched: true,
    ...(plainGroups.includes(groupOf(apiVersion)) && kind !== 'StatefulSet' ? { onlyMetadata: true } : {}),
  });
}

function evidenceOf({ apiVersion, kind, plural }: Resource, object: ApiObject): Evidence {
  const { name, namespace = '', uid, ownerReferences = [], labels = {}, annotations = {} } = object.metadata;
  const isOfAddon = annotations['objectset.rio.cattle.io/owner-gvk']?.endsWith('Kind=Addon') === true;
  const { targetNamespace } = asDict(object.spec);
  return {
    apiVersion,
    kind,
    namespace,
    name,
    uid,
    path: apiPath(apiVersion, plural, { namespace: namespace || undefined, name }),
    owners: ownerReferences,
    addon: isOfAddon ? (annotations['objectset.rio.cattle.io/owner-name'] ?? '') : '',
    isKeptByK3s: labels[pruneLabel] === 'false',
    isProtected: Boolean(labels[protectedLabel]),
    isKeptByHelm: annotations[resourcePolicy] === 'keep',
    release: annotations['meta.helm.sh/release-name'] ?? '',
    releaseNamespace: annotations['meta.helm.sh/release-namespace'] || namespace,
    targetNamespace: (typeof targetNamespace === 'string' && targetNamespace) || namespace,
    dataReason: ownReason(groupOf(apiVersion), kind, object),
    manager: managerOf(groupOf(apiVersion), object),
  };
}

function ownReason(group: string, kind: string, object: ApiObject): DataReason {
  if (kind === 'PersistentVolumeClaim' || kind === 'PersistentVolume') return 'volume';
  if (kind === 'CustomResourceDefinition') return 'definition';
  const { persistentVolumeClaimRetentionPolicy: retention, volumeClaimTemplates = [] } = asDict(object.spec);
  if (asDict(retention).whenDeleted === 'Delete' && JSON.stringify(volumeClaimTemplates).includes('{'))
    return 'retention';
  return controllerMayDelete(group, kind, object) ? 'controller' : '';
}

const finalizersOfKubernetes = ['foregroundDeletion', 'orphan', 'batch.kubernetes.io/job-tracking'];

/** API groups whose finalizers release only addresses, certificates, caches and the like. HelmCharts are judged by their release. */
const harmlessGroups =
  /^(?:(?:source|notification|image)\.toolkit\.fluxcd\.io|(?:gateway\.)?networking\.k8s\.io|helm\.cattle\.io|(?:acme\.)?cert-manager\.io|external-secrets\.io|keda\.sh)$/;

const gitOpsGroups = /toolkit\.fluxcd\.io$|^argoproj\.io$/;

/**
 * Only Flux and Argo CD say what their finalizer will delete. Zalando's operator deletes the claims of a database without a finalizer.
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/#deletion-policy
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/app_deletion/
 */
function controllerMayDelete(group: string, kind: string, { metadata, spec, status }: ApiObject): boolean {
  if (kind === 'postgresql' && group === 'acid.zalan.do') return true;
  if ((metadata.finalizers ?? []).every((finalizer) => finalizersOfKubernetes.includes(finalizer)))
    return false;
  if (harmlessGroups.test(group) || (group === '' && (kind === 'Service' || kind === 'Namespace')))
    return false;
  if (group === 'kustomize.toolkit.fluxcd.io') {
    const { prune, deletionPolicy } = asDict(spec);
    if (deletionPolicy === 'Orphan' || (prune === false && !/Delete|Wait/.test(String(deletionPolicy))))
      return false;
  }
  return !(gitOpsGroups.test(group) && hasOnlyStateless(status));
}

/** Kinds in the inventory of a Kustomization, HelmRelease or Application that have no data. Any other kind may have some. */
const statelessKinds =
  /^(?:ConfigMap|Secret|Service|ServiceAccount|Deployment|DaemonSet|Job|CronJob|Ingress|NetworkPolicy|Role|RoleBinding|ClusterRole|ClusterRoleBinding|PodDisruptionBudget|HorizontalPodAutoscaler)$/;

/** An entry of Flux has the id `NAMESPACE_NAME_GROUP_KIND`, and one of Argo CD a kind. */
function hasOnlyStateless(status: unknown): boolean {
  const { inventory, resources } = asDict(status);
  const entries = asDict(inventory).entries ?? resources;
  return (
    Array.isArray(entries) &&
    entries
      .map(asDict)
      .every(({ id, kind = String(id).split('_').at(-1) }) => statelessKinds.test(String(kind)))
  );
}

/**
 * The label `app.kubernetes.io/managed-by` proves nothing, because the output of `helm template` has it too. The controllers of Flux,
 * Argo CD and k3s are field managers of their own custom resources, whoever applies those.
 */
export function managerOf(group: string, { metadata }: ApiObject): string {
  const { labels = {}, annotations = {}, managedFields = [] } = metadata;
  const writers = gitOpsGroups.test(group) || group === 'helm.cattle.io' ? [] : managedFields;
  const isWrittenBy = (name: RegExp): boolean => writers.some(({ manager = '' }) => name.test(manager));
  const hasFluxLabel = labels['kustomize.toolkit.fluxcd.io/name'] || labels['helm.toolkit.fluxcd.io/name'];
  if (hasFluxLabel || isWrittenBy(/^(?:kustomize|helm)-controller$/)) return 'Flux';
  const isTracked = annotations['argocd.argoproj.io/tracking-id'] || labels['argocd.argoproj.io/instance'];
  if (isTracked || isWrittenBy(/^argocd-(?:application-)?controller$/)) return 'Argo CD';
  if (annotations['meta.helm.sh/release-name'] || isWrittenBy(/^helm$/)) return 'Helm';
  if (labels['kapp.k14s.io/app']) return 'kapp';
  if (annotations['config.k8s.io/owning-inventory']) return 'kpt';
  if (isWrittenBy(/^(?:Terraform|HashiCorp)(?: |$)/)) return 'Terraform';
  if (isWrittenBy(/^pulumi-/)) return 'Pulumi';
  return managedFields.find(appliesContent)?.manager ?? '';
}

/** Whether a tool has set more than metadata or the scale by server-side apply. */
function appliesContent({ manager = '', operation, subresource, fieldsV1 = {} }: ManagedFields): boolean {
  return (
    operation === 'Apply' &&
    !subresource &&
    !/^(?:kubectl|cert-manager-cainjector)/.test(manager) &&
    /"f:(?:spec|data)":/.test(JSON.stringify(fieldsV1))
  );
}
