import { nameList } from '../../core/wording.ts';
import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sVersion } from '../rules/version.ts';
import { type UpgradePlan, upgradePlans } from './facts/upgrade-plans.ts';

/** Warns of Plans of system-upgrade-controller that install another k3s version than fleet does. */
export function upgradeControllerCheck(server: string, desired: K3sVersion): ImpactCheck {
  return impactCheck({ plans: askEach([server], upgradePlans) }, ({ plans }) => {
    const conflicts = (plans.get(server) ?? []).flatMap((plan) => conflictOf(plan, desired) ?? []);
    if (conflicts.length === 0) return {};
    const warning = {
      code: 'UPGRADE_CONTROLLER',
      message: `system-upgrade-controller also sets the k3s version: ${nameList(conflicts)}, while fleet installs ${desired.text}`,
      fix: 'Set the same version in k3s_version and in the Plans, or delete them: kubectl delete plans.upgrade.cattle.io NAME -n NAMESPACE.',
    };
    return { warnings: [warning] };
  });
}

function conflictOf(
  { namespace, name, image, version, channel }: UpgradePlan,
  desired: K3sVersion,
): string | undefined {
  // The controller also upgrades operating systems.
  if (!/k3s-upgrade|[+-]k3s\d|update\.k3s\.io/.test(`${image} ${version} ${channel}`)) return undefined;
  // A version overrides the channel, and may be written as an image tag.
  if (version.replace('-k3s', '+k3s') === desired.text) return undefined;
  // The URL of a channel may contain credentials.
  return `the Plan ${namespace}/${name} ${version === '' ? 'follows a channel' : `asks for ${version}`}`;
}
