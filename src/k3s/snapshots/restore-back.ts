import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { isStopped } from '../facts/in-use.ts';
import {
  asideFolder,
  nextDatabase,
  restoreMarker,
  restoreState,
  rotationFiles,
  sharedBootstrapFiles,
} from '../facts/restore-state.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { askService } from '../node/queries.ts';
import { endMove, serverDataFunctions } from '../node/set-aside.ts';

const args = argumentsOf(['stamp'], { stamp: text('The restore to undo, `20261121-003000`.') });

/** Works only until the snapshot has been restored. Afterwards, restore the snapshot that was taken before. */
export const k3sRestoreBackStep = k3sStep({
  name: 'k3s_restore_back',
  nodeEffect: 'restart',
  summary: 'The server has its old database again after a restore was abandoned.',
  does: 'put the old database back',
  args,
  examples: ['- k3s_restore_back: {stamp: 20261121-003000}\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      state: ask(restoreState(node.settings.k3sServerLocation)),
    };
  },
  plan(observed, args, host) {
    const folder = k3sNode(host).settings.k3sServerLocation;
    const isTarget = observed.state.pending?.stamp === args.stamp;
    const isMoved = observed.state.movedAside.includes(args.stamp);
    if (!isTarget && !isMoved && observed.state.isHalfMoved !== true)
      return unchanged('this restore moved nothing');
    if (observed.service.state !== 'absent' && !isStopped(observed.service)) {
      return refuse(`k3s is ${observed.service.state}`, 'Stop the servers first: fleet stop --limit server.');
    }
    const aside = asideFolder(folder, args.stamp);
    const next = nextDatabase(folder);
    const isOnEmpty = observed.state.pending?.isOnEmpty === true;
    const movesBack = isMoved || observed.state.isHalfMoved === true;
    // A failed reset may have written the snapshot token's password to this file. k3s recreates it from the database if it is missing.
    const written = isTarget ? [`${folder}/server/cred/passwd`] : [];
    return change(
      'the restore was abandoned',
      [
        {
          kind: 'run',
          what: isOnEmpty ? 'delete what the restore has written' : 'move the old database back',
          danger: 'removes',
          subject: dangerSubject(isOnEmpty ? 'restored-data' : 'restore-rollback'),
          survives: true,
          deadlineMs: 900_000,
          script: sh`${serverDataFunctions}
set -e; umask 077; aside=${aside} server=${folder}/server
for file in ${written}; do rm -f "$file"; done
${endMove(folder)}
if [ -d "$aside" ]; then
  for shared in ${[...sharedBootstrapFiles]}; do
    exists "$aside/$shared" || continue
    server_kind "$shared"; shared_kind=$kind
    delete_own "$shared_kind" "$server/$shared"; copy_own "$shared_kind" "$aside/$shared" "$server/$shared"
  done
  delete_own database "$server/db"; copy_own database "$aside" "$server/db"
  # Until this rename an interrupted run begins again.
  sync; mv "$aside" ${next}
fi
${endMove(folder)}
${isOnEmpty ? deleteRestoredData(folder) : []}
for name in ${[...rotationFiles]}; do
  from=${folder}/server/$name-before-restore-${args.stamp}
  if [ -e "$from" ]; then mv "$from" ${folder}/server/"$name"; fi
done
rm -f ${restoreMarker(folder)}; sync`,
        },
      ],
      {
        does: isOnEmpty ? ['delete the restored data'] : movesBack ? undefined : ['cancel the restore'],
        touches: ['k3s:server-data:*', 'k3s:snapshots:*', 'k3s:ca-rotation:*', 'k3s:token-rotation:*'],
        after: {
          state: {
            pending: undefined,
            movedAside: observed.state.movedAside.filter((stamp) => stamp !== args.stamp),
            keptFolders: observed.state.keptFolders.filter((kept) => kept !== aside),
          },
        },
      },
    );
  },
});

/** Deletes the data that the restore created on an empty server, which `fleet up` would mistake for a cluster. */
function deleteRestoredData(dataFolder: string): ShellScript {
  return sh`for shared in ${[...sharedBootstrapFiles]}; do server_kind "$shared"; delete_own "$kind" ${dataFolder}/server/"$shared"; done
delete_own database ${dataFolder}/server/db`;
}
