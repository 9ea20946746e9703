import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import { askConfigFiles, desiredSettings } from '../node/host-settings.ts';
import type { K3sNodeView } from '../node/node.ts';
import { writtenSettings } from '../node/written-settings.ts';
import { removedArguments } from '../rules/component-removals.ts';
import { configOf } from '../rules/config-text.ts';
import { settingValues } from '../rules/effective-setting.ts';
import { configPath } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { hostFileArgumentRemoved } from './error-codes.ts';

/** Warns of removed arguments of Kubernetes components in config files on the host that the inventory does not manage. */
export function unmanagedArgumentsCheck(node: K3sNodeView, desired: K3sVersion): ImpactCheck {
  return impactCheck(askConfigFiles(), (files) => ({
    warnings: removedArguments(node.role, desiredSettings(node, files), desired)
      .filter(({ setting, value }) => !settingValues(setting, writtenSettings(node)).includes(value))
      .map(({ setting, value, because, fix }) => {
        const part = files.parts.findLast(({ text }) =>
          settingValues(setting, { args: [], env: new Map(), configs: [configOf(text)] }).includes(value),
        );
        const path = part === undefined ? configPath : `${configPath}.d/${part.name}`;
        return hostFileArgumentRemoved({ setting, path, reason: because, correction: fix });
      }),
  }));
}
