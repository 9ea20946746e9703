// @module-tag variant: further cases of test/up/charts.e2e.test.ts
import { cp, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { knownCharts } from '../../src/k3s/inventory/charts/known-charts.ts';
import { runCommand } from '../fleet/docker.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';

/** Charts that fleet knows, with small ones in their place that define the same kinds of objects. */

/** The definition of a kind, which the real charts have among their templates, too. */
function definition(group: string, kind: string, plural: string, version: string, scope: string): string {
  return `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${plural}.${group}}
spec:
  group: ${group}
  scope: ${scope}
  names: {kind: ${kind}, plural: ${plural}, singular: ${kind.toLowerCase()}}
  versions:
    - name: ${version}
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`;
}

const definitions = {
  metallb: [
    definition('metallb.io', 'IPAddressPool', 'ipaddresspools', 'v1beta1', 'Namespaced'),
    definition('metallb.io', 'L2Advertisement', 'l2advertisements', 'v1beta1', 'Namespaced'),
  ],
  'cert-manager': [
    definition('cert-manager.io', 'ClusterIssuer', 'clusterissuers', 'v1', 'Cluster'),
    definition('cert-manager.io', 'Certificate', 'certificates', 'v1', 'Namespaced'),
  ],
};

let lab: Lab;
let airgap: string;

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 0 });
  airgap = path.join(lab.nodes.directory, 'airgap');
  await cp(await airgapFolder(await k3sArtifacts(), defaultK3sVersion), airgap, {
    recursive: true,
    dereference: true,
  });
  await mkdir(path.join(airgap, 'charts'), { recursive: true });
  for (const [name, templates] of Object.entries(definitions)) {
    const version = knownCharts.get(name)?.version;
    const folder = path.join(lab.nodes.directory, 'sources', name);
    await mkdir(path.join(folder, 'templates'), { recursive: true });
    await writeFile(path.join(folder, 'Chart.yaml'), `apiVersion: v2\nname: ${name}\nversion: ${version}\n`);
    await writeFile(path.join(folder, 'templates/kinds.yaml'), templates.join('---\n'));
    const archive = path.join(airgap, 'charts', `${name}-${version}.tgz`);
    await runCommand('tar', ['-czf', archive, '-C', path.dirname(folder), name]);
  }
});

afterAll(async () => {
  await lab?.stop();
});

const get = (words: string): Promise<string> => on(lab, 'server-1', `k3s kubectl get ${words}`);
const disabled = (): Promise<string> =>
  on(lab, 'server-1', 'grep -c servicelb /etc/rancher/k3s/config.yaml.d/90-fleet.yaml || true');

test('a list of names becomes an address pool, settings of Traefik and an issuer', async () => {
  const charts = [
    { name: 'metallb', addresses: '10.99.0.80-99' },
    'traefik',
    { name: 'cert-manager', issuer: 'ca' },
  ];
  await lab.nodes.writeInventory({ airgap_dir: airgap, charts });
  await lab.cli.up();
  expect(await get('ipaddresspools -A -o jsonpath={.items[*].spec.addresses[*]}')).toBe(
    '10.99.0.80-10.99.0.99',
  );
  expect(await get('clusterissuers -o name')).toBe(
    'clusterissuer.cert-manager.io/ca\nclusterissuer.cert-manager.io/self-signed',
  );
  expect(await get('helmchartconfig traefik -n kube-system -o name')).toBe(
    'helmchartconfig.helm.cattle.io/traefik',
  );
  expect(await disabled()).toBe('1');
  expect(await get('namespaces -l pod-security.kubernetes.io/enforce=privileged -o name')).toBe(
    'namespace/metallb-system',
  );
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});

test('ServiceLB stays off as long as MetalLB stays', async () => {
  await lab.nodes.writeInventory({ airgap_dir: airgap, charts: ['traefik'] });
  const kept = await lab.cli.up();
  expect(ofKind(kept.events, 'warning').map(({ code }) => code)).toContain('CHART_KEPT');
  expect(await get('ipaddresspools -A -o name')).not.toBe('');
  expect(await disabled()).toBe('1');
  await lab.nodes.writeInventory({ airgap_dir: airgap, charts: [{ name: 'metallb', state: 'absent' }] });
  await lab.cli.up();
  expect(await get('customresourcedefinitions -o name')).not.toContain('metallb');
  expect(await disabled()).toBe('0');
});
