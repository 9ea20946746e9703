import { expect, test } from 'vitest';
import { isAlreadyProvided, playbookServices } from '../../../src/k3s/facts/techno-tim-services.ts';

test('workloads of techno-tim’s playbook stand for the charts that fleet has in their place', () => {
  const stdout = `workload DaemonSet\tkube-system\tkube-vip-ds
workload DaemonSet\tmetallb-system\tspeaker
workload Deployment\tkube-system\tkube-vip-cloud-provider
workload Deployment\tdefault\tspeaker
workload Deployment\ttigera-operator\ttigera-operator
workload DaemonSet\tkube-system\tcilium
chart cilium
`;
  const found = playbookServices.parse({ stdout, stderr: '', code: 0 });
  expect(found).toEqual(['metallb', 'calico']);
  const charts = ['metallb', 'metallb-addresses', 'calico-endpoint', 'cilium', 'metallbar'];
  expect(charts.filter((name) => isAlreadyProvided(name, found))).toEqual(charts.slice(0, 3));
});
