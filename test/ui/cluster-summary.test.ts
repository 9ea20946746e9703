import { expect, it } from 'vitest';
import type { ClusterSummary } from '../../src/k3s/up/usable-cluster.ts';
import { clusterSummaryView, otherContextView } from '../../src/ui/cluster-summary.ts';
import { createPalette } from '../../src/ui/color.ts';

const healthy: ClusterSummary = {
  name: 'shop',
  dns: 'running',
  versions: ['v1.36.4+k3s1'],
  nodes: 3,
  ready: 3,
  kubeconfig: { context: 'shop', path: '/me/.kube/config' },
};
const command = 'kubectl --context shop get nodes';

it.each<[Partial<ClusterSummary>, string, string]>([
  [{}, 'is ready: k3s v1.36.4+k3s1, 3 nodes.', command],
  [
    { starting: ['traefik', 'servicelb'] },
    'is ready: k3s v1.36.4+k3s1, 3 nodes.',
    `Still starting: traefik, servicelb. To wait: fleet status --wait\n${command}`,
  ],
  [{ stuck: ['traefik'] }, 'runs k3s v1.36.4+k3s1 without traefik.', command],
  [{ lostClaims: ['shop/data'] }, 'runs k3s v1.36.4+k3s1; the data of shop/data is missing.', command],
  [
    { notRunning: ['shop/db', 'shop/web'] },
    'is ready: k3s v1.36.4+k3s1, 3 nodes.',
    `Not running: shop/db, shop/web. For the causes: fleet status\n${command}`,
  ],
  [
    { isUnchecked: true },
    'runs k3s v1.36.4+k3s1; its workloads were not checked: run fleet status.',
    command,
  ],
  [{ ready: 2 }, 'runs k3s v1.36.4+k3s1; 2 of 3 nodes are Ready.', command],
  [
    { dns: 'off', because: 'CoreDNS is disabled' },
    'runs k3s v1.36.4+k3s1 without cluster DNS: CoreDNS is disabled.',
    command,
  ],
  [
    { kubeconfig: { context: 'my shop', path: '/srv/a b.yaml' } },
    'is ready: k3s v1.36.4+k3s1, 3 nodes.',
    "kubectl --kubeconfig '/srv/a b.yaml' --context 'my shop' get nodes",
  ],
  [
    { dns: 'unknown', kubeconfig: undefined },
    'runs k3s v1.36.4+k3s1; cluster DNS was not checked.',
    'On a server of the cluster: sudo k3s kubectl get nodes',
  ],
])('the last lines of up with %j', (more, state, next) => {
  expect(clusterSummaryView({ ...healthy, ...more }, createPalette(false), ['/me/.kube/config'])).toBe(
    `Cluster shop ${state}\n${next}`,
  );
});

it.each([
  ['/me/.kube/config', 'kubectl config use-context lab'],
  ['/me/lab.yml', 'kubectl config use-context lab --kubeconfig /me/lab.yml'],
])('names another current context in %s', (path, command) => {
  expect(otherContextView({ context: 'lab', path, otherCurrent: 'work' }, ['/me/.kube/config'])).toBe(
    `The current context of kubectl is still work. To switch to this cluster:\n  ${command}`,
  );
  expect(otherContextView({ context: 'lab', path }, [])).toBeUndefined();
});
