import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { annotation, identity, kubectlGet, ObjectTable, stringAt } from '../facts/kubectl-get.ts';
import { kubectl } from '../rules/paths.ts';

/**
 * Releases a pod from its ReplicaSet, which then creates another, and puts it back. A released pod keeps its other labels, so it still
 * serves, and its owner, so it is deleted with its Deployment.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/#isolating-pods-from-a-replicaset
 */

/** The label by which a ReplicaSet tells its pods from the others of its Deployment. */
export const templateHashLabel = 'pod-template-hash';

/** Keeps the value of that label while a pod is released. */
export const releasedAnnotation = 'fleet.k3s/released-template-hash';

/** Not empty for a released pod. */
export const releasedHash = annotation(releasedAnnotation);

/** Of two ready pods, a ReplicaSet deletes the one with the lower cost. */
const deletionCost = 'controller.kubernetes.io/pod-deletion-cost';

export interface ReplicaSetOfPod {
  readonly uid: string;
  readonly templateHash: string;
}

interface NamedPod {
  readonly namespace: string;
  readonly name: string;
}

const inTime = (): string => `--request-timeout=${scaled(4)}s`;

/** One patch, because a ReplicaSet removes its owner reference from a pod that it controls and no longer selects. */
export function releaseScript(
  { namespace, name }: NamedPod,
  { uid, templateHash }: ReplicaSetOfPod,
): ShellScript {
  const metadata = {
    labels: { [templateHashLabel]: null },
    annotations: { [releasedAnnotation]: templateHash },
    ownerReferences: [{ uid, controller: false }],
  };
  return sh`${kubectl} patch pod ${name} -n ${namespace} -p ${JSON.stringify({ metadata })} ${inTime()}`;
}

/**
 * Takes a pod out of its Services while it still answers, by marking it as not ready like the node lifecycle controller does. Its
 * kubelet corrects the mark within 10 s (`syncPeriod` in pkg/kubelet/status), so nothing has to take it back.
 */
export function withdrawScript({ namespace, name }: NamedPod): ShellScript {
  const status = { conditions: [{ type: 'Ready', status: 'False', reason: 'ReplacedForDrain' }] };
  return sh`${kubectl} patch pod ${name} -n ${namespace} --subresource=status -p ${JSON.stringify({ status })} ${inTime()}`;
}

const pods = new ObjectTable({
  namespace: identity.namespace,
  name: identity.name,
  replicaSet: stringAt('.metadata.ownerReferences[?(@.kind=="ReplicaSet")].uid'),
  deletedAt: stringAt('.metadata.deletionTimestamp'),
  // As JSON, in which a user's text cannot begin another line.
  annotations: stringAt('.metadata.annotations'),
});

/** Prints `NAMESPACE NAME HASH UID [DELETED_AT]` for each released pod. The UID is `-` if its ReplicaSet has orphaned it. */
const onlyReleased = sh`awk -F '\\t' -v key=${`"${releasedAnnotation}":"`} 'match(${pods.awk('annotations')}, key "[a-z0-9]+\\"") {
  hash = substr(${pods.awk('annotations')}, RSTART + length(key), RLENGTH - length(key) - 1)
  print ${pods.awk('namespace')}, ${pods.awk('name')}, hash, (${pods.awk('replicaSet')} ~ /^[0-9a-f-]+$/ ? ${pods.awk('replicaSet')} : "-"), ${pods.awk('deletedAt')}
}'`;

const patchUpToHash = `{"metadata":{"annotations":{"${releasedAnnotation}":null},"labels":{"${templateHashLabel}":"`;

/**
 * Puts all released pods of a node back into their ReplicaSets, which then delete the replacements. Terminating pods too, because
 * `kubectl drain` refuses them without a controller. The script fails if a pod stays released.
 */
export function putBackScript(node: string): ShellScript {
  return sh`(
listed=$(${kubectlGet('pods', 20)} -A --field-selector ${`spec.nodeName=${node}`} ${pods.output}) || exit 1
printf '%s\\n' "$listed" | ${onlyReleased} | {
  status=0
  while read -r space pod hash owner deleted; do
    on_pod() { ${kubectl} "$@" -n "$space" < /dev/null > /dev/null; }
    if [ "$owner" = - ]; then owners=; else owners=',"ownerReferences":[{"uid":"'$owner'","controller":true}]'; fi
    costs= ends=0
    if [ -n "$deleted" ]; then ends=${scaled(30)}
    elif on_pod annotate pod "$pod" ${`${deletionCost}=2147483647`} ${inTime()} 2> /dev/null; then costs=1; fi
    if ! on_pod patch pod "$pod" -p "$(printf '%s%s"}%s}}' ${patchUpToHash} "$hash" "$owners")" ${inTime()} &&
      ! on_pod wait --for=delete "pod/$pod" "--timeout=\${ends}s" 2> /dev/null; then
      echo "the released pod $space/$pod cannot be put back into its ReplicaSet: remove the cause, or delete the pod" >&2
      status=1
    fi
    [ -z "$costs" ] || on_pod annotate pod "$pod" ${`${deletionCost}-`} ${inTime()} 2> /dev/null
  done
  exit "$status"
}
)`;
}
