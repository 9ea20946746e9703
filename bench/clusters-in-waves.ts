/**
 * `upgrade --all` over 10,000 inventories in one folder, with a runner that returns at once: what it takes to read them, to check them and
 * to put them into waves, and the memory that is kept for clusters that wait or have ended.
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { loadAll } from '../src/cli/all-clusters.ts';
import { Console } from '../src/cli/console.ts';
import { exit } from '../src/cli/exit-codes.ts';
import { parseCommandLine } from '../src/cli/parse.ts';
import { settingsFrom } from '../src/cli/settings.ts';
import type { MemberOperation } from '../src/clusters/run-on-member.ts';
import { digits, megabytes, table } from './figures.ts';

const CLUSTERS = 10_000;

interface Moment {
  readonly wallMs: number;
  readonly cpuMs: number;
  /** Heap and buffers after a garbage collection. */
  readonly kept: number;
}

interface Figures {
  /** From the start until the first cluster is worked on. */
  readonly read: Moment;
  /** From then on until the last one is. */
  readonly worked: Moment;
  readonly peakRss: number;
}

/** Returns Markdown. */
export function clustersInWaves(): string {
  process.stderr.write(`bench: ${CLUSTERS} clusters in waves\n`);
  const folder = mkdtempSync(path.join(tmpdir(), 'fleet-bench-clusters-'));
  try {
    // A process for itself, because the garbage collector is called.
    const argv = ['--expose-gc', '--import', 'tsx', fileURLToPath(import.meta.url), folder];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${CLUSTERS} clusters ended with status ${status}: ${stderr}`);
    const { read, worked, peakRss } = JSON.parse(stdout) as Figures;
    const row = (name: string, { wallMs, cpuMs, kept }: Moment): readonly string[] => [
      name,
      `${digits(wallMs / 1000)} s`,
      `${digits(cpuMs / 1000)} s`,
      `${digits(kept / CLUSTERS / 1000)} kB`,
    ];
    const rows = [row('read, checked and put into waves', read), row('worked on', worked)];
    const head = ['', 'wall', 'processor time', 'then kept for each cluster'];
    return `\n### ${CLUSTERS} clusters in waves\n\n${table(head, rows)}\nPeak memory: ${megabytes(peakRss)}\n`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Inventories of one server each, of which every hundredth is a canary. */
function writeShops(folder: string, count: number): void {
  mkdirSync(path.join(folder, 'group_vars'), { recursive: true });
  const write = (name: string, text: string): void => writeFileSync(path.join(folder, name), text);
  write('group_vars/all.yml', 'k3s_version: v1.36.3+k3s1\ntoken: q7Vd2mXw9LbT4hRz\nansible_user: debian\n');
  write('waves.yml', 'waves:\n  - clusters: tier=canary\n  - clusters: all\n    batch: 20%\n');
  for (let at = 0; at < count; at += 1) {
    const labels = `{site: site-${at % 50}, tier: ${at % 100 === 0 ? 'canary' : 'main'}}`;
    const host = `server${at}: {ansible_host: 10.1.${at >> 8}.${at & 255}}`;
    write(`shop-${at}.yml`, `server:\n  hosts:\n    ${host}\n  vars:\n    cluster_labels: ${labels}\n`);
  }
}

/** The command as `fleet` itself starts it, but for what it does to a cluster. */
async function upgrade(folder: string, operation: MemberOperation): Promise<void> {
  const { command, own, shared } = parseCommandLine(['upgrade', '--all', '--yes', '-i', folder]);
  const settings = settingsFrom(shared, {});
  const errors: string[] = [];
  const streams = {
    stdout: { write: () => {} },
    stderr: { write: (text: string) => errors.length < 20 && errors.push(text) },
    env: {},
  };
  const console = new Console(settings, streams);
  const all = await loadAll({
    command,
    arguments: [],
    trailing: undefined,
    typed: {},
    settings,
    flags: own,
    console,
    logins: {},
  });
  const code = await all.change(operation);
  if (code !== exit.ok) throw new Error(`it ended with exit code ${code}: ${errors.join('')}`);
}

async function measured(folder: string): Promise<Figures> {
  // The record of what is done is written below the current folder.
  process.chdir(folder);
  writeShops('few', 20);
  writeShops('many', CLUSTERS);
  // What is loaded and compiled once belongs to no cluster.
  await upgrade('few', async () => ({ status: 'unchanged' }));
  const before = kept();
  let since = { at: performance.now(), cpu: process.cpuUsage() };
  const moment = (): Moment => {
    const { user, system } = process.cpuUsage(since.cpu);
    const found = {
      wallMs: performance.now() - since.at,
      cpuMs: (user + system) / 1000,
      kept: kept() - before,
    };
    since = { at: performance.now(), cpu: process.cpuUsage() };
    return found;
  };
  let begun = 0;
  const moments: Moment[] = [];
  await upgrade('many', async () => {
    begun += 1;
    if (begun === 1 || begun === CLUSTERS) moments.push(moment());
    return { status: 'unchanged' };
  });
  const [read, worked] = moments;
  if (read === undefined || worked === undefined) throw new Error(`only ${begun} clusters were worked on`);
  return { read, worked, peakRss: process.resourceUsage().maxRSS * 1024 };
}

function kept(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  process.stdout.write(JSON.stringify(await measured(process.argv[2] ?? '')));
