import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';

/** Missing fields are empty. */
export interface UpgradePlan {
  readonly namespace: string;
  readonly name: string;
  readonly image: string;
  readonly version: string;
  readonly channel: string;
}

interface PlanSpec {
  readonly upgrade?: { readonly image?: string };
  readonly version?: string;
  readonly channel?: string;
}

/** The Plans of system-upgrade-controller; none if it is not installed. @see https://docs.k3s.io/upgrades/automated */
export const upgradePlans: ApiFact<readonly UpgradePlan[]> = {
  key: 'k3s:upgrade-plans',
  read: async (api) =>
    (await api.listIfServed({ path: apiPath('upgrade.cattle.io/v1', 'plans'), pick: planOf })) ?? [],
  unavailable: () => [],
  volatile: true,
};

function planOf({ metadata: { namespace = '', name }, spec = {} }: ApiObject<PlanSpec>): UpgradePlan {
  const { upgrade, version = '', channel = '' } = spec;
  return { namespace, name, image: upgrade?.image ?? '', version, channel };
}
