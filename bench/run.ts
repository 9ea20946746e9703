/**
 * `npm run bench`: fleet beside Ansible and mitogen, on the same nodes. With names of parts, only these run: `npm run bench -- startup steps
 * plan-cost hosts`, and `--nodes 5,20`, `--rounds 5`, `--quick`. Results are printed as Markdown.
 */

import { availableParallelism, cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { repositoryRoot, runCommand } from '../test/fleet/docker.ts';
import { realReleases } from '../test/fleet/k3s-artifacts.ts';
import { backups } from './backups.ts';
import { clusterSize } from './cluster-size.ts';
import { clustersInWaves } from './clusters-in-waves.ts';
import { statusOfClusters } from './clusters-status.ts';
import { clustersViews } from './clusters-views.ts';
import { firstInstallation } from './first-installation.ts';
import { inventories } from './inventories.ts';
import { checkoutOf } from './k3s-ansible.ts';
import { neverWait } from './measure.ts';
import { outage } from './outage.ts';
import { planCost } from './plan-cost.ts';
import { quietCommands } from './quiet-commands.ts';
import { rerun } from './rerun.ts';
import { rolloutQueries } from './rollout-queries.ts';
import { slowLink } from './slow-link.ts';
import { startup } from './startup.ts';
import { stepsOnOneHost } from './steps-on-one-host.ts';
import { volumeMoves } from './volume-moves.ts';
import { type Workbench, withWorkbench } from './workbench.ts';
import { workloadPoll } from './workload-poll.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** For the parts that compare several numbers of nodes, and otherwise use their own. */
    nodes: { type: 'string' },
    /** For `install`: how many of the nodes are servers. */
    servers: { type: 'string', default: '1' },
    /** For `install`, `slow-link`, `rollout`, `rerun`, `quiet` and `hosts`: the `dist/fleet.js` of another build. */
    beside: { type: 'string', multiple: true, default: [] },
    /** Of k3s-ansible: for `install`, `rerun` and `outage`. */
    checkout: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    /** One round, also on a busy machine, to test the benchmarks themselves. */
    quick: { type: 'boolean', default: false },
  },
});
const parts =
  positionals.length > 0
    ? positionals
    : [...(realReleases() === undefined ? [] : ['install']), 'startup', 'steps', 'plan-cost', 'hosts'];
const rounds = values.quick ? 1 : Number(values.rounds);
const checkout = values.checkout === undefined ? undefined : checkoutOf(values.checkout);
const say = (text: string): boolean => process.stdout.write(text);

if (values.quick) neverWait();
await withWorkbench(values.beside, async (workbench) => {
  say(await machine(workbench));
  for (const part of parts) await measured(part, workbench);
});

async function measured(part: string, workbench: Workbench): Promise<void> {
  switch (part) {
    case 'install':
      for (const count of counts([3]))
        say(await firstInstallation(workbench, { count, servers: Number(values.servers), rounds, checkout }));
      return measured('slow-link', workbench);
    case 'slow-link':
      for (const count of counts([3])) say(await slowLink(workbench, count, rounds));
      return;
    case 'startup':
      say(await startup(workbench, { rounds: values.quick ? 5 : 31 }));
      return;
    case 'steps':
      say(await stepsOnOneHost(workbench, rounds));
      return;
    case 'plan-cost':
      for (const count of counts([3])) say(await planCost(workbench, { count, rounds }));
      return;
    case 'quiet':
      say(await quietCommands(workbench, rounds));
      return;
    case 'hosts':
      say(await clusterSize(workbench, { counts: counts([10, 100, 1000]), rounds }));
      return;
    case 'rerun':
      for (const count of counts([3])) say(await rerun(workbench, { checkout, count, rounds }));
      return;
    case 'rollout':
      say(await rolloutQueries(workbench, rounds));
      return;
    case 'outage':
      say(await outage(workbench, checkoutOf(values.checkout)));
      return;
    case 'volumes':
      say(await volumeMoves(workbench, rounds));
      return;
    case 'backups':
      say(await backups(workbench, rounds));
      return;
    case 'poll':
      say(await workloadPoll(workbench, rounds));
      return;
    case 'inventories':
      say(
        await inventories(workbench.packed, [
          [10_000, 1],
          [10_000, 10],
        ]),
      );
      return;
    case 'clusters':
      say(clustersViews());
      say(clustersInWaves());
      return;
    case 'status-all':
      for (const count of counts([values.quick ? 3 : 50]))
        say(await statusOfClusters(workbench, { count, rounds: Math.min(rounds, 3) }));
      return;
    default:
      throw new Error(
        `unknown part ${part}; the parts are install, slow-link, rollout, startup, steps, plan-cost, quiet, hosts, rerun, outage, volumes, backups, poll, inventories, clusters, status-all`,
      );
  }
}

/** The numbers of nodes to measure with. */
function counts(usual: readonly number[]): readonly number[] {
  return values.nodes === undefined ? usual : values.nodes.split(',').map(Number);
}

async function machine({ tools }: Workbench): Promise<string> {
  const says = async (command: string, ...args: string[]): Promise<string> =>
    (await runCommand(command, args, { cwd: repositoryRoot })).stdout.trim();
  const versions = await Promise.all([
    says('git', 'describe', '--always', '--dirty'),
    says('ssh', '-V').then(async (text) => text || (await runCommand('ssh', ['-V'])).stderr.trim()),
  ]);
  return [
    `${new Date().toISOString().slice(0, 10)}: ${availableParallelism()} cores (${cpus()[0]?.model}), ${Math.round(totalmem() / 1e9)} GB, `,
    `Node ${process.version}, fleet ${versions[0]}, ${tools.peers.versions}, ${versions[1]}.\n`,
  ].join('');
}
