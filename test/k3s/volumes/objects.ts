/** Volumes, pods and records of a move, for tables. */
import { readFileSync } from 'node:fs';
import type { ClusterRecord, MoveRecord } from '../../../src/k3s/facts/cluster-record.ts';
import type { ProvisionedVolume } from '../../../src/k3s/volumes/facts/pinned-volumes.ts';
import { forNode, type VolumeManifest } from '../../../src/k3s/volumes/facts/volume-manifest.ts';
import type { Pod } from '../../../src/k3s/workloads/workload-state.ts';

/** As fleet has written it on a real k3s, in the phase `copied`. */
export const recordText = readFileSync(new URL('volume-move-1.json', import.meta.url), 'utf8');
export const move = (JSON.parse(recordText) as ClusterRecord).operation.move as MoveRecord;
export const [moved] = move.volumes as [MoveRecord['volumes'][number]];
export const onSource = JSON.parse(moved.from) as VolumeManifest;
export const onTarget = JSON.parse(moved.to) as VolumeManifest;

export function volumeOn(node: string, claim: string): ProvisionedVolume {
  const name = `pvc-${claim}`;
  const named = { ...onSource, metadata: { ...onSource.metadata, name } };
  const manifest = forNode(named, {
    name: node,
    labels: { 'kubernetes.io/hostname': node },
  }) as VolumeManifest;
  return {
    name,
    claim: `shop/${claim}`,
    path: `/storage/${name}`,
    capacity: '1Gi',
    isWanted: true,
    manifest,
  };
}

const pending = {
  uid: 'u1',
  namespace: 'default',
  name: 'db-0',
  workload: 'StatefulSet default/db',
  node: '',
  reason: 'it cannot be scheduled',
  ageS: 1,
  runsForS: 0,
} as Pod;
const placed = { ...pending, node: move.to.node };
const ready = { ...placed, hasStarted: true, isReady: true, isAvailable: true, reason: '', runsForS: 5 };

export const pods = {
  pending,
  creating: { ...placed, isStarting: true, reason: 'it is being created' },
  pulling: { ...placed, reason: 'the image cannot be pulled' },
  unready: { ...placed, hasStarted: true, isStarting: true, reason: 'it is not ready' },
  crashing: { ...placed, hasStarted: true, isCrashLooping: true, reason: 'it exits with 1' },
  justReady: { ...ready, runsForS: 1 },
  ready,
} satisfies Record<string, Pod>;
