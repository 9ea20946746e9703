import { usageError } from '../../core/errors.ts';
import { count, formatBytes, nameList, oneLine } from '../../core/wording.ts';
import { type BackupRestoreOutcome, restoreBackup } from '../../k3s/backup-restore/restore.ts';
import { type SaveOutcome, saveBackup } from '../../k3s/backups/save.ts';
import { type BackupSummary, listBackups, summaryOf } from '../../k3s/backups/summary.ts';
import { publicVerdict, type VerifiedBackup, verifyBackups } from '../../k3s/backups/verify.ts';
import { timeText } from '../../k3s/history/history.ts';
import type { Cell } from '../../ui/table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit, exitCodeOf } from '../exit-codes.ts';
import { runChange } from '../operate.ts';
import { tokenKeys } from '../restore-flags.ts';
import { countOf } from '../settings.ts';
import { showRestored } from '../show-restored.ts';
import { actionNamed } from '../unknown-command.ts';
import { actionOfAllClusters, backupPathMissing, backupTargetMissing } from './error-codes.ts';

const actions: Readonly<Record<string, RunCommand>> = { save, ls, list: ls, verify, restore };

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
  const own = {
    ...tokenKeys(invocation, 'backup'),
    directory,
    keep: countOf('keep', flags.text('keep')),
    claims: flags.list('claim'),
    init: flags.has('init'),
  };
  console.showsAllWarnings = true;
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
  const { backups, errors } = listBackups(pathFrom(invocation));
  if (settings.output === 'json') console.json({ backups });
  else if (backups.length + errors.length === 0)
    console.note('There is no backup. Save one: fleet backup save --to DIR');
  else {
    const rows = backups.map((one) => {
      const { cluster, createdAt, claims, sizeBytes, path } = one;
      return [
        cluster,
        timeText(createdAt),
        String(claims.length),
        formatBytes(sizeBytes),
        stateOf(one),
        path,
      ];
    });
    console.table({ head: ['CLUSTER', 'SAVED', 'VOLUMES', 'SIZE', 'STATE', 'PATH'], rows });
    for (const one of backups) {
      const lines = claimLines(one, Boolean(settings.verbose));
      if (lines.length > 0) console.result(['', `${oneLine(one.path)}:`, ...lines].join('\n'));
    }
  }
  console.errors(errors);
  return errors.length > 0 ? exit.failed : exit.ok;
}

function stateOf({ isDamaged, isExpired, failed }: BackupSummary): string | Cell {
  if (isDamaged) return { text: 'DAMAGED', paint: 'red' };
  if (isExpired) return 'held';
  return failed.length > 0 ? { text: `LACKS ${nameList(failed, 3)}`, paint: 'red' } : 'complete';
}

/** @param showsAll not only the held ones */
function claimLines({ sizes, held }: BackupSummary, showsAll: boolean): readonly string[] {
  return sizes.flatMap(({ claim, sizeBytes }) => {
    const line = `  ${oneLine(claim)}: ${formatBytes(sizeBytes)}`;
    const hold = held.find((one) => one.claim === claim);
    if (hold === undefined) return showsAll ? line : [];
    return `${line}, held until ${hold.until?.slice(0, 10) ?? 'the claim has a newer copy'}`;
  });
}

function namesKey({ flags }: Invocation): boolean {
  return (flags.text('identity') ?? flags.text('passphraseFile')) !== undefined;
}

async function verify(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const { backups, errors } = await verifyBackups({
    ...tokenKeys(invocation),
    path: pathFrom(invocation),
    requiresKey: namesKey(invocation),
    onVerified: (one) => {
      const isSilent = settings.quiet && one.errors.length + one.lostClaims.length === 0;
      if (settings.output !== 'json' && !isSilent) console.result(`${oneLine(one.path)}: ${verdictOf(one)}`);
    },
  });
  if (settings.output === 'json') console.json({ backups: backups.map(publicVerdict) });
  else if (errors.length === 0 && backups.some(({ isDecrypted }) => !isDecrypted))
    console.note(
      'Without the key only sizes and checksums were checked. To test the content too: --identity FILE',
    );
  console.errors(errors);
  return errors.length > 0 ? exitCodeOf(errors) : exit.ok;
}

function verdictOf({ isDecrypted, claims, lostClaims, errors }: VerifiedBackup): string {
  const lost = lostClaims.length === 0 ? '' : `, would not bring back ${nameList(lostClaims, 12)}`;
  if (errors.length > 0) return `FAILED${lost}`;
  return `${isDecrypted ? 'can be restored' : 'checksums match'}, ${count(claims.length, 'volume')}${lost}`;
}

function restore(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console } = invocation;
  const own = {
    ...tokenKeys(invocation),
    requiresKey: namesKey(invocation),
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
