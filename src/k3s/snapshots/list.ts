import type { FleetError } from '../../core/errors.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { StoredSnapshot } from './facts/snapshots.ts';
import { queryServers, refuseWithoutSnapshots } from './server-states.ts';

export interface ListedSnapshot extends StoredSnapshot {
  /** The server that has it, or `s3`. */
  readonly on: string;
}

/** The snapshots on all servers and in the object store, oldest first, and the errors of unreachable servers. Needs no API. */
export async function listSnapshots(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<{ readonly snapshots: readonly ListedSnapshot[]; readonly errors: readonly FleetError[] }> {
  const servers = await queryServers(loaded, context);
  refuseWithoutSnapshots(servers);
  const onDisk = servers.flatMap(({ host, snapshots }) =>
    (snapshots?.files ?? []).map((file) => ({
      ...file,
      on: host.name,
      location: `${snapshots?.folder}/${file.name}`,
    })),
  );
  const stored = servers.find((server) => server.stored.length > 0)?.stored ?? [];
  return {
    snapshots: [...onDisk, ...stored.map((file) => ({ ...file, on: 's3' }))].sort(
      (a, b) => a.at.getTime() - b.at.getTime(),
    ),
    errors: servers.flatMap(({ failed }) => failed ?? []),
  };
}
