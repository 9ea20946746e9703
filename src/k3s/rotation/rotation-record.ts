import type { ShellScript } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { type Refuse, refuseWith } from '../../engine/step.ts';
import type { RotationRecord } from '../facts/cluster-record.ts';
import { admission } from '../history/operation-table.ts';
import { ownRecordScript, type RecordWrites, writeRecords } from '../node/record-writes.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';

/** How the steps of the rotations open and close the cluster record. */

/** The phase of this rotation, if this server has begun it. */
export function phaseOn(
  identities: ObservedIdentities,
  of: RotationRecord['of'],
  host: string,
): RotationRecord['phase'] | undefined {
  const { rotation } = identifyCluster(identities).shared.operation;
  return rotation?.of === of && rotation.on === host ? rotation.phase : undefined;
}

export interface RotationScripts {
  /** For the job on the server: before k3s is asked, if k3s refuses, and when it has succeeded. */
  readonly begun: ShellScript;
  readonly refused: ShellScript;
  readonly loaded: ShellScript;
  /** Before the job, in place of `begun`. */
  readonly begunOnAll: readonly Run[];
  /** After the job. */
  readonly others: readonly Run[];
  readonly identities: ObservedIdentities;
}

/** A rotation that k3s refuses is closed again, unless an earlier run has opened it. */
export function openRotation(
  identities: ObservedIdentities,
  of: RotationRecord['of'],
  on: string,
): RotationScripts | Refuse {
  const identity = identifyCluster(identities);
  const { refusal } = admission(`rotate ${of}`, identity);
  if (refusal !== undefined) return refuseWith(refusal);
  const begun = withOperation(identity, { rotation: { of, phase: 'begun', on } });
  const loaded = withOperation(begun, { rotation: { of, phase: 'loaded', on } });
  const writes = writeRecords(loaded, on);
  return {
    begun: ownRecordScript(begun, on),
    refused: ownRecordScript(withOperation(begun, { rotation: identity.shared.operation.rotation }), on),
    loaded: ownRecordScript(loaded, on),
    begunOnAll: writeRecords(begun, on).actions,
    others: writes.actions.filter(({ host }) => host !== undefined),
    identities: writes.identities,
  };
}

/** No action unless this rotation is open. */
export function closeRotation(
  identities: ObservedIdentities,
  of: RotationRecord['of'],
  host: string,
): RecordWrites {
  const identity = identifyCluster(identities);
  const isOpen = identity.shared.operation.rotation?.of === of;
  return writeRecords(withOperation(identity, { rotation: undefined }), host, isOpen ? undefined : new Map());
}
