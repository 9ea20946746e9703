import { posix } from 'node:path';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import { ownServerOf } from '../node/own-server.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import type { K3sVersion } from '../rules/version.ts';
import { snapshotFolder, storedSnapshots } from './facts/snapshots.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { commandsUseObjectStore, snapshotFolderOf } from './snapshot-folder.ts';

const args = argumentsOf(['name'], { name: text('The full name of the snapshot.') });

export const k3sSnapshotAbsentStep = k3sStep({
  name: 'k3s_snapshot_absent',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  summary: 'The server has no snapshot of this name, and neither has its object store.',
  does: ({ name }) => (name ? `delete the snapshot ${name}` : 'delete the snapshot'),
  args,
  examples: ['- k3s_snapshot_absent: {name: on-demand-server-1-1763682000}\n'],
  look: (_args, host) => ({
    snapshots: ask(snapshotFolder(snapshotFolderOf(k3sNode(host)))),
    binary: askStable(installedBinary),
    stored: ask(storedSnapshots),
  }),
  plan(observed, args, host) {
    const node = k3sNode(host);
    const isNamed = ({ name }: { readonly name: string }): boolean => name === args.name;
    const stored = commandsUseObjectStore(node) ? observed.stored.find(isNamed) : undefined;
    const isHere = observed.snapshots.files.some(isNamed);
    if (!isHere && stored === undefined) return unchanged('there is no snapshot of this name');
    const places = [
      ...(isHere ? [observed.snapshots.folder] : []),
      ...(stored === undefined ? [] : [stored.location]),
    ];
    return change(
      `${args.name} is in ${places.join(' and ')}`,
      [
        isSqliteSnapshot(args.name)
          ? { kind: 'remove', path: posix.join(observed.snapshots.folder, args.name) }
          : {
              kind: 'run',
              what: `delete the snapshot ${args.name}`,
              subject: dangerSubject('snapshot', args.name),
              script: deleteScript(node, observed.binary.version, args.name, isHere),
            },
      ],
      {
        after: {
          snapshots: {
            ...observed.snapshots,
            files: observed.snapshots.files.filter((file) => !isNamed(file)),
          },
          stored: stored === undefined ? observed.stored : observed.stored.filter((file) => !isNamed(file)),
        },
      },
    );
  },
});

/**
 * k3s also deletes from the object store and from its records, but only while it runs on etcd, which a full disk prevents. It drops the
 * record of a missing file by itself. Source: `reconcileSnapshotData` in pkg/etcd.
 */
function deleteScript(
  node: K3sNodeView,
  version: K3sVersion | undefined,
  name: string,
  isOnDisk: boolean,
): ShellScript {
  const command = ownServerCommand({ ...ownServerOf(node), version }, 'etcd-snapshot', 'delete', name);
  if (!isOnDisk) return command;
  const halfDone = sh`echo 'The file on the server is deleted. Its copy in the object store stays until k3s can delete it.' >&2; exit 1`;
  return sh`( ${command}
) && exit
rm -f -- ${posix.join(snapshotFolderOf(node), name)} || exit
${commandsUseObjectStore(node) ? halfDone : []}`;
}
