/** What one poll of the workload gate costs in a large cluster, on Kubernetes' own API server. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import pLimit from 'p-limit';
import { ControlPlane } from '../test/fleet/control-plane.ts';
import { runCommand } from '../test/fleet/docker.ts';
import { digits, megabytes, spread, table } from './figures.ts';
import type { Workbench } from './workbench.ts';

const pods = 5000;
/** Enough for the heap to reach its size. */
const readingsPerRound = 20;

/** Returns Markdown. */
export async function workloadPoll({ folder }: Workbench, rounds: number): Promise<string> {
  const api = await ControlPlane.start('127.0.0.1');
  try {
    await pLimit(20).map(Array(pods).keys(), (index) => createPod(api, index));
    const kubeconfig = path.join(folder, 'audited');
    await writeFile(kubeconfig, api.kubeconfig('audited'));
    const script = path.join(import.meta.dirname, 'workload-readings.ts');
    const count = String(1 + rounds * readingsPerRound);
    const { code, stdout, stderr } = await runCommand(process.execPath, [
      ...process.execArgv,
      script,
      kubeconfig,
      count,
    ]);
    if (code !== 0) throw new Error(stderr);
    const { timesMs, peakBytes } = JSON.parse(stdout) as {
      timesMs: [number, ...number[]];
      peakBytes: number;
    };
    const [firstMs, ...laterMs] = timesMs;
    const row = [`${digits(firstMs)} ms`, `${spread(laterMs)} ms`, megabytes(peakBytes)];
    return `\n### A poll of ${pods} pods\n\n${table(['first reading', 'each later one', 'peak memory'], [row])}`;
  } finally {
    await api.stop();
  }
}

async function createPod(api: ControlPlane, index: number): Promise<void> {
  const [url, name, container] = [
    '/api/v1/namespaces/default/pods',
    `pod-${index}`,
    { name: 'main', image: 'app' },
  ];
  const spec = { nodeName: `node-${index % 50}`, containers: [container] };
  await api.send('POST', url, { metadata: { name, labels: { app: `app-${index % 500}` } }, spec });
  const state = { running: { startedAt: new Date().toISOString() } };
  const containerStatuses = [
    { ...container, ready: true, state, containerID: `containerd://${'0'.repeat(64)}` },
  ];
  await api.send('PATCH', `${url}/${name}/status`, {
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }], containerStatuses },
  });
}
