import { commaParts } from '../../core/words.ts';
import { upgradeCluster } from '../../k3s/upgrade/upgrade.ts';
import type { RunCommand } from '../command.ts';
import { runChange } from '../operate.ts';
import { showCluster } from '../show-cluster.ts';

export const upgrade: RunCommand = (invocation) => {
  const { flags, console } = invocation;
  const to = flags.text('to');
  const path = flags.text('upgradePath');
  const upgradePath = path === undefined || path === 'auto' ? path : commaParts(path);
  return runChange(invocation, {
    requirements: { overrides: to === undefined ? undefined : { k3s_version: to } },
    operation: (loaded, options, context) => upgradeCluster(loaded, { ...options, to, upgradePath }, context),
    onSuccess: (outcome) => {
      if (to !== undefined)
        console.note(`Now set k3s_version: ${to} in the inventory, which the next fleet up follows.`);
      showCluster(invocation)(outcome);
    },
  });
};
