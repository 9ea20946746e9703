import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { Discovery, type Resource } from '../../../kubernetes/discovery.ts';
import { installedBinary } from '../../facts/binary.ts';
import { ingressAnnotations, type TraefikObject } from '../rules/traefik-3.ts';

const ingresses: Resource = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', plural: 'ingresses' };

/** All Ingresses and custom resources of Traefik, except those that its own chart upgrades. */
export const traefikObjects: ApiFact<readonly TraefikObject[] | { readonly unavailable: string }> = {
  key: 'k3s:traefik-objects',
  read: async (api) => {
    const discovery = new Discovery(api);
    const custom = await Promise.all(
      ['traefik.containo.us', 'traefik.io'].map((name) => discovery.ofGroup(name)),
    );
    const lists = await Promise.all(
      [ingresses, ...custom.flat()].map((resource) => objectsOf(api, resource)),
    );
    return lists.flat();
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

async function objectsOf(
  api: Api,
  { apiVersion, kind, plural }: Resource,
): Promise<readonly TraefikObject[]> {
  const objects = await api.list({ path: apiPath(apiVersion, plural), pick: routingOf });
  return objects.map((object) => ({ apiVersion, kind, ...object }));
}

function routingOf({
  metadata: { namespace = '', name, annotations = {} },
  spec,
}: ApiObject<TraefikObject['spec']>): Omit<TraefikObject, 'apiVersion' | 'kind'> | undefined {
  if (namespace === 'kube-system' && annotations['meta.helm.sh/release-name'] === 'traefik') return undefined;
  const { ingressClassName, rules, routes, headers } = spec ?? {};
  return {
    namespace,
    name,
    annotations: Object.fromEntries(Object.values(ingressAnnotations).map((key) => [key, annotations[key]])),
    spec: { ingressClassName, rules, routes, headers },
  };
}

interface ChartConfig {
  readonly valuesContent?: string;
  readonly values?: unknown;
  readonly valuesSecrets?: unknown;
}

/** @see https://docs.k3s.io/add-ons/helm#customizing-packaged-components-with-helmchartconfig */
async function traefikConfig(api: Api): Promise<ChartConfig> {
  const path = apiPath('helm.cattle.io/v1', 'helmchartconfigs', {
    namespace: 'kube-system',
    name: 'traefik',
  });
  return (await api.get<ApiObject<ChartConfig>>(path))?.spec ?? {};
}

/** The values in the HelmChartConfig of Traefik; empty without one. */
export const traefikValues: ApiFact<string> = {
  key: 'k3s:traefik-values-content',
  read: async (api) => (await traefikConfig(api)).valuesContent ?? '',
  unavailable: () => '',
  volatile: true,
};

/**
 * Whether the cluster has a HelmChartConfig with values for Traefik. False on a server that already has the desired version: the query is
 * skipped there.
 * @param desired `v1.34.1+k3s1`; `undefined` if only the control node knows it
 */
export function hasTraefikValues(desired: string | undefined): ApiFact<boolean> {
  return {
    key: `k3s:traefik-values:${desired ?? ''}`,
    read: async (api, onHost) => {
      const { version } = await onHost(installedBinary);
      if (version === undefined || version.text === desired) return false;
      const { valuesContent, values, valuesSecrets } = await traefikConfig(api);
      return Boolean(valuesContent?.trim() || values || valuesSecrets);
    },
    unavailable: () => false,
    volatile: true,
  };
}
