import { createHash, randomBytes } from 'node:crypto';
import { posix } from 'node:path';
import { type Content, digestOf } from '../../ansible/facts/file.ts';
import { argumentsOf, flag, list, text } from '../../ansible/steps/arguments.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import type { Action, UploadSource } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askControl, askEach, type ControlFact } from '../../engine/fact.ts';
import { change, type HostView, type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { localFile } from '../../engine/transfer/local-file.ts';
import { diskPressureCheck } from '../disk/disk-pressure.ts';
import { freedByRollback, newDatabaseNeeds } from '../disk/snapshot-space.ts';
import { askSpace, fileNeeds, type Needs, whyNoSpace } from '../disk/space.ts';
import type { RestoreRecord } from '../facts/cluster-record.ts';
import type { Installation } from '../facts/installation.ts';
import type { NodeSpace } from '../facts/space.ts';
import { writtenRecord } from '../facts/written-files.ts';
import { admission } from '../history/operation-table.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { askIdentities, writeRecords } from '../node/record-writes.ts';
import { makeFolder } from '../node/root-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { fleetFolder } from '../rules/paths.ts';
import { parseVersion } from '../rules/version.ts';
import { snapshotNotInDirectory } from '../snapshots/error-codes.ts';
import { type SnapshotFolder, snapshotFolder } from '../snapshots/facts/snapshots.ts';
import { readLocalSnapshot } from '../snapshots/local-snapshot.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { snapshotFolderOf } from '../snapshots/snapshot-folder.ts';
import { goneNodesDeleted } from './restore-end.ts';

/** The plain text of a snapshot on the control node. */
interface LocalSnapshot {
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** @throws FleetError FILE_UNREADABLE */
function localSnapshot(path: string): ControlFact<LocalSnapshot> {
  return {
    key: `local-snapshot:${path}`,
    read: async () => {
      const { size, sha256 } = await localFile(path);
      return { sizeBytes: size, sha256 };
    },
  };
}

/** @throws FleetError SNAPSHOT_DAMAGED or FILE_UNREADABLE */
function decryptedSnapshot(path: string, key: Secret): ControlFact<LocalSnapshot> {
  return {
    key: `decrypted-snapshot:${path}`,
    lasts: 'run',
    read: async () => {
      const hash = createHash('sha256');
      let sizeBytes = 0;
      for await (const chunk of readLocalSnapshot(path, key)) {
        hash.update(chunk);
        sizeBytes += chunk.length;
      }
      return { sizeBytes, sha256: hash.digest('hex') };
    },
  };
}

export const newGeneration: ControlFact<string> = {
  key: 'k3s:new-generation',
  read: async () => randomBytes(6).toString('hex'),
  lasts: 'run',
};

const args = argumentsOf(['snapshot', 'stamp'], {
  snapshot: text('The name of the snapshot in the snapshot directory of the server.'),
  file: text('A file of the control node that is first copied there under that name.'),
  stored: flag(
    'Whether the snapshot is in the object store of the server’s config, instead of the snapshot directory.',
  ),
  empty: flag('Whether no server has data of the cluster. k3s may then be installed afterwards.'),
  gone: list('Hosts whose Nodes `k3s_restore_end` will delete. The plan names them.'),
  stamp: text('Identifies this restore and what it moves, `20261121-003000`.'),
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly generation: string;
  readonly spaces: ReadonlyMap<string, NodeSpace | undefined>;
  readonly there: Installation;
  readonly snapshots: SnapshotFolder;
  readonly local?: LocalSnapshot | undefined;
  /** The server's file with the name of the local one. It may be the damaged copy that the local one replaces. */
  readonly copy?: Content | undefined;
}

export const k3sRestoreBeginStep = k3sStep<typeof args, Observed>({
  name: 'k3s_restore_begin',
  nodeEffect: 'live',
  k3s: { opens: 'restore' },
  summary:
    'The server has the snapshot, and the cluster record of every server has the open restore, until `k3s_restore_end`.',
  does: ({ snapshot }) => (snapshot ? `begin the restore of ${snapshot}` : 'begin the restore'),
  args,
  examples: ['- k3s_restore_begin: {snapshot: nightly-server-1-1763682000, stamp: 20261121-003000}\n'],
  look(args, host) {
    const node = k3sNode(host);
    const key = fileKeyOf(host);
    return {
      identities: askIdentities(node),
      generation: askControl(newGeneration),
      there: askInstallation(node),
      spaces: askEach(
        node.servers.filter((server) => !args.gone?.includes(server)),
        (server) => askSpace(node.peer(server), snapshotFolderOf(node.peer(server))).fact,
      ),
      snapshots: ask(snapshotFolder(snapshotFolderOf(node))),
      ...(args.file === undefined
        ? {}
        : {
            local: askControl(
              key === undefined ? localSnapshot(args.file) : decryptedSnapshot(args.file, key),
            ),
            copy: ask(digestOf(posix.join(snapshotFolderOf(node), args.snapshot))),
          }),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const { k3sServerLocation } = k3sNode(host).settings;
    const identity = identifyCluster(observed.identities);
    const { refusal } = admission('restore', identity);
    if (refusal !== undefined) return refuseWith(refusal);
    const { restore: open, rollback } = identity.shared.operation;
    if (observed.there.args === undefined && args.empty !== true) {
      return refuse('k3s is not installed', 'Install it: fleet up. Then restore.');
    }
    const found = observed.snapshots.files.find(({ name }) => name === args.snapshot);
    const isThere =
      args.stored === true || (found !== undefined && observed.copy?.sha256 === observed.local?.sha256);
    if (!isThere && args.file === undefined) {
      return refuseWith(
        snapshotNotInDirectory({ name: args.snapshot, directory: observed.snapshots.folder }),
      );
    }
    const continues =
      isThere && open?.stamp === args.stamp && open.snapshot === args.snapshot && open.on === host.name;
    const begun: RestoreRecord = {
      phase: 'begun',
      stamp: args.stamp,
      snapshot: args.snapshot,
      on: host.name,
      generation: observed.generation,
      ...(args.empty === true ? { isOnEmpty: true } : {}),
      ...(open?.stamp === args.stamp && open.isHalfReset ? { isHalfReset: true } : {}),
    };
    // Once the restore of a rollback has started k3s, nothing is left of the rollback to finish or to abandon.
    const changes = { restore: begun, rollback: open?.phase === 'started' ? undefined : rollback };
    const { actions, identities } = writeRecords(
      continues ? identity : withOperation(identity, changes),
      host.name,
    );
    const [write, ...writes] = actions;
    const isRecorded = observed.identities.get(host.name)?.record?.operation.restore?.stamp === args.stamp;
    if (write === undefined || (continues && isRecorded))
      return unchanged(`the restore of ${args.snapshot} has begun`);
    // The check prevents an outage. In an open restore the servers may be down already, and some have their new database.
    const sizeBytes = observed.local?.sizeBytes ?? found?.sizeBytes ?? 0;
    const needs =
      open === undefined ? needsOfServers(observed, host, args.snapshot, sizeBytes, !isThere) : [];
    const [full] = needs.flatMap(({ server, space, parts }) => whyNoSpace(server, space, ...parts) ?? []);
    if (full !== undefined) return full;
    const [first = write, ...rest] = [
      // All users need the programs that k3s unpacks into its data directory.
      ...(args.empty === true
        ? [makeFolder(k3sServerLocation), makeFolder(`${k3sServerLocation}/server`, true)]
        : []),
      ...(isThere || args.file === undefined
        ? []
        : upload(
            uploadSource(args.file, fileKeyOf(host), observed.local),
            observed.snapshots.folder,
            args.snapshot,
          )),
      write,
      ...writes,
    ];
    return change(`${args.snapshot} is to be restored`, [first, ...rest], {
      dangers: [laterChangesLost(args.snapshot), ...goneNodesDeleted(args.gone)],
      impact: needs.flatMap(({ server, space, parts }) =>
        space === undefined ? [] : diskPressureCheck(k3sNode(host).peer(server), space, ...parts),
      ),
      after: {
        ...(observed.local === undefined ? {} : { copy: { sha256: observed.local.sha256 } }),
        identities,
        snapshots: {
          ...observed.snapshots,
          files: [
            ...observed.snapshots.files.filter(({ name }) => name !== args.snapshot),
            {
              name: args.snapshot,
              sizeBytes: observed.local?.sizeBytes ?? found?.sizeBytes ?? 0,
              at: new Date(0),
            },
          ],
        },
      },
    });
  },
});

function fileKeyOf(host: HostView): Secret | undefined {
  const source = inputOf(host, 'restore_plan')?.source;
  return source?.data === 'snapshot' ? source.fileKey : undefined;
}

/** Every server that has k3s gets a new database. */
function needsOfServers(
  { spaces }: Observed,
  host: HostView,
  snapshot: string,
  sizeBytes: number,
  isUploaded: boolean,
): readonly { server: string; space: NodeSpace | undefined; parts: readonly Needs[] }[] {
  const kind = isSqliteSnapshot(snapshot) ? 'sqlite' : 'etcd';
  const version = inputOf(host, 'restore_plan')?.version;
  const needs = [
    newDatabaseNeeds(kind, sizeBytes, parseVersion(version?.begun.to ?? '')),
    ...(kind === 'etcd' && version !== undefined ? [freedByRollback] : []),
  ];
  const upload = isUploaded ? [fileNeeds('snapshots', 'the snapshot', sizeBytes)] : [];
  return [...spaces]
    .filter(([server, space]) => server === host.name || space?.bytesOf.binary !== 0)
    .map(([server, space]) => ({
      server,
      space,
      parts: [...(server === host.name ? upload : []), ...needs],
    }));
}

/** The steps that replace the database declare this danger too, because a restore can be resumed. */
export function laterChangesLost(snapshot: string): KnownDanger {
  return {
    kind: 'removes',
    subject: dangerSubject('snapshot-restore', snapshot),
    what: `reset the cluster to ${snapshot}: all later changes are lost`,
    cluster: true,
  };
}

function uploadSource(path: string, key: Secret | undefined, local: LocalSnapshot | undefined): UploadSource {
  if (key === undefined || local === undefined) return { from: 'file', path };
  const { sha256, sizeBytes: size } = local;
  return { from: 'stream', path, sha256, size, read: () => readLocalSnapshot(path, key) };
}

/** Uninstalling k3s recognizes a snapshot by the timestamp in its name, or else by fleet's record of written files. */
function upload(source: UploadSource, folder: string, name: string): readonly Action[] {
  const path = posix.join(folder, name);
  const record: Action = {
    kind: 'run',
    what: `record ${name} as a file of fleet`,
    subject: dangerSubject('snapshot-record', name),
    script: sh`mkdir -p ${fleetFolder} && umask 077 && sha256sum ${path} >> ${writtenRecord}`,
  };
  return [
    makeFolder(folder, true),
    {
      kind: 'upload',
      source,
      path,
      mode: '0600',
      owner: 'root',
      group: 'root',
    },
    ...(/-\d{10}(?:\.zip)?$/.test(name) || isSqliteSnapshot(name) ? [] : [record]),
  ];
}
