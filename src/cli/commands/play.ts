import { isFile } from '../../ansible/inventory/control-machine.ts';
import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import { collectionPlaybook } from '../../ansible/playbook/collections.ts';
import { runPlaybook } from '../../k3s/adhoc/playbook.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { preparePlaybook } from '../../k3s/operation/playbook-run.ts';
import { configurationOf } from '../ansible-config.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { printListing, wantsListing } from '../list-instead.ts';
import { operate, runChange } from '../operate.ts';
import { inventoryOptions, noticeContext, runOptions } from '../options.ts';

/** The only bundled playbook without a dedicated command. */
const bundled = 'system-upgrade.yml';

function pathOf(file: string, invocation: Invocation): string {
  if (file === bundled && !isFile(file)) return bundledPlaybook(bundled);
  return collectionPlaybook(file, configurationOf(invocation).searchPaths, process.cwd()) ?? file;
}

/** Runs a custom playbook without a confirmation prompt, like ansible-playbook. */
export const play: RunCommand = async (invocation) => {
  const paths = invocation.arguments.map((file) => pathOf(file, invocation));
  if (invocation.flags.has('syntaxCheck'))
    return (await import('../syntax-check.ts')).syntaxCheck(invocation, paths);
  const [path = ''] = paths;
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
