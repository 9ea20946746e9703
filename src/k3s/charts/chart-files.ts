import { type ControlFile, candidatesFor, controlFile } from '../../ansible/facts/control-file.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import type { ControlFact } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { chartFileUnreadable } from './error-codes.ts';

/** The local files and directories that charts reference, by the path as written in the inventory. */
export type ChartFiles = ReadonlyMap<string, ControlFile>;

type SearchContext = Pick<HostView, 'vars' | 'searchPath'>;

/** A relative path means a file beside the inventory, or else one on the search path of the playbook. */
function placesOf({ vars, searchPath }: SearchContext): readonly string[] {
  const folder = vars.get('inventory_dir');
  return [...(typeof folder === 'string' ? [folder] : []), ...searchPath];
}

export function chartFile(path: string, host: SearchContext): ControlFact<ControlFile> {
  return controlFile(path, placesOf(host), 'files');
}

/** Where `chartFile` searches, in order. */
export function chartFileCandidates(path: string, host: SearchContext): readonly string[] {
  return candidatesFor(path, placesOf(host), 'files');
}

export function chartFiles(charts: readonly Chart[], host: SearchContext): ControlFact<ChartFiles> {
  const facts = [...new Set(charts.filter(({ state }) => state === 'present').flatMap(pathsOf))].map(
    (path) => [path, chartFile(path, host)] as const,
  );
  return {
    key: `chart-files:${facts.map(([, { key }]) => key).join(' ')}`,
    read: async () =>
      new Map(await Promise.all(facts.map(async ([path, { read }]) => [path, await read()] as const))),
  };
}

export function pathsOf({ valuesFiles, source, access }: Chart): readonly string[] {
  return [...valuesFiles, ...(source.from === 'path' ? [source.path] : []), ...[access.caFile ?? []].flat()];
}

/** @throws FleetError FILE_UNREADABLE */
export function fileOf(
  path: string,
  chart: Chart,
  files: ChartFiles,
): { readonly path: string; readonly bytes: Buffer } {
  const file = files.get(path);
  if (file?.kind === 'file' && file.bytes !== undefined) return { path: file.path, bytes: file.bytes };
  throw unreadable(path, chart, file);
}

export function unreadable(path: string, chart: Chart, file: ControlFile | undefined): FleetError {
  const searched = file?.kind === 'missing' ? file.searched : [];
  return usageError(
    chartFileUnreadable({ chart: chart.name, path, kind: file?.kind ?? 'missing', searched }),
  );
}
