import { usageError } from '../../core/errors.ts';
import { count, formatBytes, nameList } from '../../core/wording.ts';
import { findBackups, summaryOf } from '../../k3s/backups/folder.ts';
import { type BackupRestoreOutcome, restoreBackup } from '../../k3s/backups/restore.ts';
import { type SaveOutcome, saveBackup } from '../../k3s/backups/save.ts';
import { timeText } from '../../k3s/history/history.ts';
import type { Cell } from '../../ui/table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { runChange } from '../operate.ts';
import { tokenKeys } from '../restore-flags.ts';
import { countOf } from '../settings.ts';
import { showRestored } from '../show-restored.ts';
import { actionNamed } from '../unknown-command.ts';
import { actionOfAllClusters, backupPathMissing, backupTargetMissing } from './error-codes.ts';

const actions: Readonly<Record<string, RunCommand>> = { save, ls, list: ls, restore };

/** Backups on this machine: a snapshot, its token, and the local-path volumes. */
export const backup: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  if (invocation.settings.all && name !== 'save')
    throw usageError(actionOfAllClusters({ command: `backup ${name}` }));
  return actionNamed('backup', actions, name)(invocation);
};

function pathFrom({ arguments: [, path] }: Invocation): string {
  if (path) return path;
  throw usageError(backupPathMissing());
}

function save(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console } = invocation;
  const directory = flags.text('to');
  if (!directory) throw usageError(backupTargetMissing());
  const own = { ...tokenKeys(invocation, 'backup'), directory, keep: countOf('keep', flags.text('keep')) };
  return runChange<SaveOutcome>(invocation, {
    listensAtOnce: true,
    operation: (loaded, options, context) => saveBackup(loaded, { ...options, ...own }, context),
    onSuccess: ({ backup: saved }) => {
      if (saved === undefined) return;
      if (settings.output === 'json') return console.json(summaryOf(saved));
      const { claims, sizeBytes } = summaryOf(saved);
      console.note(`The backup is complete: ${count(claims.length, 'volume')}, ${formatBytes(sizeBytes)}.`);
      console.result(saved.path);
    },
  });
}

async function ls(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const path = pathFrom(invocation);
  const { backups: found, errors } = findBackups(path);
  const backups = found.toReversed().map(summaryOf);
  if (settings.output === 'json') console.json({ backups });
  else if (backups.length + errors.length === 0)
    console.note('There is no backup. Save one: fleet backup save --to DIR');
  else {
    const rows = backups.map(
      ({ cluster, createdAt, claims, sizeBytes, failed, isDamaged, path }): (string | Cell)[] => [
        cluster,
        timeText(createdAt),
        String(claims.length),
        formatBytes(sizeBytes),
        isDamaged
          ? { text: 'DAMAGED', paint: 'red' }
          : failed.length > 0
            ? { text: `LACKS ${nameList(failed, 3)}`, paint: 'red' }
            : 'complete',
        path,
      ],
    );
    console.table({ head: ['CLUSTER', 'SAVED', 'VOLUMES', 'SIZE', 'STATE', 'PATH'], rows });
  }
  console.errors(errors);
  return errors.length > 0 ? exit.failed : exit.ok;
}

function restore(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console } = invocation;
  const own = {
    ...tokenKeys(invocation),
    path: pathFrom(invocation),
    gone: flags.list('gone'),
    claims: flags.list('claim'),
  };
  return runChange<BackupRestoreOutcome>(invocation, {
    asksForName: true,
    operation: (loaded, options, context) => restoreBackup(loaded, { ...options, ...own }, context),
    onSuccess: ({ restored, status }) => {
      if (restored === undefined || status === 'unchanged') return;
      const { keptDatabases = [], tokenFile } = restored.snapshot ?? {};
      showRestored(invocation, { keptDatabases, tokenFile, skippedHosts: [], undoSnapshot: undefined });
      if (settings.output === 'text')
        console.note(
          `The restore is complete: ${count(restored.volumes.length, 'volume')} put back, and their pods run.`,
        );
    },
  });
}
