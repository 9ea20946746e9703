/** A run on a cluster that is as the inventory says: `fleet up` beside the `site.yml` of k3s-ansible, on the same nodes. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { median, seconds, table, times } from './figures.ts';
import { measure, untilQuiet } from './measure.ts';
import { fleetUp, nodesForCluster } from './running-cluster.ts';
import { outcomeOf } from './tools.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

/** Runs of fleet for each of Ansible, which takes a hundred times as long. */
const runsOfFleet = 5;

/** Returns Markdown. With FLEET_TEST_K3S_DIR the nodes run a real k3s. */
export async function rerun(
  workbench: Workbench,
  { checkout, count, rounds }: { readonly checkout: string; readonly count: number; readonly rounds: number },
): Promise<string> {
  process.stderr.write(`bench: k3s-ansible and fleet on ${count} nodes\n`);
  await using nodes = await nodesForCluster(workbench, count, { ansible: true });
  const cpu = await cpuOfNodes(nodes);
  // The playbook writes to the control node too.
  const home = path.join(nodes.directory, 'home');
  await mkdir(home);
  const playbook = path.join(checkout, 'playbooks', 'site.yml');
  const run = { inventory: nodes.inventoryPath, playbook, forks: count };
  const { env, ...command } = await workbench.tools.playbook('ansible', run);
  const more = {
    HOME: home,
    ANSIBLE_ROLES_PATH: path.join(checkout, 'roles'),
    ANSIBLE_GATHERING: 'implicit',
  };
  const site = { ...command, env: { ...env, ...more } };
  const up = fleetUp(workbench, nodes);
  outcomeOf('ansible', await measure(site));
  const [ours, theirs]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    await untilQuiet(cpu);
    const reading = await measure(site);
    outcomeOf('ansible', reading);
    theirs.push(reading.wallMs);
    // fleet records that the playbook has restarted k3s.
    outcomeOf('fleet', await measure(up));
    for (let again = 0; again < runsOfFleet; again += 1) {
      await untilQuiet(cpu);
      const own = await measure(up);
      if (outcomeOf('fleet', own).changed > 0) throw new Error(`fleet changed something:\n${own.stderr}`);
      ours.push(own.wallMs);
    }
  }
  const row = [seconds(ours), seconds(theirs), times(median(theirs) / median(ours))];
  return `\n### Another run on ${count} nodes\n\n${table(['`fleet up`', '`site.yml`', 'ratio'], [row])}`;
}
