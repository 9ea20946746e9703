import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';

/** The workloads that techno-tim's playbook installs without a HelmChart, each with fleet's equivalent chart. */
const services = [
  { resource: 'daemonsets', namespace: 'metallb-system', name: 'speaker', chart: 'metallb' },
  // kube-vip's cloud provider assigns LoadBalancer IPs, like MetalLB.
  { resource: 'deployments', namespace: 'kube-system', name: 'kube-vip-cloud-provider', chart: 'metallb' },
  { resource: 'deployments', namespace: 'tigera-operator', name: 'tigera-operator', chart: 'calico' },
  { resource: 'daemonsets', namespace: 'kube-system', name: 'cilium', chart: 'cilium' },
] as const;

const chartNames = {
  path: apiPath('helm.cattle.io/v1', 'helmcharts'),
  pick: ({ metadata }: ApiObject): string => metadata.name,
  onlyMetadata: true,
} as const;

/**
 * The charts for which the cluster already has an equivalent workload that fleet did not install. Empty if the API is
 * unreachable, because no chart is installed then either.
 */
export const playbookServices: ApiFact<readonly string[]> = {
  key: 'kubernetes:playbook-services',
  read: async (api) => {
    const [charts = [], ...workloads] = await Promise.all([
      api.listIfServed(chartNames),
      ...services.map(({ resource, namespace, name }) =>
        api.get(apiPath('apps/v1', resource, { namespace, name }), { onlyMetadata: true }),
      ),
    ]);
    const found = services.flatMap(({ chart }, index) => (workloads[index] === undefined ? [] : chart));
    return [...new Set(found)].filter((name) => !charts.includes(name));
  },
  unavailable: () => [],
  volatile: true,
};

/** Whether existing workloads already cover a chart or its companion chart (`metallb-addresses`). */
export function isAlreadyProvided(chart: string, there: readonly string[]): boolean {
  return there.some((name) => chart === name || chart.startsWith(`${name}-`));
}
