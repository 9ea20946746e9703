import { posix } from 'node:path';
import { type Content, digestOf } from '../../ansible/facts/file.ts';
import { argumentsOf, flag, list, text } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askControl, type ControlFact } from '../../engine/fact.ts';
import { change, type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { localFile } from '../../engine/transfer/local-file.ts';
import type { Installation } from '../facts/installation.ts';
import {
  markerLines,
  type PendingRestore,
  type RestoreState,
  restoreMarker,
  restoreState,
} from '../facts/restore-state.ts';
import { writtenRecord } from '../facts/written-files.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { askInstallation } from '../node/queries.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { fleetFolder } from '../rules/paths.ts';
import { snapshotNotInDirectory } from './error-codes.ts';
import { type SnapshotFolder, snapshotFolder } from './facts/snapshots.ts';
import { goneNodesDeleted } from './restore-end.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

/** A snapshot on the control node. */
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
  readonly state: RestoreState;
  readonly there: Installation;
  readonly snapshots: SnapshotFolder;
  readonly local?: LocalSnapshot | undefined;
  /** The server's file with the name of the local one. It may be the damaged copy that the local one replaces. */
  readonly copy?: Content | undefined;
}

export const k3sRestoreBeginStep = k3sStep<typeof args, Observed>({
  name: 'k3s_restore_begin',
  nodeEffect: 'live',
  summary:
    'The server has the snapshot, and a marker shows that its restore has begun, until `k3s_restore_end`.',
  does: ({ snapshot }) => (snapshot ? `begin the restore of ${snapshot}` : 'begin the restore'),
  args,
  examples: ['- k3s_restore_begin: {snapshot: nightly-server-1-1763682000, stamp: 20261121-003000}\n'],
  look(args, host) {
    const node = k3sNode(host);
    return {
      state: ask(restoreState(node.settings.k3sServerLocation)),
      there: askInstallation(node),
      snapshots: ask(snapshotFolder(snapshotFolderOf(node))),
      ...(args.file === undefined
        ? {}
        : {
            local: askControl(localSnapshot(args.file)),
            copy: ask(digestOf(posix.join(snapshotFolderOf(node), args.snapshot))),
          }),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const { k3sServerLocation } = k3sNode(host).settings;
    const { pending } = observed.state;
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
    if (isThere && pending?.stamp === args.stamp && pending.snapshot === args.snapshot) {
      return unchanged(`the restore of ${args.snapshot} has begun`);
    }
    const begun: PendingRestore = {
      stamp: args.stamp,
      snapshot: args.snapshot,
      phase: 'begun',
      ...(args.empty === true ? { isOnEmpty: true } : {}),
    };
    const write = rootFile(restoreMarker(k3sServerLocation), `${markerLines(begun).join('\n')}\n`);
    const [first = write, ...rest] = [
      // All users need the programs that k3s unpacks into its data directory.
      ...(args.empty === true
        ? [makeFolder(k3sServerLocation), makeFolder(`${k3sServerLocation}/server`, true)]
        : []),
      ...(isThere || args.file === undefined
        ? []
        : upload(args.file, observed.snapshots.folder, args.snapshot)),
      write,
    ];
    return change(`${args.snapshot} is to be restored`, [first, ...rest], {
      dangers: [laterChangesLost(args.snapshot), ...goneNodesDeleted(args.gone)],
      after: {
        ...(observed.local === undefined ? {} : { copy: { sha256: observed.local.sha256 } }),
        state: {
          ...observed.state,
          pending: begun,
        },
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

/** The steps that replace the database declare this danger too, because a restore can be resumed. */
export function laterChangesLost(snapshot: string): KnownDanger {
  return {
    kind: 'removes',
    subject: dangerSubject('snapshot-restore', snapshot),
    what: `reset the cluster to ${snapshot}: all later changes are lost`,
    cluster: true,
  };
}

/** Uninstalling k3s recognizes a snapshot by the timestamp in its name, or else by fleet's record of written files. */
function upload(file: string, folder: string, name: string): readonly Action[] {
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
      source: { from: 'file', path: file },
      path,
      mode: '0600',
      owner: 'root',
      group: 'root',
    },
    ...(/-\d{10}(?:\.zip)?$/.test(name) || isSqliteSnapshot(name) ? [] : [record]),
  ];
}
