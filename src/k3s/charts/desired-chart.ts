import { sha256Of } from '../../ansible/facts/file.ts';
import { usageError } from '../../core/errors.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { HostView } from '../../engine/step.ts';
import { chartIn, isRemote } from '../facts/airgap-charts.ts';
import { type AirgapFile, baseName } from '../facts/airgap-folder.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import type { Values } from '../inventory/charts/merged-values.ts';
import { plainTextOf } from '../rules/local-text.ts';
import { archiveOf, type ChartArchive, objectsArchive } from './chart-archive.ts';
import { type ChartFiles, fileOf } from './chart-files.ts';
import { splitSecrets, valuesOf } from './chart-values.ts';
import { chartNotInAirgapDir } from './error-codes.ts';

/** An inventory chart, converted to the input of k3s' Helm controller. */
export interface DesiredChart {
  readonly chart: Chart;
  /** The HelmChart fields that come from the inventory, except those for values. */
  readonly spec: Readonly<Record<string, unknown>>;
  /** Includes secret values. */
  readonly values: Values;
  /** For `valuesContent`; `undefined` without values. */
  readonly openValues: string | undefined;
  /** The data of the Secret that holds the secret values; `undefined` if there are none. */
  readonly secretValues: SecretData | undefined;
  /** The data of the Secret with the repository or registry credentials. */
  readonly access: SecretData | undefined;
}

/** By key, in base64. */
export type SecretData = Readonly<Record<string, string>>;

export const valuesKey = 'values.yaml';

/** The inputs of charts besides the inventory. */
export interface ChartSources {
  readonly files: ChartFiles;
  /** The content of airgap_dir; `undefined` where the cluster has internet. */
  readonly airgap: readonly AirgapFile[] | undefined;
}

/** @throws FleetError if a local file is missing or invalid */
export function desiredChart(chart: Chart, { files, airgap }: ChartSources, host: HostView): DesiredChart {
  const { access } = chart;
  const values = valuesOf(chart, files, host);
  const { open, secret } = splitSecrets(values);
  const name = accessSecretName(chart.name);
  const login = loginOf(chart);
  const isRegistry = chart.source.from === 'registry';
  return {
    chart,
    spec: {
      ...sourceFields(chart, files, airgap),
      targetNamespace: chart.namespace,
      createNamespace: true,
      timeout: durationOf(chart.timeoutS),
      ...(chart.bootstrap ? { bootstrap: true } : {}),
      ...(access.caFile === undefined ? {} : { repoCA: caTextOf(access.caFile, chart, files) }),
      ...(login === undefined ? {} : { [isRegistry ? 'dockerRegistrySecret' : 'authSecret']: { name } }),
    },
    values,
    openValues: Object.keys(open).length === 0 ? undefined : jsonText(open, 2),
    secretValues: Object.keys(secret).length === 0 ? undefined : { [valuesKey]: base64Of(jsonText(secret)) },
    access: login,
  };
}

export function caTextOf(named: string, chart: Chart, files: ChartFiles): string {
  const { bytes, path } = fileOf(named, chart, files);
  return plainTextOf(bytes, path);
}

export function accessSecretName(chart: string): string {
  return `fleet-chart-${chart}-access`;
}

function sourceFields(
  chart: Chart,
  files: ChartFiles,
  airgap: readonly AirgapFile[] | undefined,
): Readonly<Record<string, unknown>> {
  const { source } = chart;
  if (airgap !== undefined && isRemote(source)) {
    const file = chartIn(airgap, source);
    if (file === undefined)
      throw usageError(
        chartNotInAirgapDir({ chart: chart.name, version: 'version' in source ? source.version : undefined }),
      );
    return { chart: `https://%{KUBERNETES_API}%/static/charts/${baseName(file)}` };
  }
  switch (source.from) {
    case 'repository':
      return { repo: source.url, chart: source.chart, ...versionField(source.version) };
    case 'registry':
      return { chart: `oci://${source.name}`, ...versionField(source.version) };
    case 'address':
      return { chart: source.url };
    case 'path':
      return archiveFields(archiveOf(source.path, chart, files));
    case 'objects':
      return archiveFields(objectsArchive);
  }
}

function versionField(version: string | undefined): { readonly version?: string } {
  return version === undefined ? {} : { version };
}

function archiveFields({ base64, version }: ChartArchive): Readonly<Record<string, unknown>> {
  return { chartContent: base64, ...versionField(version) };
}

function loginOf({ access, source }: Chart): SecretData | undefined {
  const { username, password } = access;
  if (username === undefined && password === undefined) return undefined;
  const login = `${username ?? ''}:${password?.reveal() ?? ''}`;
  if (source.from !== 'registry')
    return { password: base64Of(password?.reveal() ?? ''), username: base64Of(username ?? '') };
  const [registry = ''] = source.name.split('/');
  const auths = { [registry]: { auth: base64Of(login) } };
  return { '.dockerconfigjson': base64Of(JSON.stringify({ auths })) };
}

/** The digest that `installedCharts` returns for a Secret with this data. */
export function secretDigest(data: SecretData): string {
  const sorted = Object.entries(data).sort(([one], [other]) => (one < other ? -1 : 1));
  return sha256Of(JSON.stringify(Object.fromEntries(sorted)));
}

/** The digest that `installedCharts` returns for a `chartContent`. The diffs of saved plans have it with the newline. */
export function contentDigest(base64: string): string {
  return sha256Of(`${base64}\n`);
}

/** The spec in the form that `installedCharts` returns. */
export function withDigest(spec: DesiredChart['spec']): DesiredChart['spec'] {
  return typeof spec.chartContent === 'string'
    ? { ...spec, chartContent: contentDigest(spec.chartContent) }
    : spec;
}

/** Go's duration format, in which k3s' controller rewrites the HelmChart. */
export function durationOf(seconds: number): string {
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  return `${hours > 0 ? `${hours}h` : ''}${hours + minutes > 0 ? `${minutes}m` : ''}${seconds % 60}s`;
}

function base64Of(text: string): string {
  return Buffer.from(text).toString('base64');
}
