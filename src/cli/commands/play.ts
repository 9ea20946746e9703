import { isFile } from '../../ansible/inventory/control-machine.ts';
import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import { runPlaybook } from '../../k3s/adhoc/playbook.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { preparePlaybook } from '../../k3s/operation/playbook-run.ts';
import type { RunCommand } from '../command.ts';
import { listsInstead, printListing } from '../list-instead.ts';
import { operate, runChange } from '../operate.ts';
import { inventoryOptions, noticeContext, runOptions } from '../options.ts';

/** The one bundled playbook that has no command of its own. */
const bundled = 'system-upgrade.yml';

/** Runs a playbook of the user. It asks nothing, like ansible-playbook. */
export const play: RunCommand = async (invocation) => {
  const [file = ''] = invocation.arguments;
  const isOurs = file === bundled && !isFile(file);
  const path = isOurs ? bundledPlaybook(bundled) : file;
  const requirements = { playbook: path, needsCluster: false };
  if (!listsInstead(invocation))
    return runChange(invocation, {
      requirements,
      operation: (loaded, options, context) => runPlaybook(loaded, { ...options, path }, context),
    });
  const loaded = await loadCluster(inventoryOptions(invocation), noticeContext(invocation), requirements);
  const { plays } = await operate(invocation, (context) =>
    preparePlaybook(loaded, { command: 'play', path }, runOptions(invocation), context),
  );
  return printListing(invocation, plays);
};
