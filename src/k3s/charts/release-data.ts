import type { Wait } from '../../engine/action.ts';
import { checkDeletion, keepInUpgrade } from '../facts/deletion-verdicts.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { listReleases } from './facts/helm-releases.ts';
import { preparation } from './preparation.ts';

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
