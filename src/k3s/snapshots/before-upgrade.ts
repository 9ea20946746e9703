import { askEach } from '../../engine/fact.ts';
import { change, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { type ServerData, serverData } from '../facts/server-data.ts';
import type { NodesByServer } from '../node/cluster-nodes.ts';
import { type K3sNodeView, observedNodeName } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { askIdentity, askRelease } from '../node/queries.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import { type SnapshotFolder, snapshotFolder } from './facts/snapshots.ts';
import { saveAction } from './snapshot.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

interface Observed {
  readonly hostName: NodeIdentity;
  readonly wanted: K3sVersion;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  readonly nodes: NodesByServer;
  readonly snapshots: ReadonlyMap<string, SnapshotFolder | undefined>;
}

/**
 * A minor upgrade can only be undone with an earlier snapshot. One per cluster and version is enough: the first server takes it while
 * all servers still run the old version.
 * @see https://docs.k3s.io/upgrades/manual and https://docs.k3s.io/datastore/backup-restore
 */
export const k3sSavedBeforeStep = nodeStep<Observed>({
  name: 'k3s_saved_before',
  summary:
    'Before k3s is upgraded, and before SQLite is converted to etcd, the database is saved, as one snapshot per cluster and version.',
  alters: ['snapshots'],
  look(node, host) {
    const { servers, settings, role } = node;
    const isServer = role === 'server';
    const own = isServer ? [host.name] : [];
    return {
      hostName: askIdentity(node),
      wanted: askRelease(node),
      servers: askEach(own, serverData(settings.k3sServerLocation)),
      nodes: askEach(own, k3sNodes),
      snapshots: askEach(isServer ? servers : [], snapshotFolder(snapshotFolderOf(node))),
    };
  },
  plan(observed, node, host): Plan<Observed> {
    const own = observed.servers.get(host.name);
    if (node.role !== 'server' || own === undefined || own.datastore === 'none')
      return unchanged('the host has no cluster data');
    if (!own.running) return unchanged('k3s does not run, so its files do not change');
    const name = observedNodeName(node, observed.hostName);
    const running = parseVersion(nodeNamed(observed.nodes.get(host.name), name)?.version ?? '');
    const upgrades = running !== undefined && compareVersions(running, observed.wanted) !== 0;
    const label = `fleet-before-${observed.wanted.text.replace('+', '-')}`;
    switch (own.datastore) {
      case 'external':
        return upgrades
          ? unchangedBut('fleet does not save external databases', {
              code: 'EXTERNAL_DATASTORE',
              message: `fleet does not save the external database of the cluster before the upgrade to ${observed.wanted.text}`,
              fix: 'Back it up with its own tools, together with server/token of any server.',
            })
          : unchanged('k3s is not upgraded');
      case 'etcd':
        return upgrades ? saveOnce(observed, node, host, name, label) : unchanged('k3s is not upgraded');
      case 'sqlite': {
        // k3s_membership has already refused conversions that are not possible.
        const migrates = node.servers.length > 1 || k3sSetting(node, 'cluster-init') === 'true';
        if (!upgrades && !migrates) return unchanged('k3s is not upgraded');
        return saveOnce(observed, node, host, name, upgrades ? label : beforeEtcd);
      }
    }
  },
});

const beforeEtcd = 'fleet-before-etcd';

function saveOnce(
  observed: Observed,
  node: K3sNodeView,
  host: HostView,
  name: string,
  label: string,
): Plan<Observed> {
  const has = [...observed.snapshots].find(([, folder]) =>
    folder?.files.some((file) => isCalled(file.name, label)),
  );
  if (has !== undefined) return unchanged(`a snapshot ${label}-… is on ${has[0]}`);
  const isSqlite = observed.servers.get(host.name)?.datastore === 'sqlite';
  const save = saveAction(node, isSqlite, name, label, `as ${label}-…`);
  const before = observed.snapshots.get(host.name);
  const because =
    label === beforeEtcd
      ? 'SQLite will be converted to etcd, and there is no snapshot of it yet'
      : `there is no snapshot from before the upgrade to ${observed.wanted.text}`;
  return change(because, [save], {
    after: {
      snapshots: new Map([
        ...observed.snapshots,
        [host.name, withFile(before ?? { folder: snapshotFolderOf(node), files: [] }, label)],
      ]),
    },
  });
}

/** k3s names the snapshot LABEL-NODE-TIME. Without the separator, v1.34.1 would match v1.34.10. */
function isCalled(file: string, label: string): boolean {
  return file === label || file.startsWith(`${label}-`);
}

function withFile({ folder, files }: SnapshotFolder, name: string): SnapshotFolder {
  return { folder, files: [...files, { name, sizeBytes: 0, at: new Date(0) }] };
}
