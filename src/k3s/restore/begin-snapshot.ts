import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { type Content, digestOf } from '../../ansible/facts/file.ts';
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
import { writeRecords } from '../node/record-writes.ts';
import { makeFolder } from '../node/root-files.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation } from '../node-view/queries.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { fleetFolder } from '../rules/paths.ts';
import { parseVersion } from '../rules/version.ts';
import { type SnapshotFolder, snapshotFolder } from '../snapshots/facts/snapshots.ts';
import { readLocalSnapshot } from '../snapshots/local-snapshot.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { snapshotFolderOf } from '../snapshots/snapshot-folder.ts';
import { snapshotNotInDirectory } from './error-codes.ts';
import type { BeforeBegin, Opening } from './opening.ts';
import { goneNodesDeleted } from './restore-end.ts';
import type { NamedSnapshot } from './restore-target.ts';
import type { RestoreRequest, SnapshotSource } from './rules/restore-plan.ts';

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

/** Whether the server has this very snapshot. A local file may have only the name of its copy. */
export async function isOnServer(
  { snapshot, file, fileKey }: NamedSnapshot,
  node: K3sNodeView,
  query: HostQueries,
): Promise<boolean> {
  if (file === undefined) return true;
  const copy = await query.ask(node.host, digestOf(posix.join(snapshotFolderOf(node), snapshot)));
  const local = fileKey === undefined ? localSnapshot(file) : decryptedSnapshot(file, fileKey);
  // Without a copy nothing shows another snapshot, and to finish loses nothing.
  return copy?.sha256 === undefined || copy.sha256 === (await local.read()).sha256;
}

interface Observed extends BeforeBegin {
  readonly spaces: ReadonlyMap<string, NodeSpace | undefined>;
  readonly there: Installation;
  readonly snapshots: SnapshotFolder;
  readonly local?: LocalSnapshot | undefined;
  /** The server's file with the name of the local one. It may be the damaged copy that the local one replaces. */
  readonly copy?: Content | undefined;
}

/** The server gets the snapshot, and every server has room for its new database. */
export function snapshotOpening(request: RestoreRequest, source: SnapshotSource): Opening<Observed> {
  return {
    look: (node) => look(request, source, node),
    plan: (observed, host) => plan(observed, request, source, host),
  };
}

function look(
  { gone }: RestoreRequest,
  { name, file, fileKey }: SnapshotSource,
  node: K3sNodeView,
): ReturnType<Opening<Observed>['look']> {
  return {
    there: askInstallation(node),
    spaces: askEach(
      node.servers.filter((server) => !gone?.includes(server)),
      (server) => askSpace(node.peer(server), snapshotFolderOf(node.peer(server))).fact,
    ),
    snapshots: ask(snapshotFolder(snapshotFolderOf(node))),
    ...(file === undefined
      ? {}
      : {
          local: askControl(fileKey === undefined ? localSnapshot(file) : decryptedSnapshot(file, fileKey)),
          copy: ask(digestOf(posix.join(snapshotFolderOf(node), name))),
        }),
  };
}

function plan(
  observed: Observed,
  { stamp, isOnEmpty, gone, version }: RestoreRequest,
  { name: snapshot, file, fileKey, isStored }: SnapshotSource,
  host: HostView,
): Plan<Observed> {
  const { k3sServerLocation } = k3sNode(host).settings;
  const identity = identifyCluster(observed.identities);
  const { refusal } = admission('restore', identity);
  if (refusal !== undefined) return refuseWith(refusal);
  const { restore: open, rollback } = identity.shared.operation;
  if (observed.there.args === undefined && !isOnEmpty) {
    return refuse('k3s is not installed', 'Install it: fleet up. Then restore.');
  }
  const found = observed.snapshots.files.find(({ name }) => name === snapshot);
  const isThere = isStored || (found !== undefined && observed.copy?.sha256 === observed.local?.sha256);
  if (!isThere && file === undefined) {
    return refuseWith(snapshotNotInDirectory({ name: snapshot, directory: observed.snapshots.folder }));
  }
  const continues = isThere && open?.stamp === stamp && open.snapshot === snapshot && open.on === host.name;
  const begun: RestoreRecord = {
    phase: 'begun',
    stamp,
    snapshot,
    on: host.name,
    generation: observed.generation,
    ...(isOnEmpty ? { isOnEmpty: true } : {}),
    ...(open?.stamp === stamp && open.isHalfReset ? { isHalfReset: true } : {}),
  };
  // Once the restore of a rollback has started k3s, nothing is left of the rollback to finish or to abandon.
  const changes = { restore: begun, rollback: open?.phase === 'started' ? undefined : rollback };
  const { actions, identities } = writeRecords(
    continues ? identity : withOperation(identity, changes),
    host.name,
  );
  const [write, ...writes] = actions;
  const isRecorded = observed.identities.get(host.name)?.record?.operation.restore?.stamp === stamp;
  if (write === undefined || (continues && isRecorded))
    return unchanged(`the restore of ${snapshot} has begun`);
  // The check prevents an outage. In an open restore the servers may be down already, and some have their new database.
  const sizeBytes = observed.local?.sizeBytes ?? found?.sizeBytes ?? 0;
  const needs =
    open === undefined ? needsOfServers(observed, host, snapshot, sizeBytes, !isThere, version) : [];
  const [full] = needs.flatMap(({ server, space, parts }) => whyNoSpace(server, space, ...parts) ?? []);
  if (full !== undefined) return full;
  const [first = write, ...rest] = [
    // All users need the programs that k3s unpacks into its data directory.
    ...(isOnEmpty ? [makeFolder(k3sServerLocation), makeFolder(`${k3sServerLocation}/server`, true)] : []),
    ...(isThere || file === undefined
      ? []
      : upload(uploadSource(file, fileKey, observed.local), observed.snapshots.folder, snapshot)),
    write,
    ...writes,
  ];
  return change(`${snapshot} is to be restored`, [first, ...rest], {
    does: [`begin the restore of ${snapshot}`],
    dangers: [laterChangesLost(snapshot), ...goneNodesDeleted(gone)],
    impact: needs.flatMap(({ server, space, parts }) =>
      space === undefined ? [] : diskPressureCheck(k3sNode(host).peer(server), space, ...parts),
    ),
    after: {
      ...(observed.local === undefined ? {} : { copy: { sha256: observed.local.sha256 } }),
      identities,
      snapshots: {
        ...observed.snapshots,
        files: [
          ...observed.snapshots.files.filter(({ name }) => name !== snapshot),
          {
            name: snapshot,
            sizeBytes: observed.local?.sizeBytes ?? found?.sizeBytes ?? 0,
            at: new Date(0),
          },
        ],
      },
    },
  });
}

/** Every server that has k3s gets a new database. */
function needsOfServers(
  { spaces }: Observed,
  host: HostView,
  snapshot: string,
  sizeBytes: number,
  isUploaded: boolean,
  version: RestoreRequest['version'],
): readonly { server: string; space: NodeSpace | undefined; parts: readonly Needs[] }[] {
  const kind = isSqliteSnapshot(snapshot) ? 'sqlite' : 'etcd';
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
