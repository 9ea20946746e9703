/** Playbooks of somebody's checkout, run unchanged by `fleet play` and by ansible-core 2.18 on equal nodes. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import {
  ansibleDirectory,
  installAnsible,
  installPythonPackage,
} from '../test/ansible/oracle/install-ansible.ts';
import { type FakeFleet, type NodesWanted, startNodes } from '../test/fleet/nodes.ts';
import { median, seconds, table, times } from './figures.ts';
import { type Command, measure, untilQuiet } from './measure.ts';
import { turned } from './steps-on-one-host.ts';
import {
  statusDifferences,
  statusesFromAnsible,
  statusesFromFleet,
  type TaskStatuses,
} from './task-statuses.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const runners = ['fleet', 'Ansible'] as const;
type Runner = (typeof runners)[number];

export interface PlaybookRun {
  readonly label: string;
  /** Relative to the checkout. */
  readonly playbook: string;
  /** Variables of the inventory for this run. */
  readonly vars: Readonly<Record<string, unknown>>;
}

export interface Comparison {
  /** The working directory of both tools, so that they read its ansible.cfg. */
  readonly checkout: string;
  readonly nodes: NodesWanted;
  /** Run one after the other on the same nodes. */
  readonly runs: readonly PlaybookRun[];
  readonly rounds: number;
}

interface Result {
  readonly wallMs: number;
  readonly statuses: TaskStatuses;
}

export async function provideAnsible(): Promise<void> {
  await installAnsible('2.18');
  // For the filters of ansible.utils.
  await installPythonPackage('netaddr', 'netaddr==1.3.0');
}

/** Returns Markdown: the times of each run, and the tasks whose statuses differ in any round. */
export async function comparePlaybooks(workbench: Workbench, comparison: Comparison): Promise<string> {
  await provideAnsible();
  const rounds: Record<Runner, (readonly Result[])[]> = { fleet: [], Ansible: [] };
  for (let round = 0; round < comparison.rounds; round += 1) {
    for (const runner of turned(runners, round))
      rounds[runner].push(await runAll(runner, workbench, comparison));
  }
  const lines: string[] = [];
  const rows = comparison.runs.map(({ label }, index) => {
    const resultsOf = (runner: Runner): readonly Result[] =>
      rounds[runner].flatMap((results) => results[index] ?? []);
    const [ours, theirs] = [resultsOf('fleet'), resultsOf('Ansible')];
    const differences = new Set(
      ours.flatMap(({ statuses }, round) =>
        statusDifferences(statuses, theirs[round]?.statuses ?? new Map()),
      ),
    );
    lines.push(...[...differences].map((difference) => `- ${label}, ${difference}\n`));
    const [oursMs, theirsMs] = [ours.map(({ wallMs }) => wallMs), theirs.map(({ wallMs }) => wallMs)];
    const ratio = times(median(theirsMs) / median(oursMs));
    const count = theirs[0]?.statuses.size;
    return [label, seconds(oursMs), seconds(theirsMs), ratio, `${differences.size} of ${count}`];
  });
  const head = ['', 'fleet', 'Ansible', 'ratio', 'tasks on hosts with another status'];
  return `${table(head, rows)}\n${lines.join('')}`;
}

async function runAll(
  runner: Runner,
  workbench: Workbench,
  comparison: Comparison,
): Promise<readonly Result[]> {
  const nodes = await startNodes({ ...comparison.nodes, ansible: true });
  try {
    const cpu = await cpuOfNodes(nodes);
    const results: Result[] = [];
    for (const { label, playbook, vars } of comparison.runs) {
      process.stderr.write(`bench: ${label}, ${runner}\n`);
      await nodes.writeInventory(vars);
      await untilQuiet(cpu);
      const command = await commandOf(runner, workbench, nodes, playbook);
      const { code, stdout, stderr, wallMs } = await measure({ ...command, cwd: comparison.checkout });
      if (code !== 0) throw new Error(`${label} failed with ${runner}:\n${stdout.slice(-4000)}${stderr}`);
      results.push({
        wallMs,
        statuses: (runner === 'fleet' ? statusesFromFleet : statusesFromAnsible)(stdout),
      });
    }
    return results;
  } finally {
    await nodes.stop();
  }
}

export async function commandOf(
  runner: Runner,
  workbench: Workbench,
  nodes: FakeFleet,
  playbook: string,
): Promise<Command> {
  // Playbooks write to the control machine too, for instance to ~/.kube/config.
  const home = path.join(nodes.directory, 'home');
  await mkdir(home, { recursive: true });
  const args = [playbook, '-i', nodes.inventoryPath];
  if (runner === 'fleet')
    return {
      argv: ['node', workbench.packed.entry, 'play', ...args, '--output', 'json'],
      env: { HOME: home },
    };
  const packages = path.join(ansibleDirectory, '2.18');
  return {
    argv: ['python3', path.join(packages, 'bin', 'ansible-playbook'), ...args],
    env: {
      HOME: home,
      PYTHONPATH: `${packages}:${path.join(ansibleDirectory, 'netaddr')}`,
      LC_ALL: 'C.UTF-8',
      ANSIBLE_COLLECTIONS_PATH: path.join(ansibleDirectory, 'collections'),
      ANSIBLE_STDOUT_CALLBACK: 'ansible.posix.json',
      ANSIBLE_PYTHON_INTERPRETER: '/usr/bin/python3',
      ANSIBLE_PIPELINING: 'true',
    },
  };
}
