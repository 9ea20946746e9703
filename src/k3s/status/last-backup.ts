import { Type } from '@sinclair/typebox';
import type { Problem } from '../../core/errors.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import { schemaProblem } from '../facts/schema-problem.ts';
import { replaceFileFunction } from '../facts/start-guard.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { fleetFolder } from '../rules/paths.ts';
import { backupNotRecorded, backupTooOld } from './error-codes.ts';

/** The servers keep the time of the last complete backup, so that `status` knows it on any control node. */

const lastBackupPath = `${fleetFolder}/k3s-last-backup.json`;

export interface LastBackup {
  readonly createdAt: string;
  /** On the control node that has saved it. */
  readonly path: string;
}

interface BackupRecord extends LastBackup {
  readonly format: 1;
  /** As in the cluster record. */
  readonly cluster: string;
}

const schema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  cluster: Type.String(),
  createdAt: Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z$' }),
  path: Type.String(),
});

export const backupRecord: Fact<BackupRecord | undefined> = {
  key: 'k3s:last-backup',
  sh: sh`cat ${lastBackupPath} 2> /dev/null; true`,
  parse: ({ stdout }) => {
    const record = parseJson<unknown>(stdout, undefined);
    return record && schemaProblem(schema, record) === undefined ? (record as BackupRecord) : undefined;
  },
};

/** A server that was down has an older record, and one that was restored may have that of another cluster. */
export function newestBackup(
  records: readonly (BackupRecord | undefined)[],
  cluster: string | undefined,
): LastBackup | undefined {
  const [newest] = records
    .flatMap((record) =>
      record !== undefined && record.cluster === (cluster ?? record.cluster) ? record : [],
    )
    .sort((one, other) => other.createdAt.localeCompare(one.createdAt));
  return newest && { createdAt: newest.createdAt, path: newest.path };
}

export function backupAgeProblem(
  last: LastBackup | undefined,
  maxAgeS: number | undefined,
  now: Date,
): Problem | undefined {
  const ageMs = last && now.getTime() - Date.parse(last.createdAt);
  if (maxAgeS === undefined || (ageMs !== undefined && ageMs <= maxAgeS * 1000)) return undefined;
  return backupTooOld({ ageMs, maxAgeMs: maxAgeS * 1000 });
}

/** Writes the record on each reachable server with k3s. Warns if none has taken it. */
export async function recordBackup(
  loaded: LoadedCluster,
  query: HostQueries,
  { createdAt, path, cluster }: LastBackup & { readonly cluster: { readonly id: string } },
  context: OperationContext,
): Promise<void> {
  const record: BackupRecord = { format: 1, cluster: cluster.id, createdAt, path };
  const script = sh`${replaceFileFunction}
[ -d ${fleetFolder} ] || [ -d /etc/rancher/k3s ] || { echo 'k3s is not installed' >&2; exit 1; }
printf '%s\\n' ${JSON.stringify(record)} | replace_file ${lastBackupPath} 0600`;
  const reasons = await Promise.all(
    loaded.cluster().servers.map(({ name }) =>
      query
        .session(name)
        .runBeside(script, { deadlineMs: 60_000 })
        .then(
          ({ code, stderr }) => (code === 0 ? undefined : stderr.trim()),
          ({ message }: Error) => message,
        ),
    ),
  );
  if (!reasons.includes(undefined)) warn(context, backupNotRecorded({ reason: reasons[0] ?? '' }));
}
