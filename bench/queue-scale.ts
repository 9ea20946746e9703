/** `upgrade --all` over thousands of inventories, on workers whose operation only waits. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { bundleProgram } from '../scripts/bundle.ts';
import { repositoryRoot } from '../test/fleet/docker.ts';
import { writeShops } from './clusters-in-waves.ts';
import { digits, megabytes, seconds, table } from './figures.ts';
import { measure, untilQuiet } from './measure.ts';
import { pushAll, QueueWorkers } from './queue-workers.ts';
import type { Workbench } from './workbench.ts';

const WAIT_MS = 1_000;
const JOBS_PER_WORKER = 10;

/** Returns Markdown. @param counts the numbers of workers */
export async function queueScale(
  { packed, folder }: Workbench,
  { clusters, counts }: { readonly clusters: number; readonly counts: readonly number[] },
): Promise<string> {
  const clone = path.join(folder, 'shops');
  writeShops(path.join(clone, 'clusters'), clusters);
  await writeFile(path.join(clone, 'clusters', 'waves.yml'), 'at_once: 1000\nwaves:\n  - clusters: all\n');
  await pushAll(clone);
  const worker = path.join(folder, 'worker.mjs');
  await bundleProgram(path.join(repositoryRoot, 'test', 'queue', 'steered-worker.ts'), worker);
  const rows: string[][] = [];
  for (const count of counts) {
    process.stderr.write(`bench: ${clusters} clusters on ${count} workers\n`);
    const args = [worker, 'all', String(JOBS_PER_WORKER)];
    await using workers = await QueueWorkers.start(clone, count, args, { WAIT_MS: String(WAIT_MS) });
    await untilQuiet();
    const before = workers.cpuMs();
    const argv = ['node', packed.entry, 'upgrade', '--all', '--yes', '-i', 'clusters'] as const;
    const { code, wallMs, cpuMs, peakRss, stdout, stderr } = await measure(
      { argv, cwd: clone, env: workers.env },
      { sampleMemory: true },
    );
    const started = new Set(stderr.match(/^shop-\d+: started$/gm)).size;
    if (code !== 0 || started !== clusters)
      throw new Error(`${started} clusters started, exit code ${code}:\n${(stdout + stderr).slice(-2000)}`);
    rows.push([
      String(count),
      seconds([wallMs]),
      digits(wallMs / ((clusters * WAIT_MS) / (count * JOBS_PER_WORKER))),
      seconds([cpuMs]),
      seconds([workers.cpuMs() - before]),
      megabytes(peakRss),
      megabytes(workers.redisPeak()),
    ]);
    process.stderr.write(`bench:   ${rows.at(-1)?.join(', ')}\n`);
  }
  const head = [
    'workers',
    'time',
    'times the waiting',
    'CPU of the command',
    'of workers and Redis',
    'memory of the command',
    'of Redis',
  ];
  return `\n### ${clusters} clusters that wait ${WAIT_MS} ms, ${JOBS_PER_WORKER} at a time per worker\n\n${table(head, rows)}`;
}
