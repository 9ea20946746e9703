/** The requests that a Service loses during an upgrade of a real k3s, by fleet and by k3s-ansible. */
import { realReleases, testedReleases } from '../test/fleet/k3s-artifacts.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { deployWebService, WebClient } from '../test/up/web-service.ts';
import { seconds, table, times } from './figures.ts';
import { playbookCommand, provideAnsible } from './k3s-ansible.ts';
import { type Command, timeOf } from './measure.ts';
import { fleetUp, nodesForCluster, writeUpgrade } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

const startS = 45;

/** Returns Markdown. Each run changes all nodes to the other of two patch versions. */
export async function outage(workbench: Workbench, checkout: string): Promise<string> {
  if (realReleases() === undefined) throw new Error('outage needs pods: set FLEET_TEST_K3S_DIR');
  await provideAnsible();
  const nodes = await nodesForCluster(workbench, 3, { ansible: true });
  try {
    const ansible = (playbook: string): Promise<Command> => playbookCommand(checkout, playbook, nodes);
    await timeOf(await ansible('site.yml'));
    const { first, patch } = testedReleases;
    const theirs = await measured(nodes, await ansible('upgrade.yml'), patch);
    // Takes the cluster over.
    await timeOf(fleetUp(workbench, nodes));
    const results = {
      "k3s-ansible's `upgrade.yml`, which drains no node": theirs,
      '`fleet up`, no drains': await measured(nodes, fleetUp(workbench, nodes), first),
      '`fleet up`, `drain: all`': await measured(nodes, fleetUp(workbench, nodes), patch, 'all'),
    };
    const rows = Object.entries(results).map(([title, { sent, failed, wallMs }]) => [
      title,
      `${failed} of ${sent}`,
      seconds([wallMs]),
      times(wallMs / theirs.wallMs),
    ]);
    return `\n### Two replicas that start in ${startS} s\n\n${table(['', 'failed requests', 'time', 'ratio'], rows)}`;
  } finally {
    await nodes.stop();
  }
}

/** Requests are counted until both replicas are back, which may be after the command has ended. */
async function measured(
  nodes: FakeFleet,
  command: Command,
  version: string,
  drain = 'minor',
): Promise<{ readonly sent: number; readonly failed: number; readonly wallMs: number }> {
  await writeUpgrade(nodes, version, drain);
  await deployWebService(nodes, startS);
  const client = new WebClient(nodes.node('server-1'));
  const wallMs = await timeOf(command);
  await deployWebService(nodes, startS);
  return { ...(await client.stop()), wallMs };
}
