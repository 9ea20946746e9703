import { access } from 'node:fs/promises';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Static, Type } from '@sinclair/typebox';
import type { Problem } from '../../core/errors.ts';
import { homeFolder } from '../../core/local-system.ts';
import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import { serverNote } from '../facts/server-notes.ts';
import { backupTooOld } from './error-codes.ts';

/** The servers keep the time of the last complete backup, so that `status` knows it on any control node. */

export interface LastBackup {
  readonly createdAt: string;
  /** On the control node that has saved it. */
  readonly path: string;
  /** This is that control node, and the path does not exist. */
  readonly isMissing?: true;
}

const schema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  /** As in the cluster record. */
  cluster: Type.String(),
  createdAt: Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z$' }),
  path: Type.String(),
  /** From `thisMachine`. */
  machine: Type.Optional(Type.String()),
});

type BackupRecord = Static<typeof schema>;

export const backupRecord = serverNote('last-backup', schema);

/** With the account, because another one may see other mounts. */
export function thisMachine(): string {
  return `${hostname()}:${homeFolder()}`;
}

/** A server that was down has an older record, and one that was restored may have that of another cluster. */
export function newestBackup(
  records: readonly (BackupRecord | undefined)[],
  cluster: string | undefined,
): BackupRecord | undefined {
  const [newest] = records
    .flatMap((record) =>
      record !== undefined && record.cluster === (cluster ?? record.cluster) ? record : [],
    )
    .sort((one, other) => other.createdAt.localeCompare(one.createdAt));
  return newest;
}

/** A NAS that does not answer in this time may still have the backup. */
const looksForMs = 2000;

export async function lastBackupOf({ createdAt, path, machine }: BackupRecord): Promise<LastBackup> {
  if (machine !== thisMachine()) return { createdAt, path };
  const looking = access(`${path}/backup.json`).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'ENOENT' || code === 'ENOTDIR',
  );
  const isMissing = await Promise.race([looking, sleep(looksForMs, false, { ref: false })]);
  return isMissing ? { createdAt, path, isMissing } : { createdAt, path };
}

/** `undefined` if the API does not answer. A restore keeps this time. */
export const clusterCreation: ApiFact<string | undefined> = {
  key: 'k3s:cluster-creation',
  read: async (api) =>
    (await api.get<ApiObject>(apiPath('v1', 'namespaces', { name: 'kube-system' })))?.metadata
      .creationTimestamp,
  unavailable: () => undefined,
  volatile: true,
};

/** @param clusterCreatedAt the age counts from it until there is a backup */
export function backupAgeProblem(
  last: Pick<LastBackup, 'createdAt'> | undefined,
  clusterCreatedAt: string | undefined,
  maxAgeS: number | undefined,
  now: Date,
): Problem | undefined {
  const ageMs = now.getTime() - Date.parse(last?.createdAt ?? clusterCreatedAt ?? '');
  if (maxAgeS === undefined || ageMs <= maxAgeS * 1000) return undefined;
  return backupTooOld({ ageMs: last && ageMs, maxAgeMs: maxAgeS * 1000 });
}
