import { isIP } from 'node:net';
import type { Place, Problem } from '../core/errors.ts';
import { groupBy } from '../core/grouping.ts';
import { ifReadable } from '../core/or-else.ts';
import { commaParts } from '../core/words.ts';
import { connectionSettingsOf } from '../engine/hosts/connection-settings.ts';
import type { Chart } from '../k3s/inventory/charts/chart.ts';
import {
  type AddressRange,
  addressRange,
  rangesOverlap,
} from '../k3s/inventory/charts/known/address-range.ts';
import type { Cluster } from '../k3s/inventory/cluster.ts';
import { apiEndpointOf } from '../k3s/inventory/settings.ts';
import { chartsOf } from '../k3s/inventory/techno-tim/merged-charts.ts';
import { defaultOf, settingOf } from '../k3s/inventory/variables.ts';
import { isLoopback } from '../k3s/network/rules/address-kinds.ts';
import { type ClaimSubject, clustersOverlap } from './error-codes.ts';
import { routeTo } from './shared-machines.ts';

/** An address or a name that only one cluster can have. */
export type Claim = ClaimSubject & {
  /** Claims are compared within one scope: private addresses are the same at many sites. */
  readonly scope: string;
  /** Absent for a name, which is part of the scope. */
  readonly range?: AddressRange;
  readonly where: Place;
};

export function claimsOf({ nodes, servers }: Cluster, inventory: string): readonly Claim[] {
  const [first] = nodes;
  if (first === undefined) return [];
  const route = routeTo(first);
  const whereOf = (variable: string, host = first): Place =>
    host.vars.where(variable) ?? host.where ?? { file: inventory };
  const ranges = (subjects: readonly ClaimSubject[], where: Place): readonly Claim[] =>
    subjects.flatMap((subject) => {
      const { kind, value } = subject;
      const range = addressRange(kind === 'pool' ? value : value.replace(/\/\d+$/, ''));
      return range === undefined || isLoopback(value) ? [] : [{ ...subject, scope: route, range, where }];
    });
  const nodeClaims = nodes.flatMap((host) => {
    const login = ifReadable(() => connectionSettingsOf(host))?.ansible_host ?? host.name;
    const addresses = new Set([login, ...commaParts(ifReadable(() => settingOf(host, 'node_ip')) ?? '')]);
    return ranges(
      [...addresses]
        .filter((one) => isIP(one) !== 0)
        .map((value) => ({ kind: 'node', host: host.name, value })),
      whereOf('ansible_host', host),
    );
  });
  const context = ifReadable(() => settingOf(first, 'cluster_context'));
  const vips = ifReadable(() => settingOf(first, 'api_vip')) ?? [];
  const { host: endpoint, port = defaultOf('api_port') } = ifReadable(() => apiEndpointOf(first)) ?? {};
  // Agents whose servers are managed elsewhere share an endpoint on purpose.
  const hasEndpoint = servers.length > 0 && endpoint !== undefined && !isLoopback(endpoint);
  const named = (kind: 'api_endpoint' | 'cluster_context', value: string, scope: string): Claim => ({
    kind,
    value,
    scope: `${kind} ${value} ${scope}`,
    where: whereOf(kind),
  });
  return [
    ...nodeClaims,
    ...ranges(
      vips.map((value) => ({ kind: 'api_vip', value })),
      whereOf('api_vip'),
    ),
    ...ranges(
      poolsOf(ifReadable(() => chartsOf(first)) ?? []).map((value) => ({ kind: 'pool', value })),
      whereOf('charts'),
    ),
    ...(hasEndpoint && !vips.includes(endpoint)
      ? [named('api_endpoint', `${endpoint.toLowerCase()}:${port}`, route)]
      : []),
    ...(servers.length === 0 || context === undefined || context === defaultOf('cluster_context')
      ? []
      : [named('cluster_context', context, ifReadable(() => settingOf(first, 'kubeconfig')) ?? '')]),
  ];
}

function poolsOf(charts: readonly Chart[]): readonly string[] {
  return charts
    .flatMap(({ source, state }) => (source.from === 'objects' && state === 'present' ? source.objects : []))
    .filter(({ kind }) => kind === 'IPAddressPool')
    .flatMap(({ spec }) =>
      [(spec as { readonly addresses?: unknown } | undefined)?.addresses ?? []].flat().map(String),
    );
}

/** A warning about two clusters. */
export interface SharedClaim {
  readonly clusters: readonly [string, string];
  readonly warning: Problem;
}

/** Finds copied inventories in which an address or name was not updated. Each claim is reported once, against one other cluster. */
export function sharedClaims(
  clusters: readonly { readonly name: string; readonly claims: readonly Claim[] }[],
): readonly SharedClaim[] {
  const all = clusters.flatMap(({ name, claims }) => claims.map((claim) => ({ ...claim, cluster: name })));
  return groupBy(all, ({ scope }) => scope).flatMap((claims) => {
    // Two nodes are not compared here: `Machines` does that, by their connection settings.
    const shared = claims.filter(({ kind }) => kind !== 'node');
    const indexOf = new Map(shared.map((claim, index) => [claim, index]));
    return claims.flatMap((claim): readonly SharedClaim[] => {
      const end = indexOf.get(claim) ?? shared.length;
      const other = shared.find(
        (one, index) =>
          index < end &&
          one.cluster !== claim.cluster &&
          (one.range === undefined || claim.range === undefined || rangesOverlap(one.range, claim.range)),
      );
      if (other === undefined) return [];
      const warning: Problem = { ...clustersOverlap({ claim, other }), where: claim.where };
      return [{ clusters: [other.cluster, claim.cluster], warning }];
    });
  });
}
