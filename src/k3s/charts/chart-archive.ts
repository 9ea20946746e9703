import { isUtf8 } from 'node:buffer';
import { crc32 } from 'node:zlib';
import type { ControlFile } from '../../ansible/facts/control-file.ts';
import { tarEnd, tarHeader, tarPadding } from '../../core/archives/tar.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import { packedChartProblem } from '../facts/packed-chart.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { readGoYaml } from '../rules/config-yaml.ts';
import { localYamlFile } from '../rules/local-text.ts';
import { type ChartFiles, unreadable } from './chart-files.ts';
import { chartArchiveInvalid, chartTooLarge, notAChartDirectory } from './error-codes.ts';

/** The API accepts objects of up to 1.5 MB, and the archive is embedded as base64. */
const maxArchiveBytes = 1_000_000;

/** A chart archive to embed in a HelmChart. */
export interface ChartArchive {
  readonly base64: string;
  readonly version: string | undefined;
}

interface PackedFile {
  readonly name: string;
  readonly bytes: Buffer;
}

/**
 * A chart that only renders the objects in its values, byte-identical for every cluster. `toYaml` prints strings verbatim, so braces
 * in them are not evaluated as templates.
 */
export const objectsArchive: ChartArchive = {
  base64: packed([
    { name: 'objects/Chart.yaml', bytes: Buffer.from('apiVersion: v2\nname: objects\nversion: 1.0.0\n') },
    {
      name: 'objects/templates/objects.yaml',
      bytes: Buffer.from('{{- range .Values.objects }}\n---\n{{ toYaml . }}\n{{- end }}\n'),
    },
  ]),
  version: undefined,
};

/** Reads an archive from `helm package`, or packs a chart directory. @throws FleetError FILE_UNREADABLE, CHART_FOLDER, CHART_TOO_LARGE */
export function archiveOf(path: string, chart: Chart, files: ChartFiles): ChartArchive {
  const found = files.get(path);
  if (found?.kind === 'directory') return folderOf(found, chart);
  if (found?.kind !== 'file') throw unreadable(path, chart, found);
  if (found.bytes === undefined || found.bytes.length > maxArchiveBytes)
    throw tooLarge(chart, found.path, found.sizeBytes);
  const problem = packedChartProblem(found.bytes);
  if (problem !== undefined)
    throw usageError(chartArchiveInvalid({ chart: chart.name, path, reason: problem }));
  return {
    base64: found.bytes.toString('base64'),
    version: /-v?(\d[^/]*)\.tgz$/.exec(found.path)?.[1],
  };
}

function folderOf(
  { path, entries }: Extract<ControlFile, { kind: 'directory' }>,
  chart: Chart,
): ChartArchive {
  const files = entries.flatMap(({ name, file }) =>
    file === undefined || name.split('/').some((part) => part.startsWith('.') && part !== '.helmignore')
      ? []
      : [{ name, file }],
  );
  const about = files.find(({ name }) => name === 'Chart.yaml')?.file;
  const text = about?.bytes === undefined ? '' : localYamlFile(about.bytes, about.path).source.text;
  const { name, version } = { ...(readGoYaml(text).value as object) } as {
    readonly name?: unknown;
    readonly version?: unknown;
  };
  if (typeof name !== 'string') throw usageError(notAChartDirectory({ chart: chart.name, path }));
  const size = files.reduce((sum, { file }) => sum + file.sizeBytes, 0);
  if (size > maxArchiveBytes) throw tooLarge(chart, path, size);
  const all = files.map((one) => ({
    name: `${name}/${one.name}`,
    bytes: bytesForHelm(one.name, one.file),
  }));
  return { base64: packed(all), version: version === undefined ? undefined : String(version) };
}

/** Helm reads YAML files only as UTF-8. All other files stay as they are, because any change of the archive is an upgrade. */
function bytesForHelm(
  name: string,
  { bytes = Buffer.alloc(0), path }: { readonly bytes?: Buffer; readonly path: string },
): Buffer {
  if (!/^(?:Chart\.yaml|values\.yaml|(?:templates|crds)\/.*\.(?:ya?ml|tpl))$/.test(name)) return bytes;
  // An encrypted file is refused: its plaintext would be in the HelmChart, which is not a Secret.
  const { text } = localYamlFile(bytes, path).source;
  return isUtf8(bytes) && !bytes.includes(0) ? bytes : Buffer.from(text);
}

function tooLarge(chart: Chart, path: string, sizeBytes: number): FleetError {
  return usageError(chartTooLarge({ chart: chart.name, path, sizeBytes, maxBytes: maxArchiveBytes }));
}

/**
 * A reproducible .tgz. It is not compressed, because compressed output depends on the machine, and a changed archive would trigger a
 * Helm upgrade.
 */
function packed(files: readonly PackedFile[]): string {
  const tar = Buffer.concat([
    ...files.flatMap(({ name, bytes }) => [
      tarHeader({ name, sizeBytes: bytes.length }, 0o644, new Date(0)),
      bytes,
      tarPadding(bytes.length),
    ]),
    tarEnd,
  ]);
  // @see https://www.rfc-editor.org/rfc/rfc1952 and https://www.rfc-editor.org/rfc/rfc1951#section-3.2.4
  const parts = [Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255])];
  const blockBytes = 0xffff;
  for (let at = 0; at < tar.length; at += blockBytes) {
    const block = tar.subarray(at, at + blockBytes);
    const header = Buffer.from([at + blockBytes >= tar.length ? 1 : 0, 0, 0, 0, 0]);
    header.writeUInt16LE(block.length, 1);
    header.writeUInt16LE(~block.length & 0xffff, 3);
    parts.push(header, block);
  }
  const end = Buffer.alloc(8);
  end.writeUInt32LE(crc32(tar), 0);
  end.writeUInt32LE(tar.length, 4);
  return Buffer.concat([...parts, end]).toString('base64');
}
