import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { identity, kubectlGet, ObjectTable } from './kubectl-get.ts';

/** What techno-tim's playbook installs without HelmCharts, by the workload that shows it, and the chart that fleet has for it. */
const services: Readonly<Record<string, string>> = {
  'DaemonSet metallb-system speaker': 'metallb',
  // With this one, kube-vip gives Services their addresses.
  'Deployment kube-system kube-vip-cloud-provider': 'metallb',
  'Deployment tigera-operator tigera-operator': 'calico',
  'DaemonSet kube-system cilium': 'cilium',
};

const workloads = new ObjectTable(identity, 'workload');
const helmCharts = new ObjectTable({ name: identity.name }, 'chart');

/**
 * The charts in whose place a cluster has workloads that fleet did not install. Empty if the API does not answer, because then no chart is
 * installed either.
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

/** Whether a chart, or one that belongs to it (`metallb-addresses`), is for what the cluster has already. */
export function isServed(chart: string, there: readonly string[]): boolean {
  return there.some((name) => chart === name || chart.startsWith(`${name}-`));
}
