import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { identity, kubectlGet, ObjectTable } from './kubectl-get.ts';

/** Maps each workload that techno-tim's playbook installs without a HelmChart to fleet's equivalent chart. */
const services: Readonly<Record<string, string>> = {
  'DaemonSet metallb-system speaker': 'metallb',
  // kube-vip's cloud provider assigns LoadBalancer IPs, like MetalLB.
  'Deployment kube-system kube-vip-cloud-provider': 'metallb',
  'Deployment tigera-operator tigera-operator': 'calico',
  'DaemonSet kube-system cilium': 'cilium',
};

const workloads = new ObjectTable(identity, 'workload');
const helmCharts = new ObjectTable({ name: identity.name }, 'chart');

/**
 * The charts for which the cluster already has an equivalent workload that fleet did not install. Empty if the API is
 * unreachable, because no chart is installed then either.
 */
export const playbookServices: Fact<readonly string[]> = {
  key: 'kubernetes:playbook-services',
  sh: sh`${kubectlGet('daemonsets.apps,deployments.apps')} -A ${workloads.output} 2> /dev/null
${kubectlGet('helmcharts.helm.cattle.io')} -A ${helmCharts.output} 2> /dev/null; true`,
  parse: ({ stdout }) => {
    const charts = helmCharts.rows(stdout).map(({ name }) => name);
    const found = workloads
      .rows(stdout)
      .flatMap(({ kind, namespace, name }) => services[`${kind} ${namespace} ${name}`] ?? []);
    return [...new Set(found)].filter((name) => !charts.includes(name));
  },
  volatile: true,
};

/** Whether existing workloads already cover a chart or its companion chart (`metallb-addresses`). */
export function isAlreadyProvided(chart: string, there: readonly string[]): boolean {
  return there.some((name) => chart === name || chart.startsWith(`${name}-`));
}
