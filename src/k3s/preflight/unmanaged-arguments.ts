import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import { askConfigFiles, desiredSettings } from '../node-view/host-settings.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import { settingValues } from '../rules/effective-setting.ts';
import { configPath } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { removedArguments } from '../settings/component-removals.ts';
import { hostFileArgumentRemoved } from './error-codes.ts';

/**
 * Finds removed arguments of Kubernetes components in config files on the host that the inventory does not manage.
 * @param mayRefuse for an argument with which k3s would not start. Otherwise it only warns
 */
export function unmanagedArgumentsCheck(
  node: K3sNodeView,
  desired: K3sVersion,
  mayRefuse: boolean,
): ImpactCheck {
  return impactCheck(askConfigFiles(), (files) => {
    const found = removedArguments(node.role, desiredSettings(node, files), desired)
      .filter(({ setting, value }) => !settingValues(setting, writtenSettings(node)).includes(value))
      .map(({ setting, value, because, fix, isFatal }) => {
        const part = files.parts.findLast(({ text }) =>
          settingValues(setting, { args: [], env: new Map(), configs: [configOf(text)] }).includes(value),
        );
        const path = part === undefined ? configPath : `${configPath}.d/${part.name}`;
        const problem = hostFileArgumentRemoved({ setting, path, reason: because, correction: fix });
        return { problem, isRefused: isFatal && mayRefuse };
      });
    return {
      refusals: found.flatMap(({ problem, isRefused }) => (isRefused ? [problem] : [])),
      warnings: found.flatMap(({ problem, isRefused }) => (isRefused ? [] : [problem])),
    };
  });
}
