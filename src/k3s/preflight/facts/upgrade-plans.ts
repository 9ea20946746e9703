import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { identity, kubectlGet, ObjectTable, type RowOf, stringAt } from '../../facts/kubectl-get.ts';

const plans = new ObjectTable({
  namespace: identity.namespace,
  name: identity.name,
  image: stringAt('.spec.upgrade.image'),
  version: stringAt('.spec.version'),
  channel: stringAt('.spec.channel'),
});

export type UpgradePlan = RowOf<typeof plans>;

/** The Plans of system-upgrade-controller; none if it is not installed. @see https://docs.k3s.io/upgrades/automated */
export const upgradePlans: Fact<readonly UpgradePlan[]> = {
  key: 'k3s:upgrade-plans',
  sh: sh`${kubectlGet('plans.upgrade.cattle.io')} -A ${plans.output}`,
  parse: ({ stdout }) => plans.rows(stdout),
  volatile: true,
};
