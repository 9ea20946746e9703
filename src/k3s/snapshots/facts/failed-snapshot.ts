import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { messageOf } from '../../facts/log-endings.ts';
import { orFormerUnit, unitName } from '../../rules/paths.ts';
import { cronErrorFile, scheduledUnit } from './snapshot-schedule.ts';

/** The last scheduled snapshot of a server, if it has failed. */
export interface FailedSnapshot {
  /** By the server's clock; `undefined` if no log has it. */
  readonly at: Date | undefined;
  readonly reason: string;
}

/** The log of k3s is searched from this long before the newest scheduled snapshot, in seconds. */
const searchedBeforeS = 600;
const searchedLines = 50_000;

/**
 * Reads the log of whatever saves the snapshots: fleet's timer or cron job on SQLite, k3s on etcd. The ETCDSnapshotFile objects would need the
 * API, and k3s makes none if it cannot open the directory or compress the file.
 * @param directory of the snapshots
 * @param prefix of the names of scheduled etcd snapshots
 */
export function failedSnapshot(
  dataDirectory: string,
  directory: string,
  prefix: string,
): Fact<FailedSnapshot | undefined> {
  return {
    key: `k3s:failed-snapshot:${directory}/${prefix}`,
    sh: sh`if [ -d ${`${dataDirectory}/server/db/etcd`} ]; then
  echo k3s; unit=${unitName('server')}; ${orFormerUnit}
  if [ -d /run/systemd/system ]; then
    since=0
    for file in ${`${directory}/${prefix}-`}*; do
      case $file in *.part) continue ;; esac
      at=$(stat -c %Y -- "$file" 2> /dev/null) && [ "$at" -gt "$since" ] && since=$at
    done
    [ "$since" -lt ${searchedBeforeS} ] || since=$((since - ${searchedBeforeS}))
    journalctl -u "$unit.service" --since "@$since" -n ${searchedLines} -o cat --no-pager
  else tail -n ${searchedLines} "/var/log/$unit.log"; fi 2> /dev/null | grep -E 'snapshot|S3 client'
elif [ -d /run/systemd/system ]; then
  echo systemd; systemctl show -p LoadState,Result ${scheduledUnit}.service
  journalctl -u ${scheduledUnit}.service -n 30 -o short-unix --no-pager 2> /dev/null
elif [ -s ${cronErrorFile} ]; then
  echo cron; stat -c %Y ${cronErrorFile}; tail -n 3 ${cronErrorFile}
fi; true`,
    parse: ({ stdout }) => {
      const [source, ...lines] = stdout.trimEnd().split('\n');
      if (source === 'k3s') return inLogOfK3s(lines, prefix);
      if (source === 'systemd') return inJournalOfTimer(lines);
      const [seconds, ...output] = lines;
      return source === 'cron'
        ? { at: new Date(Number(seconds) * 1000), reason: output.join('; ') }
        : undefined;
    },
    volatile: true,
  };
}

/** Source: `Snapshot` and `setSnapshotFunction` in pkg/etcd/snapshot.go of k3s. */
function inLogOfK3s(lines: readonly string[], prefix: string): FailedSnapshot | undefined {
  let failed: FailedSnapshot | undefined;
  /** Whether the lines belong to a scheduled snapshot that has not ended. */
  let isScheduled = false;
  for (const line of lines) {
    const message = messageOf(line);
    const name = /^Saving etcd snapshot to .*\/([^/]+)$/.exec(message)?.[1];
    if (name !== undefined) {
      isScheduled = name.startsWith(`${prefix}-`);
      if (isScheduled) failed = undefined;
    }
    if (/^(?:Reconciling ETCDSnapshotFile|S3 upload complete)/.test(message)) isScheduled = false;
    const isFailure =
      message.startsWith('Failed to take scheduled snapshot') ||
      (isScheduled &&
        /^(?:Failed to take etcd snapshot|Unable to initialize S3 client|Error received during snapshot upload)/.test(
          message,
        ));
    if (!isFailure) continue;
    const at = Date.parse(/time="([^"]+)"/.exec(line)?.[1] ?? '');
    failed = { at: Number.isNaN(at) ? undefined : new Date(at), reason: message };
    isScheduled = false;
  }
  return failed;
}

/** Checks both the unit's result, which a reboot resets, and the journal, which may not be persistent. */
function inJournalOfTimer(lines: readonly string[]): FailedSnapshot | undefined {
  if (!lines.includes('LoadState=loaded')) return undefined;
  const entries = lines.flatMap((line) => {
    const [, seconds, program, text] = /^(\d+\.\d+) \S+ ([^\s[:]+)\S* (.*)$/.exec(line) ?? [];
    return text === undefined
      ? []
      : [{ at: new Date(Number(seconds) * 1000), isSystemd: program === 'systemd', text }];
  });
  const start = entries.findLastIndex(({ isSystemd, text }) => isSystemd && text.startsWith('Starting '));
  const lastRun = entries.slice(start + 1);
  const end = lastRun.findLast(({ isSystemd, text }) => isSystemd && text.includes('Failed with result'));
  const result = lines.find((line) => line.startsWith('Result='))?.slice('Result='.length) ?? 'success';
  if (end === undefined && result === 'success') return undefined;
  const output = lastRun.filter(({ isSystemd }) => !isSystemd).map(({ text }) => text);
  return {
    at: end?.at,
    reason: output.slice(-3).join('; ') || (end?.text ?? `${scheduledUnit}.service: ${result}`),
  };
}
