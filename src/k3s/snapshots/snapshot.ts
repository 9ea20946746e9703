import { argumentsOf, flag, text } from '../../ansible/steps/arguments.ts';
import type { Run } from '../../engine/action.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { diskPressureCheck } from '../disk/disk-pressure.ts';
import { savingNeeds, snapshotNeeds } from '../disk/snapshot-space.ts';
import { askSpace, whyNoSpace } from '../disk/space.ts';
import { installedBinary } from '../facts/binary.ts';
import { apiReady } from '../facts/nodes.ts';
import {
  hasEtcdFiles,
  hasLostDatabase,
  hasOnlyCredentials,
  hasSqliteFiles,
  isBlank,
  type ServerData,
  serverData,
} from '../facts/server-data.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity } from '../node-view/queries.ts';
import { hostsThatAre, identifyCluster } from '../planner/cluster-identity.ts';
import { restoreAdvice } from '../rules/recovery-advice.ts';
import type { K3sVersion } from '../rules/version.ts';
import { externalDatastoreHasNoSnapshots, snapshotSkipped } from './error-codes.ts';
import { saveEtcd } from './save-etcd.ts';
import { saveSqlite } from './save-sqlite.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

const args = argumentsOf([], {
  name: text('The start of its name; k3s adds the node and the time. Default: `on-demand`.'),
  required: flag(
    'Whether it is an error if no snapshot can be taken (an external database, no API). Default: true.',
  ),
});

/** Why there can be no snapshot of a server's data, and what to do instead. */
function noSnapshots(
  host: string,
  data: ServerData,
): { readonly because: string; readonly fix: string } | undefined {
  // An etcd that still runs may hold the last good copy of its damaged files.
  if (data.state === 'damaged' && hasEtcdFiles(data)) return undefined;
  if (hasLostDatabase(data))
    return { because: `${host} has no usable database (${data.state})`, fix: 'See fleet status.' };
  if (isBlank(data)) return { because: 'the server has no cluster yet', fix: 'Create it first: fleet up.' };
  if (!hasOnlyCredentials(data)) return undefined;
  const { message, fix = '' } = externalDatastoreHasNoSnapshots();
  return { because: message, fix };
}

export const k3sSnapshotStep = k3sStep({
  name: 'k3s_snapshot',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  summary:
    'There is a new snapshot of the cluster’s database in the snapshot directory of the server. An etcd snapshot is also uploaded to the object store, if one is configured.',
  does: ({ name }) => (name ? `save a snapshot named ${name}` : 'save a snapshot'),
  args,
  examples: ['- k3s_snapshot: {name: before-migration}\n'],
  look: (_args, host) => ({
    hostName: askIdentity(k3sNode(host)),
    data: ask(serverData(k3sNode(host).settings)),
    binary: askStable(installedBinary),
    api: ask(apiReady),
    space: askSpace(k3sNode(host), snapshotFolderOf(k3sNode(host))),
    identities: askIdentities(k3sNode(host)),
  }),
  plan(observed, args, host) {
    const node = k3sNode(host);
    const isSqlite = hasSqliteFiles(observed.data);
    const identity = identifyCluster(observed.identities);
    const isStale = hostsThatAre(identity, 'stale').includes(host.name);
    const obstacle =
      (isStale ? { because: `${host.name} has stale data`, fix: 'See fleet status.' } : undefined) ??
      noSnapshots(host.name, observed.data) ??
      (observed.api === true || isSqlite
        ? undefined
        : { because: `the API of ${host.name} is not ready: ${observed.api}`, fix: 'See fleet status.' });
    if (obstacle !== undefined) {
      return args.required === false
        ? unchanged(`no snapshot can be taken: ${obstacle.because}`)
        : refuse(obstacle.because, obstacle.fix);
    }
    const full = whyNoSpace(host.name, observed.space, savingNeeds(node, isSqlite));
    if (full !== undefined) {
      // The cluster is back without the snapshot of the result.
      return args.name !== undefined && args.name === inputOf(host, 'restore_plan')?.snapshotAfterwards
        ? unchangedBut('there is no space for it', snapshotSkipped({ when: 'after the recovery' }))
        : full;
    }
    const place = `to ${snapshotFolderOf(node)}${args.name === undefined ? '' : ` as ${args.name}-…`}`;
    return change(
      'a snapshot was requested',
      [
        saveAction(
          node,
          observed.binary.version,
          isSqlite,
          observedNodeName(node, observed.hostName),
          args.name,
          place,
          // A damaged database must not prevent its own restore.
          inputOf(host, 'restore_plan') === undefined ? `To repair it, ${restoreAdvice}` : undefined,
        ),
      ],
      {
        imperative: true,
        touches: ['k3s:snapshots:*'],
        impact: [diskPressureCheck(node, observed.space, snapshotNeeds(isSqlite))],
      },
    );
  },
});

/**
 * @param prefix of the snapshot's name, which continues with the node and the time
 * @param place the destination, as shown in the plan
 * @param ifDamaged see `saveSqlite`
 */
export function saveAction(
  node: K3sNodeView,
  version: K3sVersion | undefined,
  isSqlite: boolean,
  nodeName: string,
  prefix: string | undefined,
  place: string,
  ifDamaged: string | undefined,
): Run {
  return {
    kind: 'run',
    what: `save ${isSqlite ? 'SQLite' : 'etcd'} ${place}`,
    danger: 'none',
    survives: true,
    deadlineMs: 600_000,
    script: isSqlite
      ? saveSqlite(node, `${prefix ?? 'on-demand'}-${nodeName}`, ifDamaged)
      : saveEtcd(node, version, prefix),
  };
}
