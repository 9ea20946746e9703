import { FleetError } from '../../core/errors.ts';
import type { ApiFact } from '../../engine/fact.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { noApiReady } from '../snapshots/error-codes.ts';
import type { Unavailable } from '../volumes/claim-pods.ts';
import { type Scheduling, scheduling } from '../volumes/claim-users.ts';
import { allClaims, type Claim } from '../volumes/facts/claims.ts';
import {
  nodesOfVolume,
  type PinnedVolume,
  type ProvisionedVolume,
  pinnedVolumes,
  provisionedAmong,
} from '../volumes/facts/pinned-volumes.ts';
import { affinityOf, selectedNodeOf } from '../volumes/facts/volume-manifest.ts';

export interface PlacedVolume extends ProvisionedVolume {
  /** The Node that it is tied to, which may not exist. */
  readonly node: string;
}

/** What the API has of volumes. A backup and a restore both begin with it. */
export interface Storage {
  /** Those of the local-path provisioner. */
  readonly volumes: readonly PlacedVolume[];
  readonly pinned: readonly PinnedVolume[];
  readonly claims: readonly Claim[];
  readonly scheduling: Scheduling;
}

/** @throws FleetError NO_SERVER_ANSWERS */
export async function askApi<Value extends object>(
  query: HostQueries,
  server: string,
  fact: ApiFact<Value | Unavailable | undefined>,
): Promise<Value> {
  query.session(server).facts.forget([fact.key]);
  const result = await query.host(server, [fact]);
  const value = result.of(fact) ?? { unavailable: result.errorOf(fact)?.message ?? 'a list is missing' };
  if ('unavailable' in value)
    throw new FleetError({ ...noApiReady({ reason: value.unavailable }), host: server });
  return value;
}

/** @throws FleetError NO_SERVER_ANSWERS */
export async function listStorage(query: HostQueries, server: string): Promise<Storage> {
  const [{ nodes }, pinned, claims, users] = await Promise.all([
    askApi<{ readonly nodes: readonly K3sNode[] }>(query, server, k3sNodes),
    askApi(query, server, pinnedVolumes),
    askApi(query, server, allClaims),
    askApi(query, server, scheduling),
  ]);
  const volumes = pinned.flatMap((one) =>
    provisionedAmong([one]).flatMap((volume) => {
      const { manifest } = volume;
      const [node = selectedNodeOf(manifest) ?? affinityOf(manifest)?.value ?? ''] = nodesOfVolume(
        one,
        nodes,
        [],
      );
      return volume.isWanted ? { ...volume, node } : [];
    }),
  );
  return { volumes, pinned, claims, scheduling: users };
}
