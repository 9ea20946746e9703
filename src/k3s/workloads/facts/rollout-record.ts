import { type Static, Type } from '@sinclair/typebox';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { parseJson } from '../../../kubernetes/api-object.ts';
import { schemaProblem } from '../../facts/schema-problem.ts';
import { pathSchema } from '../../network/probe/paths.ts';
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

const format1Schema = Type.Object({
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
  /** The last wave takes its nodes back to `upgrade.from`, or to their earlier settings. */
  goesBack: Type.Boolean(),
});

const nodeHealthSchema = Type.Object({
  isReady: Type.Boolean(),
  pressure: names,
  /** By resource, in its base unit. */
  allocatable: Type.Record(Type.String(), Type.Number()),
  /** UIDs of the pods that the kubelet has evicted or rejected. */
  failedPods: names,
});

const changedNodeSchema = Type.Object({
  host: Type.String(),
  node: Type.String(),
  /** The value of each changed setting before the rollout, as in an `Edit`. */
  original: Type.Record(Type.String(), Type.String()),
  /** Absent if the node is not checked, or its harm was accepted. */
  before: Type.Optional(nodeHealthSchema),
  /** Present until the node has passed its check. */
  check: Type.Optional(
    Type.Object({
      /** `aborted` if the host has failed for another reason. */
      status: Type.Union([Type.Literal('pending'), Type.Literal('failed'), Type.Literal('aborted')]),
      /** Of the k3s service before the change. */
      invocation: Type.String(),
      /** How long the node is watched for pressure. */
      watchS: Type.Integer(),
      /** Once the node runs this k3s version, it cannot be rolled back. */
      irreversibleAt: Type.Optional(Type.String()),
    }),
  ),
  /** A run has stopped for its pressure, or for its pods. */
  isHarmed: Type.Boolean(),
  isReverted: Type.Boolean(),
});

const rolloutSchema = Type.Object({
  ...format1Schema.properties,
  /** The changed hosts that got another version or configuration. */
  nodes: Type.Array(changedNodeSchema),
  /** The `idOf` each edit that the rollout makes, on any node. Absent if they are unknown. */
  edits: Type.Optional(names),
  /** The rollout has cut pod traffic while no workload was harmed yet, so its losses are expected. */
  cutsPodTraffic: Type.Optional(Type.Literal(true)),
  /** The paths of the pod network that worked before a wave, and have not passed a test since. */
  unprovenPaths: Type.Optional(Type.Array(pathSchema)),
  /** Why the record that this one has replaced could not be read. */
  damage: Type.Optional(Type.String()),
});

export const recordFormat = 2;

const recordSchema = Type.Object({
  format: Type.Literal(recordFormat),
  /** Grows with each write. A server that was unreachable has an older record. */
  serial: Type.Integer(),
  /** Absent if the rollout has ended while a server was unreachable. */
  rollout: Type.Optional(rolloutSchema),
});

/** How available one workload was. */
export type Expectation = Static<typeof expectationSchema>;
/** What a kubelet reports about its ability to run pods. */
export type NodeHealth = Static<typeof nodeHealthSchema>;
export type ChangedNode = Static<typeof changedNodeSchema>;
/** A rollout whose workloads have not been seen to be back. */
export type OpenRollout = Static<typeof rolloutSchema>;
export type RolloutRecord = Static<typeof recordSchema>;

export const emptyRollout: OpenRollout = {
  command: '',
  changed: [],
  baseline: [],
  disrupted: [],
  ignored: [],
  goesBack: false,
  nodes: [],
  edits: [],
};

export type RecordReading = RolloutRecord | { readonly unreadable: string } | 'absent';

export const rolloutRecord: Fact<RecordReading> = {
  key: 'rollout:record',
  sh: sh`if [ -e ${recordPath} ]; then cat ${recordPath}; else echo absent; fi`,
  parse: ({ stdout }) => {
    if (stdout.trim() === 'absent') return 'absent';
    const record = migrated(parseJson<StoredRecord | undefined>(stdout, undefined));
    const problem = record === undefined ? 'it is not JSON' : schemaProblem(recordSchema, record);
    return problem === undefined ? (record as RolloutRecord) : { unreadable: problem };
  },
  volatile: 'cluster',
};

interface StoredRecord {
  readonly format?: unknown;
  readonly rollout?: Partial<Static<typeof format1Schema>>;
}

/** Format 1 has no edits. Those of an `up` without an upgrade stay unknown, so that any may be the harmful one. */
function migrated(record: StoredRecord | undefined): unknown {
  if (record?.format !== 1) return record;
  const { rollout } = record;
  const edits = rollout?.command === 'up' && rollout.upgrade === undefined ? undefined : [];
  return { ...record, format: recordFormat, rollout: rollout && { ...rollout, nodes: [], edits } };
}

const drainBaselineSchema = Type.Object({ format: Type.Literal(1), baseline: Type.Array(expectationSchema) });

/** The value of `drainBaselineAnnotation`. */
export function drainBaselineText(baseline: readonly Expectation[]): string {
  return JSON.stringify({ format: 1, baseline });
}

export function drainBaselineIn(text: string): readonly Expectation[] {
  const stored = parseJson<Static<typeof drainBaselineSchema> | undefined>(text, undefined);
  return stored === undefined || schemaProblem(drainBaselineSchema, stored) !== undefined
    ? []
    : stored.baseline;
}

export function newestRecord(readings: Iterable<RecordReading | undefined>): RolloutRecord | undefined {
  return [...readings]
    .filter((reading) => typeof reading === 'object' && 'serial' in reading)
    .sort((one, other) => other.serial - one.serial)[0];
}
