import { type ShellScript, sh } from '../../core/shell.ts';
import type { Wait } from '../../engine/action.ts';
import { markRows } from '../facts/deletion-check.ts';
import { checkedTable, resourcePolicy } from '../facts/deletion-rules.ts';
import { checkDeletion, keepInUpgrade } from '../facts/deletion-verdicts.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { listReleases } from './facts/helm-releases.ts';
import { preparation } from './preparation.ts';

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
export function protectRelease({ name, namespace }: Chart): Wait {
  return preparation(
    `the data of the release ${name} to be protected`,
    async (api) =>
      (await listReleases(api, { namespace, name })).size === 0
        ? []
        : keepInUpgrade(await checkDeletion(api, [], { withReleases: true }), name),
    { isOneRound: true },
  );
}
