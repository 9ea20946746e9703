import { sha256Of } from '../ansible/facts/file.ts';
import { FleetError, usageError } from '../core/errors.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import { shownAddress } from '../engine/http/web-retry.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { addressedFileName, chartFileName } from '../k3s/facts/airgap-charts.ts';
import { isChartFile } from '../k3s/facts/airgap-folder.ts';
import { parseImageName } from '../k3s/registries/rules/image-name.ts';
import { chosenVersion } from '../k3s/rules/chart-version.ts';
import { writeWhole } from './bundle-list.ts';
import { type ChartEntry, chartEntries } from './chart-index.ts';
import {
  artifactNotAChart,
  chartVersionNotFound,
  chartWithoutChecksum,
  chartWithoutUrl,
  invalidChartReference,
  notAChartIndex,
  notAChartUrl,
} from './error-codes.ts';
import { type HelmRepository, helmRepository } from './helm-settings.ts';
import {
  type OnBytes,
  type PlannedFile,
  type PullContext,
  pullFile,
  rejectDuplicatePaths,
  settled,
} from './pull-context.ts';
import { hexOf, type Registries } from './registry.ts';
import { type Password, passwordAccess, webTrusting } from './registry-access.ts';

/** Credentials and CA for a chart's source, if the local Helm and Docker settings are not enough. */
interface ChartLogin {
  readonly credentials?: Password | undefined;
  readonly caFile?: string | undefined;
}

/** A Helm chart and its source. */
export type ChartRequest = ChartLogin &
  (
    | ({
        readonly name: string;
        /** A version, or a range such as `~1.4`; without it the newest. */
        readonly version: string | undefined;
      } & (
        | /** The repository of an OCI registry, without `oci://`. */ { readonly oci: string }
        | /** The URL of the directory with index.yaml. */ { readonly repository: string }
        | /** Its name in `helm repo list`. */ { readonly alias: string }
      ))
    | /** The URL of a chart archive. */ { readonly url: string }
  );
type NamedChart = Exclude<ChartRequest, { readonly url: string }>;

/** A chart whose version is known, ready to be fetched. */
interface FoundChart {
  readonly file: PlannedFile;
  fetch(target: string, onBytes: OnBytes): Promise<void>;
}

/** The indexes of public repositories have up to 20 MB. */
const largestIndexBytes = 128 * 1024 * 1024;
/** Most charts have less than 1 MB, and Helm stores none above 1.5 MB. */
const largestChartBytes = 32 * 1024 * 1024;
const chartLayer = 'application/vnd.cncf.helm.chart.content.v1.tar+gzip';

/** `oci://HOST/PATH/NAME@VERSION`, `https://HOST/PATH/NAME@VERSION` or `ALIAS/NAME@VERSION`. @throws FleetError CHART_NAME */
export function parseChart(text: string): ChartRequest {
  const [, source = '', name = '', version = ''] = /^(.+)\/([A-Za-z0-9][\w.-]*)@([\w.+-]+)$/.exec(text) ?? [];
  const isUrl = /^https?:\/\/[^/@]+/.test(source);
  if (source.startsWith('oci://')) return { name, version, oci: `${source.slice('oci://'.length)}/${name}` };
  if (isUrl) return { name, version, repository: source };
  if (source !== '' && !/[:/]/.test(source)) return { name, version, alias: source };
  throw usageError(invalidChartReference({ reference: text }));
}

/**
 * Fetches charts into charts/, and verifies them against the checksums of their repositories. Two requests may resolve to the same chart.
 * @throws FleetErrors
 */
export async function pullCharts(
  charts: readonly ChartRequest[],
  registries: Registries,
  options: WebOptions,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const found = await settled(
    charts.map((chart) => {
      if ('url' in chart) return fromUrl(chart, options, pull);
      return 'oci' in chart
        ? fromRegistry(chart, registries, pull)
        : fromRepository(chart, registries, options, pull);
    }),
  );
  const unique = new Map(found.map((chart) => [`${chart.file.path} ${chart.file.sha256}`, chart]));
  rejectDuplicatePaths([...unique.values()].map(({ file }) => file.path));
  return settled([...unique.values()].map(({ file, fetch }) => pullFile(pull, file, fetch)));
}

/** A chart at a plain URL has no published checksum, so it is not verified. */
async function fromUrl(
  { url, credentials, caFile }: ChartRequest & { readonly url: string },
  options: WebOptions,
  { limit, onNote }: PullContext,
): Promise<FoundChart> {
  const name = addressedFileName(url);
  if (!isChartFile(name)) throw new FleetError(notAChartUrl({ url: shownAddress(url) }));
  const access = credentials && passwordAccess(credentials);
  const { bytes } = await limit(() =>
    webTrusting(caFile, options).answer(url, { largestBytes: largestChartBytes, access }),
  );
  const sha256 = sha256Of(bytes);
  onNote(`no checksum is published for ${shownAddress(url)}; the download has sha256 ${sha256}`);
  return {
    file: { path: `charts/${name}`, kind: 'chart', sha256, origin: shownAddress(url) },
    fetch: (target) => writeWhole(target, bytes),
  };
}

/** @see https://helm.sh/docs/topics/registries/ */
async function fromRegistry(
  chart: NamedChart & { readonly oci: string },
  registries: Registries,
  pull: PullContext,
): Promise<FoundChart> {
  const { name, oci, credentials, caFile } = chart;
  const version = isVersion(chart.version)
    ? chart.version
    : chosenIn(
        (await pull.limit(() => registries.tags(parseImageName(oci), { credentials, caFile }))).map((tag) =>
          tag.replaceAll('_', '+'),
        ),
        chart,
        `oci://${oci}`,
      );
  // Tags cannot contain a plus, so helm writes an underscore.
  return artifact(
    { name, version, credentials, caFile },
    `${oci}:${version.replaceAll('+', '_')}`,
    undefined,
    registries,
    pull,
  );
}

/** @param published the checksum in the repository index */
async function artifact(
  { name, version, ...login }: ChartLogin & { readonly name: string; readonly version: string },
  reference: string,
  published: string | undefined,
  registries: Registries,
  pull: PullContext,
): Promise<FoundChart> {
  const { repository, manifest } = await pull.limit(() => registries.find(parseImageName(reference), login));
  const layer = manifest.content.layers?.find(({ mediaType }) => mediaType === chartLayer);
  if (layer === undefined) throw new FleetError(artifactNotAChart({ url: repository.url }));
  const { digest } = manifest;
  const sha256 = hexOf(layer.digest);
  // helm does not compare them, and some publishers repackage a chart for the registry.
  if (published !== undefined && published !== sha256 && published !== hexOf(digest))
    pull.onNote(`${reference} has sha256 ${sha256}, while the index of its repository says ${published}`);
  return {
    file: { path: pathOf(name, version), kind: 'chart', digest, sha256, origin: repository.url },
    fetch: (target, onBytes) => repository.blob(layer.digest, target, onBytes),
  };
}

async function fromRepository(
  chart: NamedChart & ({ readonly repository: string } | { readonly alias: string }),
  registries: Registries,
  options: WebOptions,
  pull: PullContext,
): Promise<FoundChart> {
  const { credentials, caFile } = chart;
  const repository: HelmRepository =
    'alias' in chart ? await helmRepository(chart.alias) : { url: chart.repository, credentials, caFile };
  const web = webTrusting(repository.caFile, options);
  const access = repository.credentials && passwordAccess(repository.credentials);
  const indexUrl = resolveUrl(repository.url, 'index.yaml');
  const index = await pull.limit(() => web.answer(indexUrl, { largestBytes: largestIndexBytes, access }));
  const { version, ...entry } = entryIn(index.bytes, shownAddress(indexUrl), chart);
  const from = resolveUrl(repository.url, entry.url);
  if (from.startsWith('oci://')) {
    const name = from.slice('oci://'.length);
    const isTagged = /[:@][^/]*$/.test(name);
    const tagged = isTagged ? name : `${name}:${version.replaceAll('+', '_')}`;
    return artifact({ name: chart.name, version }, tagged, entry.sha256, registries, pull);
  }
  const { sha256 } = entry;
  if (sha256 === undefined) {
    throw new FleetError(chartWithoutChecksum({ url: shownAddress(indexUrl), name: chart.name, version }));
  }
  // The password is for the repository; its charts can be on other hosts.
  const isSame = repository.sharesPassword === true || new URL(from).origin === new URL(indexUrl).origin;
  return {
    file: { path: pathOf(chart.name, version), kind: 'chart', sha256, origin: shownAddress(from) },
    fetch: (target, onBytes) => web.file(from, target, sha256, onBytes, isSame ? access : undefined),
  };
}

function pathOf(name: string, version: string): string {
  return `charts/${chartFileName(name, version)}`;
}

/** Resolves a URL from a repository index. As in helm, a relative URL inherits the repository's query string, which can hold a password. */
function resolveUrl(repository: string, address: string): string {
  if (URL.canParse(address)) return address;
  const base = new URL(repository);
  const { search } = base;
  base.pathname = `${base.pathname.replace(/\/+$/, '')}/`;
  const whole = new URL(address, base);
  if (whole.search === '') whole.search = search;
  return whole.href;
}

function entryIn(
  index: Buffer,
  url: string,
  chart: NamedChart,
): { readonly version: string; readonly url: string; readonly sha256: string | undefined } {
  const { name, version: requested } = chart;
  let all: readonly ChartEntry[];
  try {
    all = chartEntries(index, name, isVersion(requested) ? requested : undefined);
  } catch {
    throw new FleetError(notAChartIndex({ url }));
  }
  const chosen = chosenIn(
    all.map((entry) => String(entry.version)),
    chart,
    url,
  );
  const found = all.find((entry) => String(entry.version) === chosen) ?? {};
  // Some repositories write a `v` that the requested version does not have.
  const version = isVersion(requested) ? requested : chosen;
  const [first] = Array.isArray(found.urls) ? (found.urls as unknown[]) : [];
  if (typeof first !== 'string' || !URL.canParse(first, 'https://host')) {
    throw new FleetError(chartWithoutUrl({ url, name, version }));
  }
  const sum = typeof found.digest === 'string' ? found.digest.replace(/^sha256:/, '').toLowerCase() : '';
  return { version, url: first, sha256: /^[0-9a-f]{64}$/.test(sum) ? sum : undefined };
}

/** @throws FleetError CHART_NOT_FOUND with the available versions */
function chosenIn(versions: readonly string[], { name, version }: NamedChart, where: string): string {
  const chosen = chosenVersion(versions, version);
  if (chosen !== undefined) return chosen;
  throw new FleetError(chartVersionNotFound({ url: where, name, version, available: versions }));
}

/** Whether the string is an exact version rather than a range. */
function isVersion(requested: string | undefined): requested is string {
  return requested !== undefined && /^v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?$/.test(requested);
}
