import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import type { K3sNode } from '../facts/nodes.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { kubectl } from '../rules/paths.ts';
import { blockingBudgets, drainFailureText } from './drain-advice.ts';
import { ownsCordon, uncordon } from './rules/cordon.ts';

/** The exit status of a failed drain whose node is uncordoned. */
const uncordoned = 3;

/** The run may have been killed, so the script has its own deadline, and uncordons by itself. kubectl's timeout covers only the evictions. */
function drainScript({ settings }: Pick<K3sNodeView, 'settings'>, node: K3sNode): ShellScript {
  const { name } = node;
  const patch = JSON.stringify(uncordon(name, true).body);
  const flags = [
    '--ignore-daemonsets',
    `--timeout=${scaled(settings.drainTimeoutS)}s`,
    ...(settings.drainDeleteEmptyDir ? ['--delete-emptydir-data'] : []),
    ...(settings.drainForce ? ['--force'] : []),
  ];
  // Into a variable: kubectl would end at its next line if the run that reads it has been killed.
  return sh`said=$(timeout ${scaled(settings.drainTimeoutS + 20)} env ${kubectl} drain ${name} ${flags} 2>&1) && exit
status=1
${ownsCordon(node) ? sh`${kubectl} patch node ${name} --type=merge -p ${patch} --request-timeout=${scaled(20)}s > /dev/null 2>&1 && status=${uncordoned}` : sh`:`}
printf '%s\n' "$said" >&2
exit "$status"`;
}

/** Evicts the pods of a cordoned node that has no released pods. After a failure the node is uncordoned, if fleet has cordoned it. */
export function drainAction(
  view: Pick<K3sNodeView, 'settings'>,
  node: K3sNode,
  server: string | undefined,
): Run {
  const { name } = node;
  return {
    kind: 'run',
    what: `drain ${name}`,
    subject: dangerSubject('node-drain', name),
    danger: 'interrupts',
    host: server,
    restartable: true,
    deadlineMs: (view.settings.drainTimeoutS + 60) * 1000,
    script: drainScript(view, node),
    onFailure: {
      evidence: blockingBudgets(name),
      explain: ({ stderr, code }, budgets) =>
        drainFailureText(stderr, budgets, cordonText(name, ownsCordon(node), code === uncordoned)),
    },
  };
}

function cordonText(name: string, isOwn: boolean, isUndone: boolean): string {
  if (!isOwn) return `${name} stays cordoned, as it was before`;
  return isUndone
    ? `${name} was uncordoned; pods that were evicted stay where they are now`
    : `${name} stays cordoned: the uncordon request failed; run again`;
}
