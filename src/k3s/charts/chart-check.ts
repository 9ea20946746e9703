import type { ControlFile } from '../../ansible/facts/control-file.ts';
import { withKnownCause } from '../../ansible/jinja/yaml-finding.ts';
import { isDict } from '../../core/dict.ts';
import { type Place, usageError } from '../../core/errors.ts';
import type { HostView } from '../../engine/step.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { readGoYaml } from '../rules/config-yaml.ts';
import { localYamlFile } from '../rules/local-text.ts';
import { archiveOf } from './chart-archive.ts';
import { chartFile } from './chart-files.ts';
import { valuesIn } from './chart-values.ts';
import { caTextOf } from './desired-chart.ts';
import {
  chartCaFileInvalid,
  chartDependenciesMissing,
  chartFileInvalid,
  chartIsLibrary,
  chartVersionInvalid,
} from './error-codes.ts';

/**
 * Reads one of a chart's files as a run would, and reports the errors that Helm would raise when loading a local chart. Templates are
 * not rendered.
 * @throws FleetError
 */
export async function checkChartFile(named: string, chart: Chart, host: HostView): Promise<void> {
  const file = await chartFile(named, chart, host).read();
  const files = new Map([[named, file]]);
  if (chart.valuesFiles.includes(named)) valuesIn(named, chart, files, host);
  else if (named === chart.access.caFile) {
    if (!caTextOf(named, chart, files).includes('-----BEGIN CERTIFICATE-----'))
      throw usageError(chartCaFileInvalid({ chart: chart.name, path: named }));
  } else {
    archiveOf(named, chart, files);
    if (file.kind === 'directory') checkDirectory(file, chart.name);
  }
}

function checkDirectory({ entries }: Extract<ControlFile, { kind: 'directory' }>, chart: string): void {
  const dictIn = (
    name: string,
  ): { readonly value: Readonly<Record<string, unknown>>; readonly where?: Place } => {
    const { bytes, path } = entries.find((entry) => entry.name === name)?.file ?? {};
    if (bytes === undefined || path === undefined) return { value: {} };
    const { source } = localYamlFile(bytes, path);
    const { value, findings } = readGoYaml(source.text);
    const finding = findings.find(({ kind }) => kind !== 'documents');
    const where = source.place(finding?.offset ?? 0);
    const dict = value ?? {};
    if (finding === undefined && isDict(dict)) return { value: dict, where };
    const problem = chartFileInvalid({ chart, file: name, syntaxError: finding?.message });
    throw usageError({ ...withKnownCause(problem, finding), where });
  };
  const { value: metadata, where } = dictIn('Chart.yaml');
  dictIn('values.yaml');
  if (!/^v?\d+(?:\.\d+){0,2}(?:[-+][\w.+-]+)?$/.test(String(metadata.version)))
    throw usageError({ ...chartVersionInvalid({ chart }), where });
  if (metadata.type === 'library') throw usageError({ ...chartIsLibrary({ chart }), where });
  const hasDependencies = Array.isArray(metadata.dependencies) && metadata.dependencies.length > 0;
  if (hasDependencies && !entries.some(({ name }) => /^charts\/[^.]/.test(name)))
    throw usageError({ ...chartDependenciesMissing({ chart }), where });
}
