import { type ShellScript, sh } from '../../core/shell.ts';
import { annotation, type Field, identity, label, ObjectTable, stringAt } from './kubectl-get.ts';

/**
 * Decides what deleting an object would do. The rules run on a server, in awk, because k3s and Helm delete objects by themselves as soon
 * as a manifest or chart changes: the action that makes the change has to protect them first.
 */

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

/** The columns without a path are filled in by the rules. */
const reported = {
  apiVersion: stringAt('.apiVersion'),
  ...identity,
  uid: stringAt('.metadata.uid'),
  owners: stringAt('.metadata.ownerReferences[*].uid'),
  deletedAt: stringAt('.metadata.deletionTimestamp'),
  addonKind: annotation('objectset.rio.cattle.io/owner-gvk'),
  addon: annotation('objectset.rio.cattle.io/owner-name'),
  prune: label(pruneLabel),
  protection: label(protectedLabel),
  release: annotation('meta.helm.sh/release-name'),
  releaseNamespace: annotation('meta.helm.sh/release-namespace'),
  resourcePolicy: annotation(resourcePolicy),
  dataReason: stringAt() as Field<DataReason>,
  /** The object with data that it would take with it, or else itself: `PersistentVolumeClaim shop/data`. */
  dataObject: stringAt(),
  /** The tool that manages the object. */
  manager: stringAt(),
  /** Of a HelmChart: the tool that has taken over its release. */
  releaseManager: stringAt(),
};

/** The output of the rules. */
export const checkedTable = new ObjectTable(reported);

const anyOf = (...fields: readonly Field<string>[]): Field<string> =>
  stringAt(...fields.flatMap(({ paths }) => paths));

/** The input of the rules. Lists in `spec` and `status` are printed whole, because `[*]` fails where a custom resource has no list. */
const evidence = {
  ...reported,
  ownerKinds: stringAt('.metadata.ownerReferences[*].kind'),
  ownerVersions: stringAt('.metadata.ownerReferences[*].apiVersion'),
  finalizers: stringAt('.metadata.finalizers[*]'),
  fieldManagers: stringAt('.metadata.managedFields[*].manager'),
  serverSideApplies: stringAt('.metadata.managedFields[?(@.operation=="Apply")]'),
  flux: anyOf(label('kustomize.toolkit.fluxcd.io/name'), label('helm.toolkit.fluxcd.io/name')),
  argo: anyOf(annotation('argocd.argoproj.io/tracking-id'), label('argocd.argoproj.io/instance')),
  kapp: label('kapp.k14s.io/app'),
  kpt: annotation('config.k8s.io/owning-inventory'),
  whenDeleted: stringAt('.spec.persistentVolumeClaimRetentionPolicy.whenDeleted'),
  claimTemplates: stringAt('.spec.volumeClaimTemplates'),
  targetNamespace: stringAt('.spec.targetNamespace'),
  prunes: stringAt('.spec.prune'),
  deletionPolicy: stringAt('.spec.deletionPolicy'),
  inventory: stringAt('.status.inventory.entries', '.status.resources'),
};

export const evidenceTable = new ObjectTable(evidence);

const column = (name: keyof typeof evidence): string => evidenceTable.awk(name).text;

/** Kinds in the inventory of a Kustomization, HelmRelease or Application that have no data. Any other kind may have some. */
const statelessKinds =
  'ConfigMap|Secret|Service|ServiceAccount|Deployment|DaemonSet|Job|CronJob|Ingress|NetworkPolicy|Role|RoleBinding|ClusterRole|ClusterRoleBinding|PodDisruptionBudget|HorizontalPodAutoscaler';

/** API groups whose finalizers release only addresses, certificates, caches and the like. HelmCharts are judged by their release. */
const harmlessGroups =
  '(source|notification|image)[.]toolkit[.]fluxcd[.]io|(gateway[.])?networking[.]k8s[.]io|helm[.]cattle[.]io|(acme[.])?cert-manager[.]io|external-secrets[.]io|keda[.]sh';

/**
 * Only Flux and Argo CD say what their finalizer will delete. Zalando's operator deletes the claims of a database without a finalizer.
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/#deletion-policy
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/app_deletion/
 */
const dataRules = `function has_only_stateless(inventory,  entries) {
  if (inventory ~ /^ *\\[\\] *$/) return 1
  entries = gsub(/"(id|kind)":/, "&", inventory)
  return entries > 0 && entries == gsub(/(_|"kind":")(${statelessKinds})"/, "", inventory)
}
function controller_may_delete(  finalizers) {
  if (kind == "postgresql" && group == "acid.zalan.do") return 1
  finalizers = ${column('finalizers')}
  gsub(/foregroundDeletion|orphan|batch[.]kubernetes[.]io\\/job-tracking| /, "", finalizers)
  if (finalizers == "" || group ~ /^(${harmlessGroups})$/ || group == "" && kind ~ /^(Service|Namespace)$/) return 0
  if (group == "kustomize.toolkit.fluxcd.io" && ${column('prunes')} == "false" && ${column('deletionPolicy')} !~ /Delete|Wait/) return 0
  if (group == "kustomize.toolkit.fluxcd.io" && ${column('deletionPolicy')} == "Orphan") return 0
  return !(group ~ /toolkit[.]fluxcd[.]io$|^argoproj[.]io$/ && has_only_stateless(${column('inventory')}))
}
function own_reason() {
  if (kind == "PersistentVolumeClaim" || kind == "PersistentVolume") return "volume"
  if (kind == "CustomResourceDefinition") return "definition"
  if (${column('whenDeleted')} == "Delete" && ${column('claimTemplates')} ~ /[{]/) return "retention"
  return controller_may_delete() ? "controller" : ""
}`;

/**
 * The label `app.kubernetes.io/managed-by` proves nothing, because the output of `helm template` has it too. The controllers of Flux,
 * Argo CD and k3s are field managers of their own custom resources, whoever applies those.
 */
const managerRules = `function manager_of(  managers, applies, count, i) {
  managers = group ~ /toolkit[.]fluxcd[.]io$|^argoproj[.]io$|^helm[.]cattle[.]io$/ ? "" : " " ${column('fieldManagers')} " "
  if (${column('flux')} ~ /[^ ]/ || managers ~ / (kustomize|helm)-controller /) return "Flux"
  if (${column('argo')} ~ /[^ ]/ || managers ~ / argocd-(application-)?controller /) return "Argo CD"
  if (${column('release')} != "" || managers ~ / helm /) return "Helm"
  if (${column('kapp')} != "") return "kapp"
  if (${column('kpt')} != "") return "kpt"
  if (managers ~ / (Terraform|HashiCorp) /) return "Terraform"
  if (managers ~ / pulumi-/) return "Pulumi"
  count = split(${column('serverSideApplies')}, applies, /"fieldsType":/)
  for (i = 1; i <= count; i++)
    if (applies[i] ~ /"f:(spec|data)":/ && applies[i] !~ /"subresource":|"manager":"(kubectl|cert-manager-cainjector)/ && match(applies[i], /"manager":"[^"]*/))
      return substr(applies[i], RSTART + 11, RLENGTH - 11)
  return ""
}`;

/** Passes the data of an object on to its owners, its namespace and its Helm release. A HelmChartConfig removes no CRD. */
const spreadRules = `function hold(key, reason, object) {
  if (key in reasons) return
  reasons[key] = reason; objects[key] = object; has_grown = 1
}
function inherit(key) { if (key in reasons) hold(uid, "owner", objects[key]) }
function spread(  count, i, owners, kinds, versions, parts) {
  if (kind == "Namespace") inherit("in " name)
  if (kind == "HelmChart" && group == "helm.cattle.io") inherit(installs)
  if (kind == "HelmChartConfig") inherit("values " name)
  if (!(uid in reasons)) return
  if (namespace != "") hold("in " namespace, "owner", objects[uid])
  if (${column('release')} != "") hold(release, "owner", objects[uid])
  if (${column('release')} != "" && reasons[uid] != "definition") hold("values " ${column('release')}, "owner", objects[uid])
  count = split(${column('owners')}, owners, " "); split(${column('ownerKinds')}, kinds, " "); split(${column('ownerVersions')}, versions, " ")
  for (i = 1; i <= count; i++) {
    hold(owners[i], "owner", objects[uid])
    if (!(owners[i] in rows)) missing[kinds[i] "." (split(versions[i], parts, "/") == 2 ? parts[2] "." parts[1] : parts[1] ".")] = 1
  }
}`;

const program = `${dataRules}
${managerRules}
${spreadRules}
function load(position) {
  uid = order[position]; $0 = rows[uid]
  kind = ${column('kind')}; namespace = ${column('namespace')}; name = ${column('name')}
  group = ${column('apiVersion')}; sub(/\\/?[^\\/]*$/, "", group)
  release = "release " ${column('release')} " " (${column('releaseNamespace')} == "" ? namespace : ${column('releaseNamespace')})
  installs = "release " name " " (${column('targetNamespace')} == "" ? namespace : ${column('targetNamespace')})
}
$0 == "related" { is_related = 1 }
$0 == "incomplete" { is_incomplete = 1 }
${column('uid')} == "" || ${column('deletedAt')} != "" || (${column('uid')} in rows) { next }
{ order[++total] = ${column('uid')}; rows[${column('uid')}] = $0; if (!is_related) candidates[${column('uid')}] = 1 }
END {
  for (n = 1; n <= total; n++) {
    load(n)
    if (own_reason() != "") hold(uid, own_reason(), kind " " (namespace == "" ? "" : namespace "/") name)
    if (${column('release')} != "" && manager_of() ~ /^(Flux|Argo CD)$/) taken[release] = manager_of()
  }
  while (has_grown) { has_grown = 0; for (n = 1; n <= total; n++) { load(n); spread() } }
  for (one in missing) print "missing " one
  for (n = 1; n <= total; n++) {
    load(n)
    if (is_incomplete && (uid in candidates)) hold(uid, "unknown", "")
    if (!(uid in candidates) && !(${column('release')} != "" && (uid in reasons))) continue
    if (!(uid in candidates)) ${column('addon')} = ""
    ${column('dataReason')} = reasons[uid]; ${column('dataObject')} = objects[uid]; ${column('manager')} = manager_of()
    if (kind == "HelmChart" && group == "helm.cattle.io") ${column('releaseManager')} = taken[installs]
    for (i = 1; i < ${Object.keys(reported).length}; i++) printf "%s\\t", $i
    print $i
  }
}`;

/**
 * Reads rows of `evidenceTable`: the candidates for deletion, a line `related`, and the objects that they may take with them. A line
 * `incomplete` says that some are missing. Prints rows of `checkedTable` for the candidates and, without an add-on, for Helm's
 * objects with data. A line `missing Kind.version.group` asks for the next kind in a chain of owners.
 */
export const deletionRules: ShellScript = sh`awk -F '\\t' ${program}`;
