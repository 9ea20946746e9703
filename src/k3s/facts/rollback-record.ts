import { type Static, Type } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { binaryPath, fleetFolder } from '../rules/paths.ts';
import { parseJson } from './kubectl-get.ts';
import { schemaProblem } from './schema-problem.ts';

/** On every server, so that any control node can resume a rollback. It stays until the next rollback replaces it. */
export const rollbackRecordPath = `${fleetFolder}/k3s-rollback.json`;

/**
 * - `begun`: a node may have a binary that cannot read the datastore. The marker of the restore shows when the snapshot is in place.
 * - `restored`: the user has restored the external database.
 * - `started`: k3s runs on all nodes again.
 */
const phases = ['begun', 'restored', 'started'] as const;

const recordSchema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  /** Grows with each write. A server that was declared gone has an older record. */
  serial: Type.Integer(),
  phase: Type.Unsafe<(typeof phases)[number]>({ enum: phases }),
  /** That of its restore. */
  stamp: Type.String(),
  /** Versions of k3s. They are equal after an abandoned rollback. */
  from: Type.String(),
  to: Type.String(),
  snapshot: Type.Optional(Type.Object({ name: Type.String(), stored: Type.Boolean() })),
  /** The Nodes in the snapshot that had left the cluster when the rollback began. */
  departed: Type.Array(Type.String()),
});

export type RollbackRecord = Static<typeof recordSchema>;

/** A copy counts as missing if it cannot be read, or if k3s was uninstalled by hand. */
export const rollbackRecord: Fact<RollbackRecord | undefined> = {
  key: 'rollback:record',
  sh: sh`[ ! -e ${rollbackRecordPath} ] || [ ! -e ${binaryPath} ] || cat ${rollbackRecordPath}`,
  parse: ({ stdout }) => {
    const record = parseJson<RollbackRecord | undefined>(stdout, undefined);
    return record === undefined || schemaProblem(recordSchema, record) !== undefined ? undefined : record;
  },
};

export function newestRollback(copies: Iterable<RollbackRecord | undefined>): RollbackRecord | undefined {
  return [...copies].filter((copy) => copy !== undefined).sort((a, b) => b.serial - a.serial)[0];
}

export function unfinishedRollback(copies: Iterable<RollbackRecord | undefined>): RollbackRecord | undefined {
  const newest = newestRollback(copies);
  return newest?.phase === 'started' ? undefined : newest;
}
