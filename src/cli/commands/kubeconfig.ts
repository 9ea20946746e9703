import { fetchKubeconfig, installKubeconfig } from '../../k3s/kubeconfig/fetch-kubeconfig.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { onlyOne } from '../one-or-all.ts';
import { runChange } from '../operate.ts';
import { noticeContext } from '../options.ts';
import { showCluster } from '../show-cluster.ts';

/** Merges the cluster's kubeconfig into the user's, or prints it. */
export const kubeconfig: RunCommand = (invocation) => {
  if (!invocation.flags.has('print'))
    return runChange(invocation, { operation: installKubeconfig, onSuccess: showCluster(invocation) });
  return onlyOne(invocation, async (inventory) => {
    const context = noticeContext(invocation);
    invocation.console.revealed(await fetchKubeconfig(await loadCluster(inventory, context), context));
    return exit.ok;
  });
};
