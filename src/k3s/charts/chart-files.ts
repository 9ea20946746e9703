import { existsSync } from 'node:fs';
import { type ControlFile, candidatesFor, controlFile } from '../../ansible/facts/control-file.ts';
import { isFolder } from '../../ansible/inventory/control-machine.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import { checkRegularFile, type FileKind, MIB, userFile } from '../../core/readable.ts';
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

/** Values are embedded in a HelmChart or a Secret, and Kubernetes stores at most 1 MiB in a Secret. */
const valuesFile: FileKind = { ...userFile, maxBytes: MIB };

export function chartFile(path: string, chart: Chart, host: SearchContext): ControlFact<ControlFile> {
  const { key, read } = controlFile(path, placesOf(host), 'files');
  const kind = chart.valuesFiles.includes(path) ? valuesFile : userFile;
  return {
    key,
    read: async () => {
      const found = chartFileCandidates(path, host).find((candidate) => existsSync(candidate));
      if (found !== undefined && !isFolder(found)) checkRegularFile(found, kind);
      return read();
    },
  };
}

/** Where `chartFile` searches, in order. */
export function chartFileCandidates(path: string, host: SearchContext): readonly string[] {
  return candidatesFor(path, placesOf(host), 'files');
}

export function chartFiles(charts: readonly Chart[], host: SearchContext): ControlFact<ChartFiles> {
  const present = charts.filter(({ state }) => state === 'present');
  const facts = [
    ...new Map(
      present.flatMap((chart) => pathsOf(chart).map((path) => [path, chartFile(path, chart, host)] as const)),
    ),
  ];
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
