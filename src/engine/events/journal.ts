import { createWriteStream, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { kept } from '../../core/once-per.ts';
import { makePrivateFolder } from '../../core/state-folder.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { StampedEvent } from '../event.ts';
import { clusterInRunId } from './run-id.ts';

/** How many journals are kept of each cluster, and of all runs without a cluster together. */
const journalsPerCluster = 50;

/** The events of a run on disk, one JSON object in each line: `FOLDER/RUN.jsonl`. Past runs are shown again from it. */
export interface Journal {
  append(event: StampedEvent): void;
  close(): Promise<void>;
}

/**
 * Opens the journal of a run and removes the oldest ones of its cluster.
 * @param onLost called once if it cannot be written any more, for example on a full disk. The run continues
 */
export function openJournal(folder: string, runId: string, onLost: (error: Error) => void): Journal {
  makePrivateFolder(folder);
  for (const name of outdated(folder, clusterInRunId(runId) ?? '')) remove(join(folder, name));
  const path = join(folder, `${runId}.jsonl`);
  const stream = createWriteStream(path, { mode: 0o600, flags: 'ax' });
  stream.once('error', onLost);
  return {
    append: (event) => void stream.write(`${jsonText(event)}\n`),
    close: () => new Promise((resolve) => stream.end(() => resolve())),
  };
}

/** Another process may have removed the file already. A file that belongs to another user stays: the new journal matters more. */
function remove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {}
}

/** The journals to delete from a directory before the next journal of each cluster is written. */
interface Surplus {
  readonly byCluster: ReadonlyMap<string, readonly string[]>;
  /** Journals from fleet versions that did not record the cluster. They are deleted once there are enough newer ones, of any cluster. */
  readonly unnamed: readonly string[];
  /** The clusters whose surplus was already deleted. */
  readonly used: Set<string>;
}

/** A directory with 2,000 clusters has 100,000 journals, so a run over many clusters reads it only once. */
const surplusIn = new Map<string, Surplus>();

function outdated(folder: string, cluster: string): readonly string[] {
  const known = surplusIn.get(folder);
  const surplus = known === undefined || known.used.has(cluster) ? readSurplus(folder) : known;
  surplusIn.set(folder, surplus);
  const names = surplus.byCluster.get(cluster) ?? [];
  const unnamed = surplus.used.size === 0 ? surplus.unnamed : [];
  surplus.used.add(cluster);
  return [...names, ...unnamed];
}

function readSurplus(folder: string): Surplus {
  const names = readdirSync(folder)
    .filter((name) => name.endsWith('.jsonl'))
    .sort();
  const byCluster = new Map<string, string[]>();
  for (const name of names) {
    const cluster = clusterInRunId(name.slice(0, -'.jsonl'.length));
    if (cluster !== undefined) kept(byCluster, cluster, () => []).push(name);
  }
  const older = (all: readonly string[]): readonly string[] => all.slice(0, -(journalsPerCluster - 1));
  return {
    byCluster: new Map(
      [...byCluster]
        .map(([cluster, all]) => [cluster, older(all)] as const)
        .filter(([, all]) => all.length > 0),
    ),
    unnamed: older(names).filter((name) => /^\d{8}-\d{6}-[0-9a-f]{4}\.jsonl$/.test(name)),
    used: new Set(),
  };
}
