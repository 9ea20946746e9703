import { type Problem, usageError } from '../../core/errors.ts';
import { hasSqliteFiles } from '../facts/server-data.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { applyRun, type RunOutcome, succeeded } from '../operation/run.ts';
import { prepareStep } from '../operation/single-step.ts';
import { objectStoreOnlyInArguments, snapshotNameInvalid } from './error-codes.ts';
import {
  queryServers,
  readyServer,
  refuseWithoutSnapshots,
  type ServerState,
  savingServer,
} from './server-states.ts';
import { k3sSnapshotStep } from './snapshot.ts';
import { commandsUseObjectStore, usesObjectStore } from './snapshot-folder.ts';
import { sqliteNotStored } from './snapshot-schedule.ts';

export interface SavedSnapshot {
  readonly name: string;
  readonly host: string;
  /** Its URL, if it was uploaded to the object store too. */
  readonly objectStoreLocation: string | undefined;
  /** Why it is not in the object store that the inventory configures. */
  readonly warning: Problem | undefined;
}

/** Saves a snapshot on one server. @param options.name the prefix of its name */
export async function saveSnapshot(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly name?: string },
  context: OperationContext,
): Promise<RunOutcome & { readonly snapshot?: SavedSnapshot }> {
  const { name } = options;
  if (name !== undefined && !/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/.test(name)) {
    throw usageError(snapshotNameInvalid({ name }));
  }
  const states = await queryServers(loaded, context);
  refuseWithoutSnapshots(states);
  admit('save', states.identity, context);
  const server = savingServer(states.servers) ?? readyServer(states.servers);
  const { host } = server;
  const task = {
    command: 'snapshot',
    name: 'Save a snapshot',
    step: k3sSnapshotStep,
    args: { name },
    hosts: [host],
    become: { enabled: true },
    cluster: loaded.cluster(),
  };
  const outcome = await applyRun(await prepareStep(loaded, task, options, context), options, context);
  if (options.dryRun || !succeeded(outcome)) return outcome;
  const after = (await queryServers(loaded, context)).servers.find((one) => one.host === host);
  // A scheduled one may be newer.
  const newest = after?.snapshots?.files.findLast((file) => file.name.startsWith(name ?? ''))?.name;
  if (newest === undefined) return outcome;
  const objectStoreLocation = after?.stored.find((stored) => stored.name === newest)?.location;
  return {
    ...outcome,
    snapshot: { name: newest, host: host.name, objectStoreLocation, warning: notUploaded(server) },
  };
}

function notUploaded({ host, node, data }: ServerState): Problem | undefined {
  if (hasSqliteFiles(data)) return sqliteNotStored(node, host.name);
  if (!usesObjectStore(node) || commandsUseObjectStore(node)) return undefined;
  return objectStoreOnlyInArguments({ host: host.name });
}
