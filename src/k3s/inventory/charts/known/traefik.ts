import { stringify } from 'yaml';
import { Secret, secretsIn, withSecretsAs, withSecretsRevealed } from '../../../../core/secret.ts';
import type { Host } from '../../../../engine/fleet.ts';
import type { ChartEntry, KnownChart } from '../chart-entry.ts';
import { mergedValues, type Values } from '../merged-values.ts';

/** The ingress controller that k3s brings. Its values become a HelmChartConfig, which k3s merges into its own chart. */
export const traefik: KnownChart = {
  // k3s has the chart, in the version that fits.
  repository: '',
  version: '',
  namespace: 'kube-system',
  keys: [],
  charts(entry, own) {
    const foreign = ['version', 'namespace', 'values_files'].find((key) => entry.has(key));
    if (foreign !== undefined)
      throw entry.fault(
        `has ${foreign}, but k3s brings it along`,
        foreign === 'values_files'
          ? `Write values: "{{ lookup('file', inventory_dir + '/traefik.yml') }}".`
          : 'Remove it: only values can be set.',
      );
    const objects = [
      {
        apiVersion: 'helm.cattle.io/v1',
        kind: 'HelmChartConfig',
        metadata: { name: 'traefik', namespace: 'kube-system' },
        spec: { valuesContent: yamlOf(mergedValues(defaultsFor(entry), own.values)) },
      },
    ];
    return [{ ...own, name: 'traefik-values', source: { from: 'objects', objects }, values: {} }];
  },
};

/** One pod on each of up to three nodes, so that the loss of a node leaves one. k3s itself starts one pod. */
function defaultsFor(entry: ChartEntry): Values {
  const replicas = Math.min(nodeCount(entry.host), 3);
  if (replicas === 1) return {};
  const apart = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector: { matchLabels: { 'app.kubernetes.io/name': 'traefik' } },
    // Otherwise the pods that a rollout replaces count too, and two new ones can end up on one node.
    matchLabelKeys: ['pod-template-hash'],
  };
  const hasMetallb = entry.sibling('metallb') !== undefined;
  return {
    deployment: { replicas },
    topologySpreadConstraints: [apart],
    // MetalLB then announces the address only from nodes with such a pod, and no request goes to a node that is lost.
    ...(hasMetallb ? { service: { spec: { externalTrafficPolicy: 'Local' } } } : {}),
  };
}

function yamlOf(values: Values): string | Secret {
  const secrets = secretsIn(values);
  const text = stringify(withSecretsRevealed(values));
  if (secrets.length === 0) return text;
  return new Secret(text, {
    shown: stringify(withSecretsAs(values, String)),
    parts: secrets.flatMap(({ parts }) => parts),
  });
}

/** How many nodes the cluster of a server has by the inventory. */
function nodeCount(server: Host): number {
  const groups = server.vars.get('groups') as Readonly<Record<string, readonly string[]>> | undefined;
  const named = ['server_group', 'agent_group'].map((name) => server.vars.get(name));
  // master and node are the groups of older inventories.
  const names = [...named, 'server', 'agent', 'master', 'node'];
  const hosts = names.flatMap((name) => (typeof name === 'string' ? (groups?.[name] ?? []) : []));
  return Math.max(1, new Set(hosts).size);
}
