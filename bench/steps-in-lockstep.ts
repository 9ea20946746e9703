/** A hundred changing tasks on several hosts, which all finish one task before the next begins. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { stringify } from 'yaml';
import { distantInventory } from './distance.ts';
import { measure, measureQuietly, type Reading } from './measure.ts';
import { startNodesWithPython } from './nodes-with-python.ts';
import { comparison, turned } from './steps-on-one-host.ts';
import { outcomeOf, type Tool } from './tools.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const contenders: readonly Tool[] = ['fleet', 'mitogen'];

const hundred = Array.from({ length: 100 }, (_, index) => index);

const playbooks: Readonly<Record<string, readonly object[]>> = {
  '100 × `command: /bin/true`': hundred.map(() => ({ command: '/bin/true' })),
  '100 × `copy` of a new file': hundred.map((index) => ({
    copy: { dest: `/srv/bench/${index}`, content: `${index}\n`, mode: '0644' },
  })),
};

interface Options {
  readonly count: number;
  readonly rounds: number;
  /** The added round-trip times, in ms. */
  readonly distances: readonly number[];
}

/** Returns Markdown. */
export async function stepsInLockstep(workbench: Workbench, options: Options): Promise<string> {
  const { count, rounds, distances } = options;
  const nodes = await startNodesWithPython(count);
  try {
    const cpu = await cpuOfNodes(nodes);
    const playbook = path.join(workbench.folder, 'lockstep.yml');
    let text = '';
    for (const distance of distances) {
      const away = distance === 0 ? undefined : await distantInventory(nodes, distance);
      const inventory = away?.inventory ?? nodes.inventoryPath;
      const run = async (tool: Tool, countsTrips = false): Promise<Reading> => {
        await Promise.all(nodes.nodes.map((node) => nodes.exec(node, 'rm -rf /srv/bench; mkdir /srv/bench')));
        const command = await workbench.tools.playbook(tool, {
          inventory,
          playbook,
          forks: count,
          countsTrips,
        });
        const reading = await (countsTrips ? measure(command) : measureQuietly(command, { nodes: cpu }));
        const { changed } = outcomeOf(tool, reading);
        if (changed !== count * hundred.length) throw new Error(`${tool} made ${changed} changes`);
        return reading;
      };
      try {
        for (const [title, tasks] of Object.entries(playbooks)) {
          await writeFile(playbook, stringify([{ hosts: 'all', become: true, gather_facts: false, tasks }]));
          const counted = new Map([['fleet', await run('fleet', true)]]);
          const readings = new Map<string, Reading[]>(contenders.map((tool) => [tool, []]));
          for (let round = 0; round < rounds; round += 1)
            for (const tool of turned(contenders, round)) readings.get(tool)?.push(await run(tool));
          text += `\n### ${title}, ${count} hosts, round trip ${distance} ms\n\n${comparison(readings, counted)}`;
        }
      } finally {
        await away?.close();
      }
    }
    return text;
  } finally {
    await nodes.stop();
  }
}
