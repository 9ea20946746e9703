/** A hundred commands on one host. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { stringify } from 'yaml';
import { comparedTimes } from './figures.ts';
import { type Command, measure, measureQuietly, turned } from './measure.ts';
import { startNodesWithPython } from './nodes-with-python.ts';
import { outcomeOf, tools } from './tools.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const title = '100 × `command: /bin/true`';
const tasks = Array.from({ length: 100 }, (_, index) => ({ name: `Command ${index}`, command: '/bin/true' }));
const pyinfraOperations = `from pyinfra.operations import server
for index in range(100):
    server.shell(name=f"Command {index}", commands=["/bin/true"])
`;

/** Returns Markdown. */
export async function stepsOnOneHost(workbench: Workbench, rounds: number): Promise<string> {
  process.stderr.write(`bench: ${title}\n`);
  await using nodes = await startNodesWithPython(1);
  const cpu = await cpuOfNodes(nodes);
  const playbook = path.join(workbench.folder, 'commands.yml');
  await writeFile(playbook, stringify([{ hosts: 'server', become: true, gather_facts: false, tasks }]));
  const runs: { name: string; command: Command; timesMs: number[] }[] = [];
  for (const name of tools) {
    const command = await workbench.tools.playbook(name, {
      inventory: nodes.inventoryPath,
      playbook,
      forks: 1,
    });
    // Fills the tool's caches.
    outcomeOf(name, await measure(command));
    runs.push({ name, command, timesMs: [] });
  }
  runs.push({
    name: 'pyinfra',
    command: await workbench.tools.pyinfra(nodes, pyinfraOperations),
    timesMs: [],
  });
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, command, timesMs } of turned(runs, round)) {
      const { code, stderr, wallMs } = await measureQuietly(command, { nodes: cpu });
      if (code !== 0) throw new Error(`${name} failed:\n${stderr.slice(-4000)}`);
      timesMs.push(wallMs);
    }
  }
  return `\n### ${title}\n\n${comparedTimes(runs)}`;
}
