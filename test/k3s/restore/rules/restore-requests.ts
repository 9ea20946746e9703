import { Secret } from '../../../../src/core/secrets/secret.ts';
import { asData } from '../../../../src/engine/tasks/as-data.ts';
import { inputVariables } from '../../../../src/k3s/inventory/operation-inputs.ts';
import { phaseHosts } from '../../../../src/k3s/restore/rules/phase-hosts.ts';
import {
  type RestorePlan,
  type RestoreRequest,
  recoveryRequest,
  type SnapshotSource,
  type VersionChange,
} from '../../../../src/k3s/restore/rules/restore-plan.ts';
import { missing, moved, observedOf, planOf, ready } from '../../recovery/observed-of.ts';

/** One request of each kind, for these hosts. */
export const participants = { servers: ['s1', 's2', 's3'], agents: ['a1'] };

const stamp = '20261121-003000';
const server = 's1';
const snapshot: SnapshotSource = {
  server,
  data: 'snapshot',
  name: 'nightly-s1-1763682000',
  isStored: false,
  isSqlite: false,
  token: new Secret('the-token-of-the-snapshot'),
};
const version: VersionChange = {
  begun: { to: 'v1.33.4+k3s1' },
  started: { to: 'v1.33.4+k3s1' },
  losses: [],
  stopping: ['s1', 's2', 's3', 'a1'],
  nodesWithoutPods: [],
  acceptsUnavailable: false,
};

export const requests = {
  restore: { stamp, source: snapshot, undo: { server, name: 'before-restore', isRequired: false } },
  'restore on a new server': { stamp, source: { ...snapshot, needsK3s: true }, isOnEmpty: true },
  back: { stamp, source: { server, data: 'earlier' } },
  'back to nothing': { stamp, source: { server, data: 'earlier' }, isOnEmpty: true },
  'recover without a quorum': recoveryRequest(planOf(observedOf([moved, missing, missing])), undefined),
  'recover with a quorum': recoveryRequest(planOf(observedOf([ready, ready, missing])), undefined),
  rollback: { stamp, source: snapshot, version, undo: { server, name: 'before-rollback', isRequired: true } },
  'rollback after its restore': {
    stamp,
    source: { server, data: 'restored', isExternal: false },
    version: { ...version, stopping: ['s3', 'a1'] },
  },
  'rollback before an external restore': { stamp, source: { server, data: 'awaited' }, version },
  'rollback after an external restore': {
    stamp,
    source: { server, data: 'restored', isExternal: true },
    version,
  },
  'abandoned rollback': { stamp, source: { server, data: 'earlier' }, version },
  'rollback whose nodes run': { stamp, source: { server, data: 'running' }, version },
  'complete rollback': {
    stamp,
    source: { server, data: 'running' },
    version: { ...version, started: undefined },
  },
} satisfies Record<string, RestoreRequest>;

export function planFor(request: RestoreRequest): RestorePlan {
  return { ...request, ...participants };
}

/** The extra variables with which an operation runs restore.yml. */
export function variablesFor(plan: RestorePlan): Record<string, unknown> {
  return { ...inputVariables({ restore_plan: plan }), hosts_to: asData(phaseHosts(plan)) };
}

/** The inputs of a restore of that snapshot on `s1`. */
export function restoreOf(source: Partial<SnapshotSource>, more: Partial<RestoreRequest> = {}) {
  return { restore_plan: planFor({ stamp, source: { ...snapshot, token: undefined, ...source }, ...more }) };
}
