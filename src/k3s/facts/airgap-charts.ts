import type { ChartSource } from '../inventory/charts/chart.ts';
import { chosenVersion } from '../rules/chart-version.ts';
import { type AirgapFile, baseName, chartsIn } from './airgap-folder.ts';

/** Charts that are downloaded: the others are on this machine, or in the inventory itself. */
export type RemoteChart = Extract<ChartSource, { readonly from: 'repository' | 'registry' | 'address' }>;

export function isRemote(source: ChartSource): source is RemoteChart {
  return source.from !== 'path' && source.from !== 'objects';
}

/** The name and the requested version or range of a chart from a repository or registry. */
export function namedChart(source: Exclude<RemoteChart, { readonly from: 'address' }>): {
  readonly name: string;
  readonly version: string | undefined;
} {
  if (source.from === 'repository') return { name: source.chart, version: source.version };
  const [name = '', tag] = source.name.slice(source.name.lastIndexOf('/') + 1).split(':');
  return { name, version: source.version ?? tag?.replaceAll('_', '+') };
}

/** The file name of a chart in an airgap folder; `fleet airgap pull` and `helm pull` use this form. */
export function chartFileName(name: string, version: string): string {
  return `${name}-${version}.tgz`;
}

/** The file name at the end of a URL. */
export function addressedFileName(url: string): string {
  return decodeURIComponent(new URL(url).pathname.split('/').at(-1) ?? '');
}

/**
 * The archive in an airgap folder from which a chart of the inventory is installed; `undefined` if the folder does not have it. A
 * range of versions means the newest suitable one in the folder.
 */
export function chartIn(files: readonly AirgapFile[], source: RemoteChart): AirgapFile | undefined {
  const charts = chartsIn(files);
  if (source.from === 'address')
    return charts.find((file) => baseName(file) === addressedFileName(source.url));
  const { name, version } = namedChart(source);
  const versions = charts.flatMap((file) => {
    const base = baseName(file);
    return base.startsWith(`${name}-`) ? [base.slice(name.length + 1).replace(/\.(tgz|tar\.gz)$/, '')] : [];
  });
  const chosen = chosenVersion(versions, version);
  return chosen === undefined
    ? undefined
    : charts.find((file) => baseName(file).replace(/\.(tgz|tar\.gz)$/, '') === `${name}-${chosen}`);
}
