import { expect, test } from 'vitest';
import { isAlreadyProvided, playbookServices } from '../../../src/k3s/facts/techno-tim-services.ts';
import { readFrom } from '../../kubernetes/api-with.ts';

test('workloads of techno-tim’s playbook stand for the charts that fleet has in their place', async () => {
  const workloads = [
    'kube-system/daemonsets/kube-vip-ds',
    'metallb-system/daemonsets/speaker',
    'kube-system/deployments/kube-vip-cloud-provider',
    'default/deployments/speaker',
    'tigera-operator/deployments/tigera-operator',
    'kube-system/daemonsets/cilium',
  ];
  const served = Object.fromEntries(workloads.map((path) => [`/apis/apps/v1/namespaces/${path}`, {}]));
  const helmCharts = { '/apis/helm.cattle.io/v1/helmcharts': [{ metadata: { name: 'cilium' } }] };
  const found = await readFrom({ ...served, ...helmCharts }, playbookServices);
  expect(await readFrom({}, playbookServices)).toEqual([]);
  expect(found).toEqual(['metallb', 'calico']);
  const charts = ['metallb', 'metallb-addresses', 'calico-endpoint', 'cilium', 'metallbar'];
  expect(charts.filter((name) => isAlreadyProvided(name, found))).toEqual(charts.slice(0, 3));
});
