/** This checkout beside an earlier commit of fleet, on the same nodes: what a change of the engine costs. */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { stringify } from 'yaml';
import type { StampedEvent } from '../src/engine/event.ts';
import {
  airgapFolder,
  defaultK3sVersion,
  k3sArtifacts,
  testedReleases,
} from '../test/fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../test/fleet/nodes.ts';
import { distantInventory } from './distance.ts';
import { median, seconds, table, times } from './figures.ts';
import { type Command, measure, type Reading, untilQuiet } from './measure.ts';
import { packCommit } from './packed-fleet.ts';
import { withoutAddons } from './running-cluster.ts';
import { mixedTask, turned } from './steps-on-one-host.ts';
import { outcomeOf, tripsText } from './tools.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const versions = ['now', 'before'] as const;
type Version = (typeof versions)[number];

const hundred = Array.from({ length: 100 }, (_, index) => index);

const emptied = 'rm -rf /srv/bench /etc/sysctl.d/60-bench-*; mkdir -p /srv/bench';

/** `reset` runs on the node before each run, so that every task changes something. */
const playbooks: readonly { readonly title: string; readonly reset?: string; readonly tasks: object[] }[] = [
  { title: '100 × command', tasks: hundred.map(() => ({ command: '/bin/true' })) },
  {
    title: '100 × copy, new files',
    reset: emptied,
    tasks: hundred.map((index) => ({ copy: { dest: `/srv/bench/${index}`, content: `${index}\n` } })),
  },
  {
    title: '100 × lineinfile, 100 files',
    reset: `${emptied}; for n in $(seq 0 99); do echo one > /srv/bench/$n; done`,
    tasks: hundred.map((index) => ({ lineinfile: { path: `/srv/bench/${index}`, line: 'two' } })),
  },
  { title: '100 × file, copy, lineinfile, sysctl', reset: emptied, tasks: hundred.map(mixedTask) },
  { title: 'the same, nothing to change', tasks: hundred.map(mixedTask) },
];

interface Options {
  readonly commit: string;
  readonly rounds: number;
  readonly distances: readonly number[];
  /** Also changes the version of a running cluster. */
  readonly rollouts?: boolean;
}

/** Returns Markdown. */
export async function againstCommit(workbench: Workbench, options: Options): Promise<string> {
  const folder = path.join(workbench.folder, 'before');
  await mkdir(folder);
  const entries = { now: workbench.packed.entry, before: (await packCommit(options.commit, folder)).entry };
  const comparison = new Comparison(workbench, entries, options.rounds);
  for (const distance of options.distances) {
    await comparison.steps(distance);
    await comparison.ups(distance);
  }
  if (options.rollouts === true) await comparison.rollouts();
  const head = [
    '',
    'round trip',
    'now',
    options.commit,
    'ratio',
    'of processor time',
    'round trips per host',
    options.commit,
  ];
  return `\n### Beside commit ${options.commit}, ${defaultK3sVersion}\n\n${table(head, comparison.rows)}`;
}

class Comparison {
  readonly rows: string[][] = [];

  constructor(
    private readonly workbench: Workbench,
    private readonly entries: Readonly<Record<Version, string>>,
    private readonly rounds: number,
  ) {}

  async steps(distance: number): Promise<void> {
    await onNodes({ servers: 1 }, distance, async (nodes, inventory) => {
      for (const { title, reset = ':', tasks } of playbooks) {
        const playbook = path.join(this.workbench.folder, 'steps.yml');
        await writeFile(playbook, stringify([{ hosts: 'server', become: true, gather_facts: false, tasks }]));
        const readings = new Readings();
        for (let round = 0; round < this.rounds; round += 1) {
          for (const version of turned(versions, round)) {
            await nodes.exec(nodes.node('server-1'), reset);
            readings.add(version, await this.#timed(version, nodes, ['play', playbook, '-i', inventory]));
          }
        }
        this.rows.push(readings.row(title, distance));
      }
    });
  }

  async ups(distance: number): Promise<void> {
    const vars = { airgap_dir: await airgapFolder(await k3sArtifacts(), defaultK3sVersion) };
    const [first, again] = [new Readings(), new Readings()];
    for (let round = 0; round < this.rounds; round += 1) {
      for (const version of turned(versions, round)) {
        await onNodes({ servers: 1, agents: 2, vars }, distance, async (nodes, inventory) => {
          const kubeconfig = `kubeconfig=${path.join(nodes.directory, 'kubeconfig')}`;
          const up = ['up', '--yes', '-i', inventory, '-e', kubeconfig];
          first.add(version, await this.#timed(version, nodes, up));
          // The second run may still wait for the add-ons, and record that they have started.
          await this.#timed(version, nodes, up);
          for (const other of turned(versions, round)) again.add(other, await this.#timed(other, nodes, up));
        });
      }
    }
    this.rows.push(
      first.row('first `up`, 1 + 2 nodes', distance),
      again.row('`up`, nothing to change', distance),
    );
  }

  /** Each run changes all nodes to the other of two patch versions, with drains. CoreDNS is the workload. */
  async rollouts(): Promise<void> {
    const releases = [testedReleases.first, testedReleases.patch];
    const { directory } = await k3sArtifacts(releases);
    const kubeconfig = path.join(this.workbench.folder, 'kubeconfig-rollouts');
    const vars = { airgap_dir: directory, drain: 'all', server_config_yaml: withoutAddons, kubeconfig };
    const [rollout, withoutPods, again] = [new Readings(), new Readings(), new Readings()];
    await onNodes({ servers: 1, agents: 2, vars }, 0, async (nodes, inventory) => {
      const up = (version: Version): Promise<Reading> =>
        this.#timed(version, nodes, ['up', '--yes', '-i', inventory]);
      await up('before');
      for (let round = 0; round < this.rounds; round += 1) {
        for (const version of turned(versions, round)) {
          await nodes.writeInventory({ k3s_version: releases.reverse()[0] });
          const reading = await up(version);
          rollout.add(version, reading);
          withoutPods.add(version, { ...reading, wallMs: reading.wallMs - waitedForPodsMs(reading) });
          await up(version);
          for (const other of [...versions, ...versions.toReversed()]) again.add(other, await up(other));
        }
      }
    });
    this.rows.push(
      rollout.row('another version with drains, 1 + 2 nodes', 0),
      withoutPods.row('– without the waits for pods', 0),
      again.row('`up`, nothing to change', 0),
    );
  }

  /** The processor time is that of the command and the nodes together. */
  async #timed(version: Version, nodes: FakeFleet, args: readonly string[]): Promise<Reading> {
    process.stderr.write(`bench: ${version}: fleet ${args[0]}\n`);
    const cpu = await cpuOfNodes(nodes);
    await untilQuiet(cpu);
    const before = cpu.cpuMs();
    const command: Command = {
      argv: ['node', this.entries[version], ...args, '--output', 'json'],
      cwd: nodes.directory,
    };
    const reading = await measure(command);
    return { ...reading, cpuMs: reading.cpuMs + cpu.cpuMs() - before };
  }
}

/** From each poll that found a pod missing to the end of that wait. The first poll of a gate is not part of it. */
function waitedForPodsMs({ stdout }: Reading): number {
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as StampedEvent);
  return events.reduce((sum, event, index) => {
    const isForPods = 'what' in event && ['the workloads', 'cluster DNS'].includes(String(event.what));
    return isForPods ? sum + Date.parse(events[index + 1]?.at ?? event.at) - Date.parse(event.at) : sum;
  }, 0);
}

class Readings {
  readonly #all: Record<Version, (Reading & { readonly trips: readonly number[] })[]> = {
    now: [],
    before: [],
  };

  /** @throws Error if the run has failed */
  add(version: Version, reading: Reading): void {
    this.#all[version].push({ ...reading, trips: outcomeOf('fleet', reading).roundTrips ?? [] });
  }

  row(title: string, distance: number): string[] {
    const all = (version: Version, of: 'wallMs' | 'cpuMs'): number[] =>
      this.#all[version].map((one) => one[of]);
    const ratio = (of: 'wallMs' | 'cpuMs'): string =>
      times(median(all('now', of)) / median(all('before', of)));
    return [
      title,
      `${distance} ms`,
      ...versions.map((version) => seconds(all(version, 'wallMs'))),
      ratio('wallMs'),
      ratio('cpuMs'),
      ...versions.map((version) => tripsText(this.#all[version].flatMap(({ trips }) => trips))),
    ];
  }
}

/** Works on new nodes at a distance, and removes them. */
async function onNodes(
  desired: Parameters<typeof startNodes>[0],
  distance: number,
  work: (nodes: FakeFleet, inventory: string) => Promise<void>,
): Promise<void> {
  const nodes = await startNodes(desired);
  const away = distance === 0 ? undefined : await distantInventory(nodes, distance);
  try {
    // A real k3s must find no registry.
    for (const node of nodes.nodes) await nodes.exec(node, 'echo nameserver 127.0.0.1 > /etc/resolv.conf');
    await work(nodes, away?.inventory ?? nodes.inventoryPath);
  } finally {
    await away?.close();
    await nodes.stop();
  }
}
