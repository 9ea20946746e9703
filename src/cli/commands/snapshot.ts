import { FleetError } from '../../core/errors.ts';
import { formatBytes } from '../../core/wording.ts';
import { type OpenedFleet, openFleet } from '../../k3s/load/load-cluster.ts';
import { driveApply, driveAsking, drivePlan } from '../../k3s/operation/run.ts';
import { singleStep } from '../../k3s/operation/single-step.ts';
import { fetchSnapshot } from '../../k3s/snapshots/download.ts';
import { tellSchedule } from '../../k3s/snapshots/list-schedules.ts';
import { restoreSnapshot } from '../../k3s/snapshots/restore.ts';
import {
  refuseWithoutSnapshots,
  type SeenServer,
  seenServers,
  speaker,
} from '../../k3s/snapshots/server-states.ts';
import { k3sSnapshotStep } from '../../k3s/snapshots/snapshot.ts';
import { k3sSnapshotAbsentStep } from '../../k3s/snapshots/snapshot-absent.ts';
import { commandsUseObjectStore, usesObjectStore } from '../../k3s/snapshots/snapshot-folder.ts';
import { sqliteNotStored } from '../../k3s/snapshots/snapshot-schedule.ts';
import { columnText } from '../../ui/column-text.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

const actions: Readonly<Record<string, RunCommand>> = {
  save,
  ls,
  list: ls,
  get,
  delete: remove,
  schedule: tellSchedule,
  restore,
};

/** Snapshots of the cluster's database: etcd, or SQLite of a single server. */
export const snapshot: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
  if (action !== undefined) return action(invocation);
  throw new FleetError({
    code: 'UNKNOWN_ACTION',
    message: `fleet snapshot cannot ${JSON.stringify(name)}`,
    fix: `It can: ${Object.keys(actions).join(', ')}. See \`fleet help snapshot\`.`,
    blame: 'usage',
  });
};

async function save(invocation: Invocation): Promise<ExitCode> {
  const { arguments: words, settings, console } = invocation;
  const [, name] = words;
  if (name !== undefined && !/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/.test(name)) {
    throw new FleetError({
      code: 'SNAPSHOT_NAME',
      message: `${JSON.stringify(name)} cannot be the name of a snapshot`,
      fix: 'Use letters, digits, dots and dashes.',
      blame: 'usage',
    });
  }
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWithoutSnapshots(servers);
  // Unlike etcd, SQLite can be saved without an API.
  const onSqlite = servers.find(({ data }) => data?.datastore === 'sqlite');
  const { host } = onSqlite ?? speaker(servers);
  const wanted = await singleStep(invocation, opened, {
    command: 'snapshot',
    name: 'Save a snapshot',
    step: k3sSnapshotStep,
    args: { name },
    hosts: [host],
    become: { enabled: true },
    cluster: opened.cluster(),
  });
  if (settings.check) return drivePlan(invocation, wanted);
  const code = await driveApply(invocation, wanted);
  if (code !== exit.ok || settings.output === 'json') return code;
  const now = (await seenServers(invocation, opened)).find((server) => server.host === host);
  const newest = now?.snapshots?.files.at(-1);
  if (newest !== undefined) {
    console.result(newest.name);
    const stored = now?.stored.find(({ name: its }) => its === newest.name);
    console.note(
      stored === undefined
        ? `It is on ${host.name} alone. Keep a copy elsewhere: fleet snapshot get ${newest.name}`
        : `It is on ${host.name}, and as ${stored.location} in the object store.`,
    );
    const notStored = onSqlite === undefined ? undefined : sqliteNotStored(onSqlite.node, host.name);
    if (notStored !== undefined) console.warn(notStored);
    else if (
      onSqlite === undefined &&
      now !== undefined &&
      usesObjectStore(now.node) &&
      !commandsUseObjectStore(now.node)
    ) {
      console.warn({
        code: 'NOT_IN_OBJECT_STORE',
        message: `${host.name} has etcd-s3 among its arguments, where k3s finds it only for the snapshots that it makes by itself: this one is not in the object store`,
        fix: 'Move the etcd-s3 settings to server_config_yaml.',
      });
    }
  }
  return code;
}

async function ls(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWithoutSnapshots(servers);
  const onDisk = servers.flatMap(({ host, snapshots }) =>
    (snapshots?.files ?? []).map((file) => ({
      ...file,
      on: host.name,
      location: `${snapshots?.folder}/${file.name}`,
    })),
  );
  const stored = (servers.find((server) => server.stored.length > 0)?.stored ?? []).map((file) => ({
    ...file,
    on: 's3',
  }));
  const all = [...onDisk, ...stored].sort((a, b) => a.at.getTime() - b.at.getTime());
  if (settings.output === 'json') {
    console.json({ snapshots: all.map((one) => ({ ...one, at: one.at.toISOString() })) });
  } else if (all.length === 0) console.note('There is no snapshot yet. Save one: fleet snapshot save');
  else {
    console.result(
      columnText(
        ['NAME', 'ON', 'SIZE', 'SAVED', 'LOCATION'],
        all.map(({ name, on, sizeBytes, at, location }) => [
          name,
          on,
          formatBytes(sizeBytes),
          minute(at),
          location,
        ]),
        console.outPalette,
      ),
    );
  }
  return tellFailed(invocation, servers);
}

async function get(invocation: Invocation): Promise<ExitCode> {
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWithoutSnapshots(servers);
  return fetchSnapshot(invocation, opened, servers, nameFrom(invocation));
}

async function remove(invocation: Invocation): Promise<ExitCode> {
  const name = nameFrom(invocation);
  const opened = await openFleet(invocation, { needsCluster: true });
  const wanted = await singleStep(invocation, opened, {
    command: 'snapshot',
    name: 'Delete the snapshot',
    step: k3sSnapshotAbsentStep,
    args: { name },
    hosts: deletersOf(await seenServers(invocation, opened), name).map(({ host }) => host),
    become: { enabled: true },
    cluster: opened.cluster(),
  });
  return driveAsking(invocation, wanted, 'Delete it for good?');
}

async function restore(invocation: Invocation): Promise<ExitCode> {
  const opened: OpenedFleet = await openFleet(invocation, { needsCluster: true });
  return restoreSnapshot(invocation, opened, await seenServers(invocation, opened));
}

function nameFrom({ arguments: [, name] }: Invocation): string {
  if (name !== undefined) return name;
  throw new FleetError({
    code: 'MISSING_ARGUMENT',
    message: 'no snapshot was named',
    fix: 'Name one: fleet snapshot ls lists them.',
    blame: 'usage',
  });
}

/** The servers that delete a snapshot: those that have it on disk, or, for one in the object store only, a server that lists it. */
function deletersOf(servers: readonly SeenServer[], name: string): readonly SeenServer[] {
  const keepers = servers.filter(({ snapshots }) => snapshots?.files.some((file) => file.name === name));
  const witness = servers.find(
    ({ stored, node }) => commandsUseObjectStore(node) && stored.some((file) => file.name === name),
  );
  return keepers.length === 0 && witness !== undefined ? [witness] : holders(servers, name);
}

/** The servers that have a snapshot of this name on their disk. @throws FleetError SNAPSHOT_UNKNOWN */
export function holders(servers: readonly SeenServer[], name: string): readonly SeenServer[] {
  const found = servers.filter(
    ({ snapshots }) => snapshots?.files.some((file) => file.name === name) === true,
  );
  if (found.length > 0) return found;
  throw new FleetError({
    code: 'SNAPSHOT_UNKNOWN',
    message: `no server has a snapshot called ${JSON.stringify(name)}`,
    fix: 'See fleet snapshot ls.',
    blame: 'usage',
  });
}

/** Reports the servers that could not be asked. */
export function tellFailed({ console }: Invocation, servers: readonly SeenServer[]): ExitCode {
  const failed = servers.flatMap((server) => server.failed ?? []);
  if (failed.length > 0) console.errors(failed);
  return failed.length > 0 ? exit.failed : exit.ok;
}

/** `2026-11-21 00:30` in UTC. */
export function minute(at: Date): string {
  return `${at.toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}
