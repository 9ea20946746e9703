import { type Static, Type } from '@sinclair/typebox';
import { sh } from '../../../core/shell.ts';
import type { Remove, Run, Write } from '../../../engine/action.ts';
import type { Fact } from '../../../engine/fact.ts';
import { parseJson } from '../../facts/kubectl-get.ts';
import { schemaProblem } from '../../facts/schema-problem.ts';
import { writeJsonRecord } from '../../node/json-record.ts';
import { fleetFolder } from '../../rules/paths.ts';

/** A file on every server, not an object: looking for it costs no request, and a restore does not bring back an old one. */
export const recordPath = `${fleetFolder}/k3s-rollout.json`;

const names = Type.Array(Type.String());

const expectationSchema = Type.Object({
  uid: Type.String(),
  /** Absent if a new revision is no excuse for missing replicas. */
  revision: Type.Optional(Type.String()),
  available: Type.Integer(),
  /** The node of each available pod. */
  nodes: names,
});

const rolloutSchema = Type.Object({
  /** The fleet command: `reboot`. */
  command: Type.String(),
  /** Inventory names of the hosts whose wave has begun. */
  changed: names,
  /** The k3s versions, if the rollout changes them. */
  upgrade: Type.Optional(Type.Object({ from: Type.String(), to: Type.String() })),
  baseline: Type.Array(expectationSchema),
  /** UIDs of the workloads that the last wave may have harmed. */
  disrupted: names,
  /** UIDs of the workloads that the drains of the last wave do not wait for. */
  ignored: names,
  /** The last wave takes its nodes back to `upgrade.from`. */
  goesBack: Type.Boolean(),
});

const recordSchema = Type.Object({
  format: Type.Literal(1),
  /** Grows with each write. A server that was unreachable has an older record. */
  serial: Type.Integer(),
  /** Absent if the rollout has ended while a server was unreachable. */
  rollout: Type.Optional(rolloutSchema),
});

/** How available one workload was. */
export type Expectation = Static<typeof expectationSchema>;
/** A rollout whose workloads have not been seen to be back. */
export type OpenRollout = Static<typeof rolloutSchema>;
export type RolloutRecord = Static<typeof recordSchema>;

export type RecordReading = RolloutRecord | { readonly unreadable: string } | 'absent';

export const rolloutRecord: Fact<RecordReading> = {
  key: 'rollout:record',
  sh: sh`if [ -e ${recordPath} ]; then cat ${recordPath}; else echo absent; fi`,
  parse: ({ stdout }) => {
    if (stdout.trim() === 'absent') return 'absent';
    const record = parseJson<unknown>(stdout, undefined);
    const problem = record === undefined ? 'it is not JSON' : schemaProblem(recordSchema, record);
    return problem === undefined ? (record as RolloutRecord) : { unreadable: problem };
  },
  volatile: 'cluster',
};

export function newestRecord(readings: Iterable<RecordReading | undefined>): RolloutRecord | undefined {
  return [...readings]
    .filter((reading) => typeof reading === 'object' && 'serial' in reading)
    .sort((one, other) => other.serial - one.serial)[0];
}

export function writeRecord(record: RolloutRecord): readonly (Run | Write)[] {
  return writeJsonRecord(recordPath, JSON.stringify(record));
}

export const removeRecord: Remove = { kind: 'remove', path: recordPath };
