import { existsSync } from 'node:fs';
import { hostsWithoutK3s } from '../../cli/blank-hosts.ts';
import type { Invocation } from '../../cli/command.ts';
import { driveConfirming } from '../../cli/confirm-cluster.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { refuseOtherDatastore } from '../../cli/snapshot-kind.ts';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secret.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import type { OpenedFleet } from '../load/load-cluster.ts';
import { clusterRun } from '../operation/cluster-run.ts';
import { drivePlan } from '../operation/run.ts';
import { passwordOf } from '../rules/membership.ts';
import { objectStoreOf } from '../rules/object-store.ts';
import { tokenAt } from './facts/old-tokens.ts';
import { areAllLost, survivingToken, tokenForEmptyServer } from './lost-servers.ts';
import { type RestoreWanted, wantedRestore } from './restore-target.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { openToken, tokenSuffix } from './sealed-token.ts';
import { refuseWithoutSnapshots, type SeenServer, seenServers } from './server-states.ts';
import { k3sSetting, usesObjectStore } from './snapshot-folder.ts';
import { tokenNote } from './token-file.ts';

/** Resets the whole cluster to a snapshot, or undoes a failed restore. */
export async function restoreSnapshot(
  invocation: Invocation,
  opened: OpenedFleet,
  seen: readonly SeenServer[],
): Promise<ExitCode> {
  const { settings, flags, console } = invocation;
  if (settings.limit !== undefined) {
    throw usage(
      'LIMIT_MEANINGLESS',
      'a restore is about the whole cluster',
      'Leave out --limit; name machines that are gone for good with --gone.',
    );
  }
  const gone = flags.list('gone');
  const servers = presentServers(opened, seen, gone);
  // Halfway through a restore a server has no database, as if it were external.
  if (servers.every(({ restore }) => restore?.pending === undefined)) refuseWithoutSnapshots(servers);
  const withoutK3s = await hostsWithoutK3s(
    invocation,
    opened,
    opened.cluster().nodes.filter(({ name }) => !gone.includes(name)),
  );
  const isLost = areAllLost(servers);
  if (flags.has('back')) {
    const taking = servers
      .filter(({ restore }) => restore?.pending !== undefined)
      .map(({ host }) => host.name);
    return goBack(
      invocation,
      withoutHosts(opened, [...gone, ...withoutK3s.filter((name) => !taking.includes(name))]),
      servers,
    );
  }
  const wanted = wantedRestore(invocation.arguments[1], flags.has('s3'), servers, new Date());
  const target = wanted.target.host.name;
  const blank = withoutK3s.filter((name) => name !== target);
  const remaining = withoutHosts(opened, [...gone, ...blank]);
  refuseOtherDatastore(wanted.snapshot, wanted.target);
  if (wanted.stored) refuseWithoutObjectStore(wanted.target);
  const token = isLost
    ? tokenForEmptyServer(await tokenOfLost(invocation, opened, wanted), oneLine(wanted.snapshot), target)
    : await tokenFor(invocation, wanted);
  if (token !== undefined) console.redactor.add(token);
  const note = noteFor(wanted.target, opened, token);
  const restore = await clusterRun(
    invocation,
    {
      command: 'snapshot',
      playbook: 'restore',
      vars: {
        restore_target: target,
        restore_snapshot: wanted.snapshot,
        ...(wanted.file === undefined ? {} : { restore_file: wanted.file }),
        restore_stored: wanted.stored,
        restore_sqlite: isSqliteSnapshot(wanted.snapshot),
        restore_stamp: wanted.stamp,
        restore_goes_on: wanted.goesOn,
        restore_gone: gone,
        restore_lost: isLost,
        restore_installs: wanted.target.there?.args === undefined,
        // Servers that do not answer were named by --gone.
        ...(isLost ? { force_bootstrap: true } : {}),
        restore_note: note,
        ...(token === undefined ? {} : { restore_token: token }),
      },
    },
    remaining,
  );
  const run = { ...restore, mayBeDown: gone };
  if (settings.check) return drivePlan(invocation, run);
  const code = await driveConfirming(
    invocation,
    run,
    'fleet snapshot restore resets a whole cluster',
    isLost
      ? `This restores ${oneLine(wanted.snapshot)} on ${target}, which has no data, and restarts the agents: all later changes are undone.`
      : `This stops the servers and resets the cluster to ${oneLine(wanted.snapshot)} on ${wanted.target.host.name}: all later changes are undone. The current databases are kept aside.`,
  );
  if (code === exit.ok && settings.output === 'text') await tellKept(invocation, opened, gone, blank);
  if (code === exit.ok && note !== '') {
    console.note(
      `The cluster has the token of the snapshot again, which is now in ${note} (only you can read it). If the inventory has another, put this one in its place: until then fleet up refuses.`,
    );
  }
  return code;
}

/** The file for the token of the snapshot, if the inventory or a later rotation may have another one. */
function noteFor(target: SeenServer, opened: OpenedFleet, token: Secret | undefined): string {
  const note = tokenNote(target, opened);
  const inInventory = target.node.settings.token;
  if (token === undefined || inInventory === undefined) return '';
  return passwordOf(token) !== passwordOf(inInventory) || existsSync(note) ? note : '';
}

/** The servers that take part. @throws FleetError for one that does not answer and is not named by --gone */
function presentServers(
  opened: OpenedFleet,
  seen: readonly SeenServer[],
  gone: readonly string[],
): readonly SeenServer[] {
  const names = opened.cluster().nodes.map(({ name }) => name);
  const unknown = gone.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw usage('HOST_UNKNOWN', `${unknown} is no host of the cluster`, 'See fleet inventory --graph.');
  }
  const servers = seen.filter(({ host }) => !gone.includes(host.name));
  const silent = servers.filter(({ failed }) => failed !== undefined);
  if (silent.length > 0) {
    throw new FleetError({
      code: 'SERVERS_SILENT',
      message: `${nameList(silent.map(({ host }) => host.name))} cannot be asked (${silent[0]?.failed?.message}): a server that still runs would keep the old database beside the restored one`,
      fix: `Bring the machines back; or, if they are off and gone for good: ${silent.map(({ host }) => `--gone ${host.name}`).join(' ')}`,
    });
  }
  const answering = gone.find((name) =>
    seen.some(({ host, failed }) => host.name === name && failed === undefined),
  );
  if (answering !== undefined) {
    throw usage(
      'HOST_ALIVE',
      `${answering} answers, so it is not gone`,
      `Leave out --gone ${answering}: it takes part in the restore.`,
    );
  }
  if (servers.length === 0)
    throw usage(
      'NO_SERVER',
      'no server is left to restore on',
      'Put a new machine into the server group, and run this again.',
    );
  return servers;
}

/** The inventory without machines that are gone. */
function withoutHosts(opened: OpenedFleet, gone: readonly string[]): OpenedFleet {
  if (gone.length === 0) return opened;
  const stays = ({ name }: { readonly name: string }): boolean => !gone.includes(name);
  return {
    ...opened,
    hostsOf: (pattern) => opened.hostsOf(pattern).filter(stays),
    cluster: () => {
      const cluster = opened.cluster();
      return {
        ...cluster,
        servers: cluster.servers.filter(stays),
        agents: cluster.agents.filter(stays),
        nodes: cluster.nodes.filter(stays),
      };
    },
  };
}

/** During a restore there is no API to read a Secret from. @throws FleetError OBJECT_STORE_UNKNOWN */
function refuseWithoutObjectStore({ node, host }: SeenServer): void {
  const store = usesObjectStore(node)
    ? objectStoreOf((name) => k3sSetting(node, name))
    : { because: 'etcd-s3 is not set' };
  if (!('because' in store)) return;
  throw usage(
    'OBJECT_STORE_UNKNOWN',
    `${host.name} cannot restore from an object store: ${store.because}`,
    'Put etcd-s3: true, etcd-s3-endpoint, etcd-s3-bucket and the keys into server_config_yaml for the restore and run fleet up; or fetch the snapshot with the tools of the object store and restore the file.',
  );
}

/** The token that opens the snapshot, if it differs from the cluster's. */
async function tokenFor(invocation: Invocation, wanted: RestoreWanted): Promise<Secret | undefined> {
  const named = invocation.flags.text('token');
  if (named !== undefined) return openToken(named, invocation);
  if (wanted.file !== undefined) {
    const beside = `${wanted.file}${tokenSuffix}`;
    return existsSync(beside) ? openToken(beside, invocation) : undefined;
  }
  const { snapshots, stored } = wanted.target;
  const file = (wanted.stored ? stored : snapshots?.files)?.find(({ name }) => name === wanted.snapshot);
  return file === undefined ? undefined : tokenAt(wanted.target.oldTokens, file.at);
}

/** Nobody needs the passphrase of a sealed token while the inventory or an agent has a token. A wrong one does not open the snapshot. */
async function tokenOfLost(
  invocation: Invocation,
  opened: OpenedFleet,
  wanted: RestoreWanted,
): Promise<Secret | undefined> {
  const surviving = await survivingToken(invocation, opened, wanted.target);
  try {
    return (await tokenFor(invocation, wanted)) ?? surviving;
  } catch (thrown) {
    const isOptional = surviving !== undefined && invocation.flags.text('token') === undefined;
    if (isOptional && thrown instanceof FleetError && thrown.code === 'NO_PASSPHRASE') return surviving;
    throw thrown;
  }
}

/** Undoes a restore that failed before it replaced any data. */
async function goBack(
  invocation: Invocation,
  opened: OpenedFleet,
  servers: readonly SeenServer[],
): Promise<ExitCode> {
  const target = servers.find(({ restore }) => restore?.pending !== undefined);
  const pending = target?.restore?.pending;
  // The other servers of etcd have joined the restored one, but a single one on SQLite can always return.
  if (
    target === undefined ||
    pending === undefined ||
    (pending.phase === 'reset' && (!isSqliteSnapshot(pending.snapshot) || pending.isOnEmpty === true))
  ) {
    throw new FleetError({
      code: 'NOTHING_TO_TAKE_BACK',
      message:
        pending === undefined
          ? 'there is no interrupted restore'
          : `${pending.snapshot} is restored already, and only the other nodes are missing`,
      fix:
        pending === undefined
          ? 'To undo a finished restore, restore the snapshot before-restore-… (fleet snapshot ls).'
          : `Finish it first: fleet snapshot restore ${pending.snapshot}`,
    });
  }
  const run = await clusterRun(
    invocation,
    {
      command: 'snapshot',
      playbook: 'restore-back',
      vars: {
        restore_stamp: pending.stamp,
        restore_target: target.host.name,
        restore_lost: pending.isOnEmpty === true,
      },
    },
    opened,
  );
  if (invocation.settings.check) return drivePlan(invocation, run);
  return driveConfirming(
    invocation,
    run,
    'fleet snapshot restore --back starts the previous cluster again',
    `This puts the databases back that were moved aside for ${oneLine(pending.snapshot)}.`,
  );
}

async function tellKept(
  invocation: Invocation,
  opened: OpenedFleet,
  gone: readonly string[],
  blank: readonly string[],
): Promise<void> {
  const { console } = invocation;
  const servers = (await seenServers(invocation, opened)).filter(({ failed }) => failed === undefined);
  const kept = servers.flatMap(({ host, restore }) =>
    (restore?.keptFolders ?? []).map((folder) => `  ${host.name}: ${folder}`),
  );
  const before = servers
    .flatMap(({ snapshots }) => snapshots?.files ?? [])
    .findLast(({ name }) => name.startsWith('before-restore-'));
  if (kept.length > 0)
    console.note(`The previous databases are kept until you delete them:\n${kept.join('\n')}`);
  if (before !== undefined) console.note(`To undo this: fleet snapshot restore ${before.name}`);
  if (blank.length > 0)
    console.note(`${nameList(blank, 12)} had no k3s and took no part. To join the cluster again: fleet up.`);
  if (gone.length > 0) {
    console.note(
      `Take ${nameList(gone, 12)} out of the inventory, or put new machines in their place; then run fleet up.`,
    );
  }
}

function usage(code: string, message: string, fix: string): FleetError {
  return new FleetError({ code, message, fix, blame: 'usage' });
}
