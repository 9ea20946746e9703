import { stringify } from 'yaml';
import { Secret, secretsIn, withSecretsAs, withSecretsRevealed } from '../../../../core/secrets/secret.ts';
import type { Host } from '../../../../engine/fleet.ts';
import { defaultOf } from '../../variables.ts';
import type { ChartEntry, KnownChart } from '../chart-entry.ts';
import { mergedValues, type Values } from '../merged-values.ts';

/** The ingress controller packaged with k3s. Its values become a HelmChartConfig, which k3s merges into the packaged chart. */
export const traefik: KnownChart = {
  // k3s ships the chart, in a matching version.
  repository: '',
  version: '',
  namespace: 'kube-system',
  keys: [],
  charts(entry, chart) {
    const unsupported = ['version', 'namespace', 'values_files'].find((key) => entry.has(key));
    if (unsupported !== undefined)
      throw entry.error(
        `has ${unsupported}, but it is packaged with k3s`,
        unsupported === 'values_files'
          ? `Write values: "{{ lookup('file', inventory_dir + '/traefik.yml') }}".`
          : 'Remove it: only values can be set.',
      );
    const objects = [
      {
        apiVersion: 'helm.cattle.io/v1',
        kind: 'HelmChartConfig',
        metadata: { name: 'traefik', namespace: 'kube-system' },
        spec: { valuesContent: yamlOf(mergedValues(defaultsFor(entry), chart.values)) },
      },
    ];
    return [{ ...chart, name: 'traefik-values', source: { from: 'objects', objects }, values: {} }];
  },
};

/** One pod on each of up to three nodes, so that the loss of a node leaves one. k3s itself starts one pod. */
function defaultsFor(entry: ChartEntry): Values {
  const replicas = Math.min(nodeCount(entry.host), 3);
  if (replicas === 1) return {};
  const spreadConstraint = {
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
    topologySpreadConstraints: [spreadConstraint],
    // MetalLB then announces the address only from nodes with such a pod, and no request goes to a node that is lost.
    ...(hasMetallb ? { service: { spec: { externalTrafficPolicy: 'Local' } } } : {}),
  };
}

function yamlOf(values: Values): string | Secret {
  const secrets = secretsIn(values);
  // Helm reads YAML 1.1, where `no` and `1_000` are strings only in quotes.
  const options = { compat: 'yaml-1.1' };
  const text = stringify(withSecretsRevealed(values), options);
  if (secrets.length === 0) return text;
  return new Secret(text, {
    shown: stringify(withSecretsAs(values, String), options),
    parts: secrets.flatMap(({ parts }) => parts),
  });
}

/** The number of nodes in the server's cluster, according to the inventory. */
function nodeCount(server: Host): number {
  const groups = server.vars.get('groups') as Readonly<Record<string, readonly string[]>> | undefined;
  const named = ['server_group', 'agent_group'].map((name) => server.vars.get(name));
  // master and node are the groups of older inventories.
  const names = [...named, defaultOf('server_group'), defaultOf('agent_group'), 'master', 'node'];
  const hosts = names.flatMap((name) => (typeof name === 'string' ? (groups?.[name] ?? []) : []));
  return Math.max(1, new Set(hosts).size);
}
