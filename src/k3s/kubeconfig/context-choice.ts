import type { HostView } from '../../engine/step.ts';
import { clusterName, defaultClusterName } from '../inventory/cluster.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { contextNames } from '../inventory/unique-names.ts';
import {
  clientUrl,
  endpointPort,
  endpointUrl,
  httpsUrl,
  listenPortOf,
  serverAddresses,
} from '../network/api-address.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type LocalKubeconfig, localOf } from './facts/local-kubeconfig.ts';
import { authorityOf, hasEntry } from './rules/kubeconfig.ts';
import { clustersUsingEntry, type ReachedCluster } from './rules/kubeconfig-clusters.ts';

/** The attributes that identify a cluster in a kubeconfig. */
export interface Identity {
  /** Candidate context names, in order of preference. */
  readonly names: readonly string[];
  /** Whether scripts may know the cluster by the default name, as with k3s-ansible, although it has another. */
  readonly hasDefaultAlias?: boolean;
  /** Its CAs in base64. */
  readonly authorities: readonly string[];
  /** `HOST:PORT` of its API. */
  readonly addresses: ReadonlySet<string>;
}

export function identityOf(node: K3sNodeView, host: HostView, authorities: readonly string[]): Identity {
  const { cluster, peer, settings, servers } = node;
  const ports = new Set([endpointPort(node), ...servers.map((server) => listenPortOf(peer(server)))]);
  const own = [...serverAddresses(node), ...inputOf(host, 'former_addresses')].flatMap((address) =>
    [...ports].map((port) => httpsUrl(address, port)),
  );
  const fallbacks = contextNames(host.fleet, cluster, settings.clusterContext).slice(1);
  const names = [...new Set([clusterName(host.fleet, cluster), ...fallbacks])];
  return {
    names,
    hasDefaultAlias: settings.clusterContext === defaultClusterName && !names.includes(defaultClusterName),
    authorities,
    addresses: new Set([clientUrl(node), endpointUrl(node), ...own].map(hostAndPort)),
  };
}

export interface Choice {
  /** `undefined` if other clusters use all candidate names. */
  readonly name: string | undefined;
  /** The file to which the context belongs. */
  readonly local: LocalKubeconfig;
  /** The other cluster that uses the preferred name. */
  readonly taken: ReachedCluster | undefined;
  /** The file with a second context for the cluster, under the default name. */
  readonly withDefaultName?: LocalKubeconfig;
}

/**
 * The context name that a cluster has in the kubeconfig, or can take without affecting access to another cluster. Clusters are
 * identified by their CA. A reinstalled cluster has a new CA too, so an entry with one of this cluster's addresses counts as a stale
 * entry of this cluster.
 */
export function chooseContext(all: LocalKubeconfig, identity: Identity): Choice {
  const chosen = chooseAmongNames(all, identity);
  if (identity.hasDefaultAlias !== true) return chosen;
  const former = chooseAmongNames(all, { ...identity, names: [defaultClusterName] });
  if (former.name === undefined) return chosen;
  const [old] = reachedBy(former);
  const [current] = reachedBy(chosen);
  // Beside the context that fleet wrote, one with another address is the user's, for example through a VPN.
  const isUsers =
    old !== undefined &&
    current !== undefined &&
    current.server !== old.server &&
    !isAtAddress(current, identity);
  if (chosen.name === undefined) return { ...former, taken: chosen.taken };
  if (isUsers) return former;
  // The alias comes only with the first context, so that it never moves here after another cluster was reset.
  return old === undefined && current !== undefined ? chosen : { ...chosen, withDefaultName: former.local };
}

function reachedBy({ name, local }: Choice): readonly ReachedCluster[] {
  return name === undefined ? [] : clustersUsingEntry(local.text?.reveal() ?? '', name);
}

function chooseAmongNames(all: LocalKubeconfig, identity: Identity): Choice {
  const found = identity.names.map((name, index) => {
    const local = localOf(name, all);
    const reached = clustersUsingEntry(local.text?.reveal() ?? '', name);
    const other = reached.find((one) => !hasAuthority(one, identity) && !isAtAddress(one, identity));
    return { name, local, other, rank: other !== undefined ? 0 : rankOf(reached, identity, index === 0) };
  });
  const [best] = found.toSorted((one, two) => two.rank - one.rank);
  if (best === undefined) throw new Error('a cluster has at least one name');
  const { name, local, rank } = best;
  return { name: rank === 0 ? undefined : name, local, taken: found[0]?.other };
}

/**
 * Ranks a name that no other cluster uses. A context that the user created for this cluster may have a fallback name: it is left alone
 * while the preferred name is free, unless it looks like one that fleet wrote.
 */
function rankOf(reached: readonly ReachedCluster[], identity: Identity, isBest: boolean): number {
  const isOwn = reached.some((one) => hasAuthority(one, identity));
  if (isBest) return isOwn ? 6 : reached.length > 0 ? 4 : 3;
  if (isOwn && reached.every((one) => isAtAddress(one, identity))) return 5;
  return reached.length > 0 ? 2 : 1;
}

/** A context in the kubeconfig that has one of the names of a cluster. */
export interface ExistingContext {
  readonly name: string;
  readonly path: string;
  readonly authority: string | undefined;
  readonly isAtOwnAddress: boolean;
}

export function existingContexts(all: LocalKubeconfig, identity: Identity): readonly ExistingContext[] {
  const names = [...identity.names, ...(identity.hasDefaultAlias === true ? [defaultClusterName] : [])];
  return names.flatMap((name) => {
    const { path, text } = localOf(name, all);
    if (text === undefined || !hasEntry(text.reveal(), name)) return [];
    const isAtOwnAddress = clustersUsingEntry(text.reveal(), name).some((one) => isAtAddress(one, identity));
    return { name, path, authority: authorityOf(text.reveal(), name), isAtOwnAddress };
  });
}

function hasAuthority({ authority }: ReachedCluster, { authorities }: Identity): boolean {
  return authority !== undefined && authorities.includes(authority);
}

function isAtAddress({ server }: ReachedCluster, { addresses }: Identity): boolean {
  return server !== undefined && addresses.has(hostAndPort(server));
}

function hostAndPort(url: string): string {
  try {
    const { host, port, protocol } = new URL(url);
    return port === '' ? `${host}:${protocol === 'http:' ? 80 : 443}` : host;
  } catch {
    return url;
  }
}
