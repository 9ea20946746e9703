/** A cluster of one server and its agents in which fleet finds nothing to change. */
import path from 'node:path';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import { type FakeFleet, type NodesWanted, startNodes } from '../test/fleet/nodes.ts';
import { type Command, measure } from './measure.ts';
import { outcomeOf } from './tools.ts';
import type { Workbench } from './workbench.ts';

/** The nodes reach no registry, so these would never start. */
export const withoutAddons = 'disable: [traefik, servicelb, metrics-server, local-storage]\n';

/** Nodes with an inventory, but without k3s. */
export async function nodesForCluster(
  { folder }: Workbench,
  count: number,
  {
    servers = 1,
    vars: moreVars,
    ...more
  }: Pick<NodesWanted, 'ansible' | 'mounts' | 'vars'> & { readonly servers?: number } = {},
): Promise<FakeFleet> {
  const vars = {
    airgap_dir: await airgapFolder(await k3sArtifacts(), defaultK3sVersion),
    server_config_yaml: withoutAddons,
    kubeconfig: path.join(folder, `kubeconfig-${Date.now()}`),
    cluster_context: 'bench',
    ...moreVars,
  };
  return startNodes({ servers, agents: count - servers, vars, ...more });
}

export async function writeUpgrade(nodes: FakeFleet, version: string, drain: string): Promise<void> {
  const airgap = await airgapFolder(await k3sArtifacts([version]), version);
  await nodes.writeInventory({ k3s_version: version, airgap_dir: airgap, drain });
}

export function fleetUp(
  { packed }: Pick<Workbench, 'packed'>,
  { inventoryPath, directory }: FakeFleet,
): Command {
  return { argv: ['node', packed.entry, 'up', '--yes', '-i', inventoryPath], cwd: directory };
}

export async function runningCluster(
  workbench: Workbench,
  count: number,
  vars: NodesWanted['vars'] = {},
): Promise<FakeFleet> {
  process.stderr.write(`bench: a cluster of ${count} nodes\n`);
  const nodes = await nodesForCluster(workbench, count, { vars });
  try {
    // The second run records that the add-ons have started. Until then each plan looks at their pods.
    for (let run = 0; run < 2; run += 1) outcomeOf('fleet', await measure(fleetUp(workbench, nodes)));
    return nodes;
  } catch (error) {
    await nodes.stop();
    throw error;
  }
}
