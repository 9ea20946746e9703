import { stringify } from 'yaml';
import { visible } from '../../core/terminal-text.ts';
import { gatherFacts } from '../../k3s/adhoc/hosts.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { safeJson } from '../../ui/json.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { inventoryOptions, noticeContext } from '../options.ts';

/** Shows the facts of each host, under Ansible's names. */
export const facts: RunCommand = async (invocation) => {
  const { settings, console } = invocation;
  const context = noticeContext(invocation);
  const loaded = await loadCluster(inventoryOptions(invocation), context, { needsCluster: false });
  const { byHost, errors } = await gatherFacts(loaded, { pattern: invocation.arguments[0] }, context);
  if (settings.output === 'json') console.asIs(safeJson(byHost, 2));
  else if (Object.keys(byHost).length > 0) console.asIs(visible(stringify(byHost)).trimEnd());
  console.errors(errors);
  return errors.length === 0 ? exit.ok : exit.failed;
};
