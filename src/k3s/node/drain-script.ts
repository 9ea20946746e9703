import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import {
  cordonAnnotation,
  drainAnnotation,
  drainBaselineAnnotation,
  type K3sNode,
  unfinishedMove,
} from '../facts/nodes.ts';
import { kubectl } from '../rules/paths.ts';
import type { K3sNodeView } from './node.ts';
import { putBackScript } from './released-pods.ts';

/**
 * Sets the cordon and its annotation in one request. If a run ended between two requests, fleet could not recognize its own
 * cordon.
 */
function marks(annotations: Readonly<Record<string, string | null>>, unschedulable?: true | null): string {
  return JSON.stringify({
    metadata: { annotations },
    ...(unschedulable === undefined ? {} : { spec: { unschedulable } }),
  });
}

export function cordonScript(name: string): ShellScript {
  return sh`${kubectl} patch node ${name} --type=merge -p ${marks({ [cordonAnnotation]: 'fleet' }, true)} > /dev/null`;
}

/** Precedes the release of a pod, so that a later run looks for it also on a node that somebody else has cordoned. */
export function markMoveScript(name: string): ShellScript {
  return sh`${kubectl} patch node ${name} --type=merge -p ${marks({ [drainAnnotation]: unfinishedMove })} > /dev/null`;
}

export function drainBaselineScript(name: string, baseline: string): ShellScript {
  return sh`${kubectl} patch node ${name} --type=merge -p ${marks({ [drainBaselineAnnotation]: baseline })} > /dev/null`;
}

/** The purpose of a drain after which the Node is deleted. Until then the Node keeps the baseline of the drain. */
export const forRemoval = 'removal';

/** Whether the cordon for a drain is fleet's to set and to remove. */
export function ownsCordon({ unschedulable, cordonedByFleet }: K3sNode): boolean {
  return !unschedulable || cordonedByFleet;
}

/** Removes the cordon if fleet set it. @param drainedFor what stays of the drain's annotation */
function unmarkScript(name: string, cordonedByFleet: boolean, drainedFor: string | null = null): ShellScript {
  const patch = marks(
    { [cordonAnnotation]: null, [drainAnnotation]: drainedFor },
    cordonedByFleet ? null : undefined,
  );
  return sh`${kubectl} patch node ${name} --type=merge -p ${patch}`;
}

/** Ends the script if a pod stays released. The cordon goes anyway: the webhook that refuses the patch may need this node. */
function putBackOrExit(name: string, cordonedByFleet: boolean): ShellScript {
  return sh`${putBackScript(name)} || { ${unmarkScript(name, cordonedByFleet, unfinishedMove)} > /dev/null; exit 1; }`;
}

/** Puts the node's released pods back, and removes the drain annotations, and the cordon if fleet set it. */
export function uncordonScript(name: string, cordonedByFleet: boolean): ShellScript {
  return sh`${putBackOrExit(name, cordonedByFleet)}
${unmarkScript(name, cordonedByFleet)}`;
}

/** Prints each budget as `NAMESPACE NAME ALLOWED SELECTOR`, with the selector in the syntax of kubectl's -l. */
const budgets = `{{range .items}}{{.metadata.namespace}} {{.metadata.name}} {{.status.disruptionsAllowed}} \
{{with .spec.selector}}{{range $key, $value := .matchLabels}}{{$key}}={{$value}},{{end}}\
{{range .matchExpressions}}\
{{if eq .operator "In"}}{{.key}} in ({{range $i, $value := .values}}{{if $i}},{{end}}{{$value}}{{end}}),{{end}}\
{{if eq .operator "NotIn"}}{{.key}} notin ({{range $i, $value := .values}}{{if $i}},{{end}}{{$value}}{{end}}),{{end}}\
{{if eq .operator "Exists"}}{{.key}},{{end}}\
{{if eq .operator "DoesNotExist"}}!{{.key}},{{end}}\
{{end}}{{end}}{{"\\n"}}{{end}}`;

/** Reports which budget protects which pod, because kubectl names only the pod. */
const blockingBudgets = sh`${kubectl} get poddisruptionbudgets -A -o go-template=${budgets} 2> /dev/null | while read -r space budget allowed selector; do
    [ "$allowed" = 0 ] || continue
    ${kubectl} get pods -n "$space" -l "\${selector%,}" --field-selector "spec.nodeName=$node" -o name 2> /dev/null | while read -r pod; do
      echo "the PodDisruptionBudget $space/$budget allows no disruptions, and blocks the eviction of \${pod#pod/} on $node" >&2
    done
  done`;

/**
 * Longhorn manages the PodDisruptionBudgets of its instance managers itself, so adding pods does not help.
 * @see https://longhorn.io/docs/latest/maintenance/maintenance/#node-drain-policy-recommendations
 */
const longhornAdvice =
  'Longhorn blocks the drain while this node has the last healthy replica of a volume, or an attached volume. Wait for rebuilds, give such volumes a second replica, or set node-drain-policy in Longhorn to block-for-eviction-if-contains-last-replica.';

/**
 * Cordons the node, puts its released pods back, and evicts its pods. After a failure the node is uncordoned, and the last line of stderr
 * has the fix. kubectl's own timeout covers only the evictions, and the run that would end a hanging request may have been killed.
 * @param purpose what the node is drained for: a k3s version, `reboot` or `removal`
 */
export function drainScript(
  { settings }: Pick<K3sNodeView, 'settings'>,
  name: string,
  purpose: string,
  cordons: boolean,
): ShellScript {
  const flags = [
    '--ignore-daemonsets',
    `--timeout=${scaled(settings.drainTimeoutS)}s`,
    ...(settings.drainDeleteEmptyDir ? ['--delete-emptydir-data'] : []),
    ...(settings.drainForce ? ['--force'] : []),
  ];
  const annotations = [
    `${drainAnnotation}=${purpose}`,
    ...(purpose === forRemoval ? [] : [`${drainBaselineAnnotation}-`]),
  ];
  return sh`node=${name}
${cordons ? sh`${cordonScript(name)} || exit 1` : sh`:`}
${putBackOrExit(name, cordons)}
if said=$(timeout ${scaled(settings.drainTimeoutS + 20)} env ${kubectl} drain "$node" ${flags} 2>&1); then
  ${kubectl} annotate node "$node" --overwrite ${annotations} > /dev/null
  exit
fi
printf '%s\n' "$said" | grep -iE 'error|cannot' | tail -n 3 >&2
case $said in
*'declare no controller'* | *'not managed by'*) fix='No controller will recreate these pods: delete them yourself, or set drain_force: true to lose them.' ;;
*'local storage'*) fix='Eviction deletes their emptyDir volumes: move that data, or set drain_delete_emptydir: true.' ;;
*'"instance-manager-'*'disruption budget'*) fix=${longhornAdvice}
  ${blockingBudgets} ;;
*'disruption budget'*) fix='Make the PodDisruptionBudget allow a disruption: repair or delete its pods that are not ready, or set its unhealthyPodEvictionPolicy. If all are ready, add a replica, or set drain: false for this host.'
  ${blockingBudgets} ;;
*'admission webhook'*) fix='An admission webhook holds the eviction back: remove the cause that it names, or raise drain_timeout if it needs longer.'
  printf '%s\n' "$said" | grep 'will retry.*admission webhook' | tail -n 1 >&2 ;;
*) fix='If a pod needs longer to terminate, raise drain_timeout; drain: false leaves the pods of this host alone.' ;;
esac
${cordons ? sh`if ${unmarkScript(name, true)} > /dev/null 2>&1; then echo "$node was uncordoned; pods that were evicted stay where they are now" >&2; else echo "$node stays cordoned: the uncordon request failed; run again" >&2; fi` : sh`echo "$node stays cordoned, as it was before" >&2`}
echo "$fix" >&2
exit 1`;
}

/** Drains a node through a server, and cordons it unless somebody else has. */
export function drainAction(
  view: Pick<K3sNodeView, 'settings'>,
  node: K3sNode,
  purpose: string,
  server: string | undefined,
): Run {
  return {
    kind: 'run',
    what: `drain ${node.name}`,
    subject: dangerSubject('node-drain', node.name),
    danger: 'interrupts',
    host: server,
    restartable: true,
    deadlineMs: (view.settings.drainTimeoutS + 60) * 1000,
    script: drainScript(view, node.name, purpose, ownsCordon(node)),
  };
}
