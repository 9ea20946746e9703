import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { readNamedFile } from '../core/readable.ts';
import { count } from '../core/wording.ts';
import { note, type OperationContext } from '../k3s/operation/context.ts';
import { clusterFiles, removeClusterFiles, removeKubeconfigContext } from './cluster-folder.ts';
import { listMachineContainers, portsOf, removeCluster } from './containers.ts';
import { findDocker } from './engine.ts';
import { restoreInotifyLimit } from './inotify-limit.ts';
import { isTryInventory } from './inventory.ts';

/** Removes the containers of a cluster with their data, its files and its kubeconfig context. */
export async function removeTryCluster(cluster: string, context: OperationContext): Promise<void> {
  await findDocker();
  const all = await listMachineContainers();
  const machines = all.filter((machine) => machine.cluster === cluster);
  const { networkStays } = await removeCluster(cluster);
  const folder = machines[0]?.folder ?? resolve(cluster);
  await removeKubeconfigContext(cluster, machines.flatMap(portsOf));
  const path = join(folder, clusterFiles.inventory);
  if (existsSync(path) && isTryInventory(await readNamedFile(path))) await removeClusterFiles(folder);
  note(
    context,
    machines.length === 0
      ? `There is no cluster ${cluster}.`
      : `Removed ${cluster}: ${count(machines.length, 'machine')} with their data, ${folder}, and the kubeconfig context.`,
  );
  const inotifyNote = all.length === machines.length ? await restoreInotifyLimit() : undefined;
  if (inotifyNote !== undefined) note(context, inotifyNote);
  if (networkStays)
    note(
      context,
      `The network ${cluster} stays, because Docker reports it as in use; the next fleet try reuses it. To remove it, disconnect your containers from it, or restart Docker if there are none, then: docker network rm ${cluster}`,
    );
}
