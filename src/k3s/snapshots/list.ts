import type { FleetError } from '../../core/errors.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { type ReadSnapshot, snapshotContents } from './facts/snapshot-content.ts';
import type { StoredSnapshot } from './facts/snapshots.ts';
import { queryServers, refuseWithoutSnapshots, type ServerState } from './server-states.ts';

export interface ListedSnapshot extends StoredSnapshot {
  /** The server that has it, or `s3`. */
  readonly on: string;
  /** The version that wrote it, if that is known. */
  readonly k3sVersion?: string | undefined;
  /** `undefined` if it was not checked. */
  readonly isDamaged?: boolean | undefined;
}

/** The snapshots on all servers and in the object store, oldest first, and the errors of unreachable servers. Needs no API. */
export async function listSnapshots(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<{ readonly snapshots: readonly ListedSnapshot[]; readonly errors: readonly FleetError[] }> {
  const states = await queryServers(loaded, context);
  const { servers } = states;
  refuseWithoutSnapshots(states);
  // An empty list would look like a new cluster.
  if (states.identity.orphans !== undefined && snapshotsOn(servers).length === 0)
    admit('save', states.identity);
  admit('read', states.identity, context);
  const byServer = await readSnapshots(loaded, servers, context);
  const contents = byName(byServer);
  return {
    snapshots: snapshotsOn(servers).map((one) => ({
      ...one,
      k3sVersion: contents.get(one.name)?.version?.text,
      isDamaged: byServer.get(one.on)?.get(one.name)?.isDamaged,
    })),
    errors: servers.flatMap(({ failed }) => failed ?? []),
  };
}

type SnapshotsByName = ReadonlyMap<string, ReadSnapshot>;

export async function snapshotContentsOn(
  loaded: LoadedCluster,
  servers: readonly ServerState[],
  context: OperationContext,
): Promise<SnapshotsByName> {
  return byName(await readSnapshots(loaded, servers, context));
}

function byName(byServer: ReadonlyMap<string, SnapshotsByName>): SnapshotsByName {
  return new Map([...byServer.values()].flatMap((snapshots) => [...snapshots]));
}

/** By server. Each reads its newest snapshots first. */
async function readSnapshots(
  loaded: LoadedCluster,
  servers: readonly ServerState[],
  context: OperationContext,
): Promise<ReadonlyMap<string, SnapshotsByName>> {
  const facts = new Map(
    servers.flatMap(({ host, snapshots }) =>
      snapshots?.files.length
        ? [[host, snapshotContents(snapshots.folder, snapshots.files.map(({ name }) => name).reverse())]]
        : [],
    ),
  );
  const results = await queryHosts(loaded, context, [...facts.keys()], (host) => ({
    contents: facts.get(host),
  }));
  return new Map(results.map(({ host, facts: { contents = new Map() } }) => [host.name, contents]));
}

/** Oldest first. */
export function snapshotsOn(servers: readonly ServerState[]): readonly ListedSnapshot[] {
  const onDisk = servers.flatMap(({ host, snapshots }) =>
    (snapshots?.files ?? []).map((file) => ({
      ...file,
      on: host.name,
      location: `${snapshots?.folder}/${file.name}`,
    })),
  );
  const stored = servers.find((server) => server.stored.length > 0)?.stored ?? [];
  return [...onDisk, ...stored.map((file) => ({ ...file, on: 's3' }))].sort(
    (a, b) => a.at.getTime() - b.at.getTime(),
  );
}
