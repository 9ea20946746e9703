/**
 * `npm run bench`: fleet beside Ansible and mitogen, on the same nodes. With names of parts, only these run: `npm run bench -- startup steps
 * up no-op plan-cost hosts push` (`no-op` is `up` without its first runs), and `--nodes 5,20`, `--rounds 5`, `--quick`. Results are
 * printed as Markdown.
 */

import { availableParallelism, cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { repositoryRoot, runCommand } from '../test/fleet/docker.ts';
import { againstCommit } from './against-commit.ts';
import { clusterSize } from './cluster-size.ts';
import { clusterUp } from './cluster-up.ts';
import { clustersInWaves } from './clusters-in-waves.ts';
import { statusOfClusters } from './clusters-status.ts';
import { clustersViews } from './clusters-views.ts';
import { connecting } from './connect.ts';
import { gatheringFacts } from './facts.ts';
import { firstInstallation } from './first-installation.ts';
import { inventories } from './inventories.ts';
import { checkoutOf, k3sAnsible } from './k3s-ansible.ts';
import { neverWait } from './measure.ts';
import { outage } from './outage.ts';
import { planCost } from './plan-cost.ts';
import { pushing } from './push.ts';
import { queueOverhead } from './queue-overhead.ts';
import { queueScale } from './queue-scale.ts';
import { rerun } from './rerun.ts';
import { startup } from './startup.ts';
import { stepsInLockstep } from './steps-in-lockstep.ts';
import { stepsOnOneHost } from './steps-on-one-host.ts';
import { type Workbench, withWorkbench } from './workbench.ts';
import { workloadPoll } from './workload-poll.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** For the parts that compare several numbers of nodes, and otherwise use their own. */
    nodes: { type: 'string' },
    /** For `against`, `rollout` and `outage`. */
    commit: { type: 'string', default: 'HEAD' },
    /** For `k3s-ansible`, `rerun` and `outage`. */
    checkout: { type: 'string' },
    servers: { type: 'string', default: '1' },
    /** For `steps` and `lockstep`: without added latency. `steps` then has only its first playbook. */
    short: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '5' },
    /** One round, also on a busy machine, to test the benchmarks themselves. */
    quick: { type: 'boolean', default: false },
  },
});
const parts =
  positionals.length > 0
    ? positionals
    : ['startup', 'steps', 'up', 'first-server', 'connect', 'facts', 'push'];
const rounds = values.quick ? 1 : Number(values.rounds);
const say = (text: string): boolean => process.stdout.write(text);

if (values.quick) neverWait();
await withWorkbench(async (workbench) => {
  say(await machine(workbench));
  for (const part of parts) await measured(part, workbench);
});

async function measured(part: string, workbench: Workbench): Promise<void> {
  switch (part) {
    case 'startup':
      say(await startup(workbench, { rounds: values.quick ? 5 : 31 }));
      return;
    case 'steps':
      say(
        await stepsOnOneHost(workbench, {
          rounds,
          distances: values.short ? [0] : [0, 20],
          playbookCount: values.short ? 1 : undefined,
        }),
      );
      return;
    case 'lockstep':
      for (const count of counts([8]))
        say(await stepsInLockstep(workbench, { count, rounds, distances: values.short ? [0] : [0, 20] }));
      return;
    case 'up':
    case 'no-op':
      for (const count of counts([5, 20])) {
        say(
          await clusterUp(workbench, {
            count,
            firstRounds: part === 'no-op' ? 0 : Math.min(rounds, count > 10 ? 2 : 3),
            noOpRounds: Math.min(rounds, count > 10 ? 3 : 5),
          }),
        );
      }
      return;
    case 'plan-cost':
      for (const count of counts([1, 16])) say(await planCost(workbench, { count, rounds }));
      return;
    case 'hosts':
      say(await clusterSize(workbench, { counts: counts([10, 100, 1000]), rounds }));
      return;
    case 'rerun':
      for (const count of counts([3, 20]))
        say(await rerun(workbench, { checkout: checkoutOf(values.checkout), count, rounds }));
      return;
    case 'against':
      say(await againstCommit(workbench, { commit: values.commit, rounds, distances: [0, 20] }));
      return;
    case 'rollout':
      say(await againstCommit(workbench, { commit: values.commit, rounds, distances: [], rollouts: true }));
      return;
    case 'outage':
      say(await outage(workbench, { checkout: checkoutOf(values.checkout), commit: values.commit }));
      return;
    case 'poll':
      say(await workloadPoll(workbench, rounds));
      return;
    case 'first-server':
      for (const count of counts([1, 3])) say(await firstInstallation(workbench, { count, rounds }));
      return;
    case 'k3s-ansible':
      say(
        await k3sAnsible(workbench, {
          checkout: checkoutOf(values.checkout),
          servers: Number(values.servers),
          rounds,
        }),
      );
      return;
    case 'connect':
      say(await connecting(workbench, { counts: values.quick ? [1, 5] : [1, 10, 50], rounds }));
      return;
    case 'facts':
      say(await gatheringFacts(workbench, { counts: values.quick ? [1, 5] : [1, 10, 50], rounds }));
      return;
    case 'inventories':
      say(
        await inventories(workbench.packed, [
          [1000, 1],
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
    case 'queue':
      for (const count of counts(values.quick ? [2] : [20, 50]))
        say(await queueOverhead(workbench, { count, rounds }));
      return;
    case 'workers':
      say(
        await queueScale(
          workbench,
          values.quick ? { clusters: 200, counts: [1, 8] } : { clusters: 10_000, counts: [8, 4, 2, 1] },
        ),
      );
      return;
    case 'push':
      say(
        await pushing(
          workbench,
          values.quick
            ? { counts: [1, 3], rounds: 1, megabytes: 20 }
            : { counts: counts([1, 4, 8]), rounds: Math.min(rounds, 3), megabytes: 250 },
        ),
      );
      return;
    default:
      throw new Error(
        `unknown part ${part}; the parts are startup, steps, lockstep, up, no-op, plan-cost, hosts, rerun, first-server, against, rollout, outage, poll, k3s-ansible, connect, facts, inventories, clusters, status-all, queue, workers, push`,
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
