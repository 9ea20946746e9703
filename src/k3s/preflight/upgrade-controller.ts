import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sVersion } from '../rules/version.ts';
import { upgradeControllerConflict } from './error-codes.ts';
import { type UpgradePlan, upgradePlans } from './facts/upgrade-plans.ts';

/** Warns of Plans of system-upgrade-controller that install another k3s version than fleet does. */
export function upgradeControllerCheck(server: string, desired: K3sVersion): ImpactCheck {
  return impactCheck({ plans: askEach([server], upgradePlans) }, ({ plans }) => {
    const conflicts = (plans.get(server) ?? []).filter((plan) => installsOtherVersion(plan, desired));
    if (conflicts.length === 0) return {};
    return {
      warnings: [
        upgradeControllerConflict({
          version: desired.text,
          plans: conflicts.map(({ namespace, name, version }) => ({ namespace, name, version })),
        }),
      ],
    };
  });
}

function installsOtherVersion({ image, version, channel }: UpgradePlan, desired: K3sVersion): boolean {
  // The controller also upgrades operating systems.
  if (!/k3s-upgrade|[+-]k3s\d|update\.k3s\.io/.test(`${image} ${version} ${channel}`)) return false;
  // A version overrides the channel, and may be written as an image tag.
  return version.replace('-k3s', '+k3s') !== desired.text;
}
