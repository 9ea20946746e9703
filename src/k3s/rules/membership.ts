import { reveal, type Secret } from '../../core/secrets/secret.ts';
import { type Refuse, refuseWith } from '../../engine/step.ts';
import { clusterMayBeAway, sqliteBesideEtcd, sqliteOnTwoServers, twoClusters } from './error-codes.ts';
import { severalClusters } from './several-clusters.ts';

/** The state of one reachable server. */
export interface ObservedServer {
  readonly datastore: 'none' | 'sqlite' | 'etcd' | 'external';
  /** From its token, by `caHashOf`. */
  readonly caHash: string | undefined;
  readonly running: boolean;
}

/** How a server becomes part of the cluster. */
export type Membership =
  /** The only server; it uses SQLite. */
  | { readonly kind: 'single' }
  /** Creates the etcd cluster: no server has data yet, or only this one has SQLite data, which k3s migrates. */
  | { readonly kind: 'init'; readonly because: string }
  | { readonly kind: 'join'; readonly through: string; readonly because: string }
  /** Already has etcd data, so k3s ignores its settings for joining. */
  | { readonly kind: 'member' }
  /** Uses an external database, so no server has to be first. */
  | { readonly kind: 'external' }
  | ({ readonly kind: 'refused' } & Refuse);

/**
 * Decides from all servers whether one creates a cluster or joins. Servers with data are the cluster, whatever their order, so a
 * wiped first server joins the others instead of creating a second cluster.
 * @param servers in inventory order; `undefined` for an unreachable server
 * @param forced allows a new cluster although servers that might have one do not answer
 * @see https://github.com/k3s-io/k3s-ansible/issues/269
 */
export function membershipOf(
  self: string,
  servers: ReadonlyMap<string, ObservedServer | undefined>,
  externalDatastore: boolean,
  forced = false,
): Membership {
  const several = whySeveralClusters(servers);
  if (several !== undefined) return { kind: 'refused', ...several };
  if (externalDatastore) return { kind: 'external' };
  const local = servers.get(self);
  if (local?.datastore === 'etcd') return { kind: 'member' };
  if (servers.size === 1) return { kind: 'single' };
  const members = [...servers].filter(([, observed]) => observed?.datastore === 'etcd').map(([name]) => name);
  const through = members.find((name) => servers.get(name)?.running === true) ?? members[0];
  if (through !== undefined) {
    return local?.datastore === 'sqlite'
      ? { kind: 'refused', ...refuseWith(sqliteBesideEtcd({ host: self, members })) }
      : {
          kind: 'join',
          through,
          because: `${members.join(', ')} ${members.length === 1 ? 'has' : 'have'} the cluster`,
        };
  }
  const unreachable = [...servers].filter(([, observed]) => observed === undefined).map(([name]) => name);
  if (unreachable.length > 0 && !forced) {
    return { kind: 'refused', ...refuseWith(clusterMayBeAway({ unreachable })) };
  }
  const first =
    [...servers].find(([, observed]) => observed?.datastore === 'sqlite')?.[0] ?? [...servers.keys()][0];
  if (local?.datastore === 'sqlite' && first !== self) {
    return { kind: 'refused', ...refuseWith(sqliteOnTwoServers({ host: self, other: first ?? self })) };
  }
  if (first === self) {
    return {
      kind: 'init',
      because:
        local?.datastore === 'sqlite'
          ? 'its SQLite data becomes the first etcd member'
          : 'no server has a cluster yet',
    };
  }
  return { kind: 'join', through: first ?? self, because: `${first} creates the cluster` };
}

/** For callers that know only the tokens of the servers. */
export function whySeveralClusters(
  servers: ReadonlyMap<string, Pick<ObservedServer, 'caHash'> | undefined>,
): Refuse | undefined {
  const [largest, ...others] =
    severalClusters([...servers].map(([host, one]) => ({ host, ca: one?.caHash }))) ?? [];
  return largest && refuseWith(twoClusters({ largest, others }));
}

/** The sha256 of the cluster's CA in a full token, `K10<hash>::server:<password>`. Short tokens have none. */
export function caHashOf(token: Secret): string | undefined {
  return /^K10([0-9a-f]{64})::/.exec(token.reveal())?.[1];
}

/** The password in a full or short token. Tokens with the same password belong to the same cluster. */
export function passwordOf(token: Secret | string): string {
  const text = reveal(token);
  return /^K10[0-9a-f]{64}::(?:[^:]+:)?(.*)$/s.exec(text)?.[1] ?? text;
}
