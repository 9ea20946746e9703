import { type ShellScript, sh } from '../../core/shell.ts';
import { deletionCheck, markRows } from '../facts/deletion-check.ts';
import { checkedTable, resourcePolicy } from '../facts/deletion-rules.ts';
import { kubectlGet } from '../facts/kubectl-get.ts';
import type { Chart } from '../inventory/charts/chart.ts';

/**
 * Reads the output of `check_deletion`, and keeps an upgrade from deleting the objects with data of a release. An upgrade reads the
 * annotation from the live object. An uninstall reads it from the chart, and so still deletes them.
 * @param release a shell word
 */
export function keepReleaseData(release: ShellScript): ShellScript {
  const isUnprotected = `${checkedTable.awk('dataReason')} != "" && ${checkedTable.awk('resourcePolicy')} != "keep"`;
  return sh`awk -F '\\t' -v release=${release} '${checkedTable.awk('release')} == release' |
${markRows(isUnprotected, ['annotate', `${resourcePolicy}=keep`])}`;
}

/** To be run before Helm upgrades a release, also one that was installed by hand: it deletes what the chart no longer renders. */
export function protectRelease({ name, namespace }: Chart): ShellScript {
  return sh`revisions=$(${kubectlGet('secrets')} -n ${namespace} -l ${`owner=helm,name=${name}`} -o name) || exit 1
if [ -n "$revisions" ]; then
${deletionCheck}
checked=$(check_deletion '' releases) || exit 1
printf '%s\\n' "$checked" | ${keepReleaseData(sh`${name}`)} || exit 1
fi`;
}
