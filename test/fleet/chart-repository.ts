/**
 * Helm charts that tests make themselves, and a repository that serves them to the nodes.
 *
 *     const charts = await startChartRepository(fleet.network.gateway);
 *     charts.add({ name: 'shop', version: '1.0.0', files: { 'templates/page.yaml': '…' } });
 *     … { name: 'shop', repository: charts.url, version: '1.0.0' }
 */
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { stringify } from 'yaml';
import { tarEnd, tarHeader, tarPadding } from '../../src/core/archives/tar.ts';

/** A chart as its author writes it. */
export interface TestChart {
  readonly name: string;
  readonly version: string;
  /** By their path in the chart, without `Chart.yaml`. */
  readonly files: Readonly<Record<string, string>>;
}

export interface ChartRepository {
  /** For `repository`. */
  readonly url: string;
  /** The paths that were asked for. */
  readonly asked: readonly string[];
  /** Publishes a chart; one of the same name and version is replaced. */
  add(chart: TestChart): void;
  stop(): Promise<void>;
}

/** What `helm package` makes of a chart, with the same bytes each time. */
export function chartArchive({ name, version, files }: TestChart): Buffer {
  const about = stringify({ apiVersion: 'v2', name, version, appVersion: version });
  const entries = Object.entries({ 'Chart.yaml': about, ...files }).flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const header = tarHeader({ name: `${name}/${path}`, sizeBytes: content.length }, 0o644, new Date(0));
    return [header, content, tarPadding(content.length)];
  });
  return gzipSync(Buffer.concat([...entries, tarEnd]));
}

/** @param address where it listens; a fleet's `network.gateway` for its nodes and their pods */
export async function startChartRepository(address: string): Promise<ChartRepository> {
  const charts = new Map<string, { readonly chart: TestChart; readonly archive: Buffer }>();
  const asked: string[] = [];
  const server = createServer((request, response) => {
    const path = request.url ?? '/';
    asked.push(path);
    const body = path === '/index.yaml' ? indexOf([...charts.values()]) : charts.get(path)?.archive;
    if (body === undefined) response.writeHead(404);
    response.end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, address, resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://${address}:${port}`,
    asked,
    add: (chart) => {
      charts.set(`/${fileName(chart)}`, { chart, archive: chartArchive(chart) });
    },
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

export const fileName = ({ name, version }: Pick<TestChart, 'name' | 'version'>): string =>
  `${name}-${version}.tgz`;

/** @see https://helm.sh/docs/topics/chart_repository/#the-index-file */
function indexOf(charts: readonly { readonly chart: TestChart; readonly archive: Buffer }[]): string {
  const entries: Record<string, object[]> = {};
  for (const { chart, archive } of charts) {
    const { name, version } = chart;
    const digest = createHash('sha256').update(archive).digest('hex');
    const entry = { apiVersion: 'v2', name, version, urls: [fileName(chart)], digest };
    entries[name] = [...(entries[name] ?? []), entry];
  }
  return stringify({ apiVersion: 'v1', generated: '2026-01-01T00:00:00Z', entries });
}
