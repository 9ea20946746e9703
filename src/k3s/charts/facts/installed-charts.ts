import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, type StringMap } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { secretDigest } from '../desired-chart.ts';
import type { Holding } from '../holding.ts';
import {
  type ChartListing,
  chartAnnotation,
  chartStates,
  chartsPath,
  checkCharts,
  type HelmCharts,
  listCharts,
  noCharts,
} from './helm-charts.ts';
import { declaredData, type Release } from './helm-releases.ts';

/** Another tool manages the HelmChart, or its release directly. */
export interface Takeover {
  readonly manager: string;
  readonly of: 'chart' | 'release';
}

/** The charts of a cluster, and the data that uninstalling fleet's removed charts would delete. */
export interface InstalledCharts {
  readonly found: HelmCharts;
  /** Volumes and CRDs by chart. */
  readonly holdings: ReadonlyMap<string, readonly Holding[]>;
  /** By removed chart. */
  readonly takeovers?: ReadonlyMap<string, Takeover>;
  /** Whether a HelmChart can read values from a Secret. k3s versions before April 2025 cannot. */
  readonly takesSecrets: boolean;
  /** The namespaces that enforce any Pod Security level; empty unless queried. */
  readonly withSecurityLevel?: readonly string[];
}

export const securityLevelLabel = 'pod-security.kubernetes.io/enforce';

const nothing = { holdings: new Map(), takesSecrets: true } as const;

/**
 * If neither the inventory nor the cluster has fleet charts, this costs one short request.
 * @param desired names of the charts to keep
 * @param usesSecrets whether to query `takesSecrets`, unless an installed chart already uses a Secret
 * @param needsSecurityLevels whether to query `withSecurityLevel`
 */
export function installedCharts(
  desired: readonly string[],
  usesSecrets: boolean,
  needsSecurityLevels = false,
): ApiFact<InstalledCharts> {
  return {
    key: `kubernetes:installed-charts:${usesSecrets}:${needsSecurityLevels}:${desired.join(':')}`,
    read: async (api) => {
      if (desired.length === 0 && !(await hasFleetCharts(api))) return { ...nothing, found: noCharts };
      const [listing, secrets, withSecurityLevel] = await Promise.all([
        listCharts(api),
        api.list({ path: secretsPath, pick: digestOf }),
        needsSecurityLevels ? api.list({ path: enforcingPath, pick: nameOf, onlyMetadata: true }) : [],
      ]);
      const [charts, takesSecrets, left] = await Promise.all([
        chartStates(api, listing),
        !usesSecrets || listing.charts.some(({ spec }) => 'valuesSecrets' in spec) || hasSecretsField(api),
        checkLeftCharts(api, listing, desired),
      ]);
      const found = { charts, releases: listing.releases, secrets: new Map(secrets) };
      return { found, ...left, takesSecrets, withSecurityLevel };
    },
    unavailable: ({ message }) => ({ ...nothing, found: { unavailable: message } }),
    volatile: true,
  };
}

const secretsPath = apiPath('v1', 'secrets', { namespace: 'kube-system', labelSelector: chartAnnotation });
const enforcingPath = apiPath('v1', 'namespaces', { labelSelector: securityLevelLabel });

function digestOf({
  metadata,
  data = {},
}: ApiObject & { readonly data?: StringMap }): [name: string, digest: string] {
  return [metadata.name, secretDigest(data)];
}

function nameOf({ metadata }: ApiObject): string {
  return metadata.name;
}

function isOfFleet({ metadata }: ApiObject): boolean {
  return Boolean(metadata.annotations?.[chartAnnotation]);
}

async function hasFleetCharts(api: Api): Promise<boolean> {
  const charts = await api.listIfServed({ path: chartsPath(), pick: isOfFleet, onlyMetadata: true });
  return charts?.includes(true) === true;
}

/** Also true while k3s has not defined HelmCharts yet. */
async function hasSecretsField(api: Api): Promise<boolean> {
  const definition = await api.get<ApiObject>(
    apiPath('apiextensions.k8s.io/v1', 'customresourcedefinitions', { name: 'helmcharts.helm.cattle.io' }),
  );
  return definition === undefined || JSON.stringify(definition.spec).includes('"valuesSecrets"');
}

/** What uninstalling would do to those of fleet's charts that are not desired. */
async function checkLeftCharts(
  api: Api,
  { charts, releases }: ChartListing,
  desired: readonly string[],
): Promise<Pick<InstalledCharts, 'holdings' | 'takeovers'>> {
  const left = charts.filter(
    ({ namespace, name, owner }) =>
      namespace === 'kube-system' && owner === 'fleet' && !desired.includes(name),
  );
  const [checked, ...ofReleases] = await Promise.all([
    checkCharts(
      api,
      left.map(({ name }) => name),
    ),
    ...left.map(({ name, targetNamespace }) => holdingsOf(api, releases.get(`${targetNamespace} ${name}`))),
  ]);
  const holdings = new Map<string, readonly Holding[]>();
  const takeovers = new Map<string, Takeover>();
  for (const [index, { name }] of left.entries())
    if (ofReleases[index]?.length) holdings.set(name, ofReleases[index]);
  for (const { name, dataReason, dataObject, manager, releaseManager } of checked) {
    if (dataReason !== '' && !holdings.has(name))
      holdings.set(name, [{ kind: 'object', name: dataObject || 'objects that the API did not list' }]);
    if (manager !== '') takeovers.set(name, { manager, of: 'chart' });
    else if (releaseManager !== '') takeovers.set(name, { manager: releaseManager, of: 'release' });
  }
  return { holdings, takeovers };
}

async function holdingsOf(api: Api, release: Release | undefined): Promise<readonly Holding[]> {
  if (release === undefined) return [];
  const [all, declared] = await Promise.all([
    api.list({
      path: apiPath('v1', 'persistentvolumeclaims', { namespace: release.namespace }),
      pick: claimOf,
    }),
    declaredData(api, release),
  ]);
  const claims = all.flatMap(({ releases, claim }) => (releases.includes(release.name) ? claim : []));
  // Claims that exist have their names.
  return [
    ...claims,
    ...declared.flatMap((kind) => (kind === 'volumes' && claims.length > 0 ? [] : { kind })),
  ];
}

/** The owning release is in Helm's annotation, or by convention in a label if a StatefulSet created the claim. */
function claimOf({
  metadata: { name, annotations, labels },
  spec,
}: ApiObject<{ readonly resources?: { readonly requests?: StringMap } }>): {
  readonly releases: readonly (string | undefined)[];
  readonly claim: Holding;
} {
  return {
    releases: [annotations?.['meta.helm.sh/release-name'], labels?.['app.kubernetes.io/instance']],
    claim: { kind: 'claim', name, size: spec?.resources?.requests?.storage },
  };
}
