import { expect, test } from 'vitest';
import { whyNotRunning } from '../../../src/k3s/backup-restore/await-workloads.ts';
import { pauseLimitS } from '../../../src/k3s/backups/copy-volumes.ts';
import { listedPod } from '../../../src/k3s/pods/listed-pod.ts';
import type { Pod } from '../../../src/k3s/workloads/workload-state.ts';

test.each([
  [{}, true, 60],
  [{ livenessProbe: {} }, true, 16.8],
  [{ livenessProbe: { failureThreshold: 1 } }, true, 0.5],
  [{ livenessProbe: { periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 2 } }, true, 8],
  [{ startupProbe: { failureThreshold: 2 } }, false, 8.8],
  [{ startupProbe: { failureThreshold: 2 } }, true, 60],
])('a sidecar with %j (started: %s) may pause for %d s', (probes, started, limitS) => {
  const pod = listedPod({
    metadata: { uid: 'u', name: 'db-0', namespace: 'shop' },
    spec: {
      nodeName: 'agent-1',
      initContainers: [{ name: 'side', ...probes }],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
    },
    status: { initContainerStatuses: [{ name: 'side', started }] },
  } as never);
  expect(pod.writableClaims).toEqual(['shop/data']);
  expect(pauseLimitS([pod])).toBeCloseTo(limitS);
});

test.each<[string, Partial<Pod>, number]>([
  ['a pod that runs', {}, 0],
  ['one that has just started', { runsForS: 1 }, 1],
  ['one that ends', { isTerminating: true }, 1],
  ['one that crashes', { isAvailable: false }, 1],
  ['one that also needs a lost volume', { isAvailable: false, claims: ['a', 'lost'] }, 0],
  ['an old, broken one of another claim', { isReady: false, claims: ['b'] }, 0],
  ['a starting one of another claim', { isReady: false, isStarting: true, claims: ['b'] }, 1],
])('the restore waits for %s: %j gives %d reasons', (_name, more, reasons) => {
  const workload = 'StatefulSet shop/db';
  const pod = {
    workload,
    claims: ['a'],
    isAvailable: true,
    isReady: true,
    runsForS: 9,
    ageS: 900,
    ...more,
  } as Pod;
  expect(
    whyNotRunning([pod], { restored: ['a'], others: ['b'], missing: ['lost'], workloads: [workload] }),
  ).toHaveLength(reasons);
});
