/**
 * Views over 10,000 clusters that draw to nowhere: their time, and the memory that they keep for clusters that have ended. Each cluster
 * has the events of a short run on three hosts, ten are in work at a time, and one in fifty fails.
 */

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ClusterRow } from '../src/clusters/cluster-row.ts';
import type { ErrorCode } from '../src/core/declare-error.ts';
import { ClustersJson } from '../src/ui/clusters-json.ts';
import { ClustersLines } from '../src/ui/clusters-lines.ts';
import { clustersPage } from '../src/ui/clusters-page.ts';
import { clustersTable } from '../src/ui/clusters-table.ts';
import { ClustersTerminal } from '../src/ui/clusters-terminal.ts';
import type { ClustersView } from '../src/ui/clusters-view.ts';
import { createPalette } from '../src/ui/color.ts';
import { tableText } from '../src/ui/table.ts';
import { recordedRun } from '../test/ui/recorded-run.ts';
import { digits, table } from './figures.ts';

const CLUSTERS = 10_000;
const AT_ONCE = 10;

const palette = createPalette(true);
let written = 0;
const write = (text: string): boolean => {
  written += text.length;
  return true;
};
const screen = { columns: 120, rows: 40, write } as NodeJS.WriteStream;
const views: Readonly<Record<string, () => ClustersView>> = {
  'live view': () => new ClustersTerminal({ command: 'up', palette, screen }),
  'plain lines': () => new ClustersLines({ command: 'up', palette, out: { write } }),
  'JSON lines': () => new ClustersJson({ command: 'up', out: { write } }),
};

interface Figures {
  readonly ms: number;
  /** What is kept for each cluster that has ended. */
  readonly bytes?: number;
  readonly written: number;
}

/** Returns Markdown. */
export function clustersViews(): string {
  const rows = [...Object.keys(views), 'table', 'page'].map((name) => {
    process.stderr.write(`bench: ${CLUSTERS} clusters, ${name}\n`);
    // A process for each, so that none finds the memory of another.
    const argv = ['--expose-gc', '--import', 'tsx', fileURLToPath(import.meta.url), name];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${name} ended with status ${status}: ${stderr}`);
    const { ms, bytes, written: characters } = JSON.parse(stdout) as Figures;
    return [
      name,
      `${digits(ms / 1000)} s`,
      bytes === undefined ? '' : `${Math.max(0, Math.round(bytes))} bytes`,
      `${digits(characters / 1e6)} MB`,
    ];
  });
  const head = ['', 'processor time', 'kept for each that has ended', 'written'];
  return `\n### Views over ${CLUSTERS} clusters\n\n${table(head, rows)}`;
}

function endOf(at: number): ClusterRow {
  const name = `shop-${at}`;
  const fault = {
    code: 'DISK_FULL' as ErrorCode,
    message: `no room on server${at}`,
    fix: 'Free some space: df -h',
  };
  return {
    name,
    inventory: `clusters/${name}.yml`,
    labels: { site: `site-${at % 50}` },
    versions: ['v1.36.3+k3s1'],
    ...(at % 50 === 0 ? { state: 'failed', fault } : { state: 'changed' }),
  };
}

async function follow(view: ClustersView): Promise<Figures> {
  const names = Array.from({ length: CLUSTERS }, (_, at) => `shop-${at}`);
  const before = heap();
  const begun = process.cpuUsage();
  view.begin(names);
  for (const [at, name] of names.entries()) {
    view.working(name);
    for (const event of recordedRun) view.event(name, event);
    if (at >= AT_ONCE) view.ended(endOf(at - AT_ONCE));
    // The live view draws from a timer.
    if (at % 100 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  const ms = cpuMs(begun);
  const bytes = (heap() - before) / CLUSTERS;
  await view.end();
  return { ms, bytes, written };
}

function draw(name: string): Figures {
  const rows = Array.from({ length: CLUSTERS }, (_, at) => endOf(at));
  const begun = process.cpuUsage();
  if (name === 'page') write(clustersPage(rows, new Date()));
  else write(tableText(clustersTable(rows), createPalette(false), 120));
  return { ms: cpuMs(begun), written };
}

function heap(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

function cpuMs(since: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1000;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const name = process.argv[2] ?? '';
  const view = views[name];
  process.stdout.write(JSON.stringify(view === undefined ? draw(name) : await follow(view())));
}
