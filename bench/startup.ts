/** The time to start: commands that do little else. */
import { digits, median, table } from './figures.ts';
import { measure, type Reading, turned, untilQuiet } from './measure.ts';
import type { Workbench } from './workbench.ts';

/** Returns Markdown. */
export async function startup(workbench: Workbench, options: { readonly rounds: number }): Promise<string> {
  process.stderr.write('bench: starting\n');
  const fleet = (line: string): readonly [string, ...string[]] => [
    'node',
    workbench.packed.entry,
    ...line.split(' '),
  ];
  const commands: Readonly<Record<string, readonly [string, ...string[]]>> = {
    'node -e 0': ['node', '-e', '0'],
    'fleet --version': fleet('--version'),
    'fleet help up': fleet('help up'),
    'Tab after `fleet up --`': fleet('__complete -- up --'),
    'fleet run … -- true': fleet('run -i localhost, -c local -- true'),
    'ansible --version': [`${workbench.tools.peers.bin}/ansible`, '--version'],
  };
  const names = Object.keys(commands);
  const readings = new Map<string, Reading[]>(names.map((name) => [name, []]));
  await untilQuiet();
  for (let round = 0; round < options.rounds; round += 1) {
    for (const name of turned(names, round)) {
      const reading = await measure({ argv: commands[name] ?? ['false'] });
      if (reading.code !== 0) throw new Error(`${name} ended with status ${reading.code}`);
      readings.get(name)?.push(reading);
    }
  }
  const medians = (key: 'wallMs' | 'cpuMs') => (name: string) =>
    median((readings.get(name) ?? []).map((reading) => reading[key]));
  const [wall, cpu] = [medians('wallMs'), medians('cpuMs')];
  const rows = names.map((name) => [
    name,
    `${digits(wall(name))} ms`,
    `${digits(wall(name) - wall('node -e 0'))} ms`,
    `${digits(cpu(name) - cpu('node -e 0'))} ms`,
  ]);
  const head = ['', 'time', 'above `node -e 0`', 'processor time above it'];
  return `\n### Starting\n\n${table(head, rows)}`;
}
