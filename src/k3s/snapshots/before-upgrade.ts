import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { askEach, askStable } from '../../engine/fact.ts';
import { change, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { newDatabaseNeeds, savingNeeds, snapshotNeeds } from '../disk/snapshot-space.ts';
import { askSpace, type ObservedSpace, releaseNeeds, whyNoSpace } from '../disk/space.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { k3sNodes, nodeNamed } from '../facts/nodes.ts';
import {
  hasOnlyCredentials,
  hasSqliteFiles,
  isBlank,
  type ServerData,
  serverData,
} from '../facts/server-data.ts';
import { answeringServer, type NodesByServer } from '../node/cluster-nodes.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askIdentity, askRelease } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { restoreAdvice } from '../rules/recovery-advice.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import { externalDatastoreNotSaved } from './error-codes.ts';
import { type SnapshotFolder, snapshotFolder } from './facts/snapshots.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { saveAction } from './snapshot.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

interface Observed extends ObservedSpace {
  readonly hostName: NodeIdentity;
  readonly wanted: K3sVersion;
  readonly binary: InstalledBinary;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  readonly nodes: NodesByServer;
  readonly snapshots: ReadonlyMap<string, SnapshotFolder | undefined>;
}

/**
 * A minor upgrade can only be undone with an earlier snapshot. One for each rollout is enough: the first server takes it while
 * all servers still run the old version.
 * @see https://docs.k3s.io/upgrades/manual and https://docs.k3s.io/datastore/backup-restore
 */
export const k3sSavedBeforeStep = nodeStep<Observed>({
  name: 'k3s_saved_before',
  nodeEffect: 'live',
  k3s: { prepares: true },
  summary:
    'Before k3s is upgraded, and before SQLite is converted to etcd, the database is saved, as one snapshot for each rollout. The host fails if the snapshot does.',
  does: 'save a snapshot of the datastore',
  alters: ['snapshots'],
  look(node, host) {
    const { servers, settings, role } = node;
    const isServer = role === 'server';
    const own = isServer ? [host.name] : [];
    return {
      hostName: askIdentity(node),
      wanted: askRelease(node),
      binary: askStable(installedBinary),
      space: askSpace(node, snapshotFolderOf(node)),
      servers: askEach(own, serverData(settings)),
      nodes: askEach(own, k3sNodes),
      snapshots: askEach(isServer ? servers : [], snapshotFolder(snapshotFolderOf(node))),
    };
  },
  plan(observed, node, host): Plan<Observed> {
    const own = observed.servers.get(host.name);
    if (node.role !== 'server' || own === undefined || isBlank(own))
      return unchanged('the host has no cluster data');
    const name = observedNodeName(node, observed.hostName);
    const registered = parseVersion(nodeNamed(observed.nodes.get(host.name), name)?.version ?? '');
    const isSqlite = hasSqliteFiles(own);
    // A server may have no Node. Without the API only SQLite can be saved, and the upgrade may be the repair.
    const canSave = isSqlite || answeringServer(observed.nodes) !== undefined;
    const installed = observed.binary.version;
    const upgrades =
      registered === undefined
        ? canSave && installed !== undefined && compareVersions(installed, observed.wanted) < 0
        : compareVersions(registered, observed.wanted) !== 0;
    const label = `fleet-before-${observed.wanted.text.replace('+', '-')}`;
    // SQLite is saved without k3s, unless a failed attempt with its own snapshot may have changed the data.
    const lastIndexOf = (prefix: string): number =>
      observed.snapshots.get(host.name)?.files.findLastIndex((file) => isCalled(file.name, prefix)) ?? -1;
    const isAttempted = lastIndexOf(label) > lastIndexOf(beforeRollback);
    if (!own.running && (!isSqlite || !upgrades || isAttempted)) return unchanged('k3s does not run');
    if (isSqlite) {
      // k3s_membership has already refused conversions that are not possible.
      const migrates = node.servers.length > 1 || k3sSetting(node, 'cluster-init') === 'true';
      if (upgrades || migrates) return save(observed, host, name, upgrades ? label : beforeEtcd);
    }
    if (!upgrades) return unchanged('k3s is not upgraded');
    if (hasOnlyCredentials(own)) {
      return unchangedBut(
        'fleet does not save external databases',
        externalDatastoreNotSaved({ version: observed.wanted.text }),
      );
    }
    const server = serverWithSnapshot(observed, label);
    return server === undefined
      ? save(observed, host, name, label)
      : unchanged(`a snapshot ${label}-… is on ${server}`);
  },
});

/** The version to which the cluster was about to change when fleet saved this snapshot. */
export function upgradeNamedIn(snapshot: string): K3sVersion | undefined {
  const [, version, build] = /^fleet-before-(v.+?)-(k3s\d+)-/.exec(snapshot) ?? [];
  return parseVersion(`${version}+${build}`);
}

export const beforeRollback = 'before-rollback';
const beforeEtcd = 'fleet-before-etcd';

/** Sorts the snapshot that a plan predicts after all real ones. */
const notYet = new Date(8.64e15);

/**
 * The server that has the snapshot of this upgrade. A name proves nothing: the upgrade must be under way on another server, and no
 * change to another version may have come since.
 */
function serverWithSnapshot({ snapshots, nodes, wanted }: Observed, label: string): string | undefined {
  const [newest] = [...snapshots]
    .flatMap(([server, folder]) => (folder?.files ?? []).map((file) => ({ ...file, server })))
    .filter(({ name }) => name.startsWith('fleet-before-v') && !isSqliteSnapshot(name))
    .sort((one, other) => other.at.getTime() - one.at.getTime());
  if (newest === undefined || !isCalled(newest.name, label)) return undefined;
  const isUnderWay = answeringServer(nodes)?.nodes.some(
    ({ controlPlane, etcdVoter, version }) =>
      (controlPlane || etcdVoter !== undefined) && version === wanted.text,
  );
  return isUnderWay === true || newest.at === notYet ? newest.server : undefined;
}

function save(observed: Observed, host: HostView, name: string, label: string): Plan<Observed> {
  const node = k3sNode(host);
  const isSqlite = hasSqliteFiles(observed.servers.get(node.host));
  const next =
    label === beforeEtcd
      ? [newDatabaseNeeds('etcd', observed.space?.bytesOf.sqlite ?? 0)]
      : releaseNeeds(host, observed.wanted);
  const full =
    whyNoSpace(host.name, observed.space, savingNeeds(node, isSqlite)) ??
    whyNoSpace(host.name, observed.space, snapshotNeeds(isSqlite), ...next);
  if (full !== undefined) return full;
  // If k3s is down, the upgrade may be the repair.
  const ifDamaged = observed.servers.get(node.host)?.running
    ? `To repair it, ${restoreAdvice}. To continue without a usable snapshot, run fleet stop first`
    : undefined;
  const action = saveAction(node, observed.binary.version, isSqlite, name, label, `as ${label}-…`, ifDamaged);
  const { folder = snapshotFolderOf(node), files = [] } = observed.snapshots.get(node.host) ?? {};
  const because =
    label === beforeEtcd
      ? 'SQLite will be converted to etcd'
      : `there is no snapshot from before this upgrade to ${observed.wanted.text}`;
  const predicted = { folder, files: [...files, { name: label, sizeBytes: 0, at: notYet }] };
  return change(because, [isSqlite ? action : verified(action, folder, label)], {
    // Until a server runs the new version, the files do not show which attempt a snapshot belongs to.
    imperative: true,
    after: { snapshots: new Map([...observed.snapshots, [node.host, predicted]]) },
  });
}

/** The server saves the snapshot, not the command, so only a new file proves it. */
function verified(action: Run, folder: string, label: string): Run {
  const files = sh`"$(printf '%s\\n' ${`${folder}/${label}-`}*)"`;
  return {
    ...action,
    script: sh`earlier=${files}
( ${action.script}
) || exit
[ "$earlier" != ${files} ] || { echo ${`k3s has saved no new snapshot in ${folder}`} >&2; exit 1; }`,
  };
}

/** k3s names the snapshot LABEL-NODE-TIME. Without the separator, v1.34.1 would match v1.34.10. */
function isCalled(file: string, label: string): boolean {
  return file === label || file.startsWith(`${label}-`);
}
