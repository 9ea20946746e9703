import { isFile } from '../../ansible/inventory/control-machine.ts';
import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import { collectionPlaybook } from '../../ansible/playbook/collections.ts';
import { runPlaybook } from '../../k3s/adhoc/playbook.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { preparePlaybook } from '../../k3s/operation/playbook-run.ts';
import { configurationOf } from '../ansible-config.ts';
import type { RunCommand } from '../command.ts';
import { printListing, wantsListing } from '../list-instead.ts';
import { operate, runChange } from '../operate.ts';
import { inventoryOptions, noticeContext, runOptions } from '../options.ts';

/** The only bundled playbook without a dedicated command. */
const bundled = 'system-upgrade.yml';

/** Runs a custom playbook without a confirmation prompt, like ansible-playbook. */
export const play: RunCommand = async (invocation) => {
  const [file = ''] = invocation.arguments;
  const isBundled = file === bundled && !isFile(file);
  const path = isBundled
    ? bundledPlaybook(bundled)
    : (collectionPlaybook(file, configurationOf(invocation).searchPaths, process.cwd()) ?? file);
  const requirements = { playbook: path, needsCluster: false };
  if (!wantsListing(invocation))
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
