import { usageError } from '../../core/errors.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmAndApply, type RunOutcome } from '../operation/run.ts';
import { prepareStep } from '../operation/single-step.ts';
import { snapshotNotFound } from './error-codes.ts';
import { queryServers, serversWith } from './server-states.ts';
import { k3sSnapshotAbsentStep } from './snapshot-absent.ts';
import { commandsUseObjectStore } from './snapshot-folder.ts';

/** Deletes a snapshot on every server that has it. One that is only in the object store is deleted through a server that lists it. */
export async function deleteSnapshot(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly name: string },
  context: OperationContext,
): Promise<RunOutcome> {
  const { name } = options;
  const { servers, identity } = await queryServers(loaded, context);
  admit('read', identity, context);
  const onDisk = serversWith(servers, name);
  const listing = servers.filter(
    ({ stored, node }) => commandsUseObjectStore(node) && stored.some((file) => file.name === name),
  );
  const hosts = (onDisk.length > 0 ? onDisk : listing.slice(0, 1)).map(({ host }) => host);
  if (hosts.length === 0) throw usageError(snapshotNotFound({ name }));
  const task = {
    command: 'snapshot',
    name: 'Delete the snapshot',
    step: k3sSnapshotAbsentStep,
    args: { name },
    hosts,
    become: { enabled: true },
    cluster: loaded.cluster(),
  };
  return confirmAndApply(
    { ...(await prepareStep(loaded, task, options, context)), shownName: loaded.shownName },
    'Delete it permanently?',
    options,
    context,
  );
}
