/** What one poll of the workload gate costs in a large cluster, on Kubernetes' own API server. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import pLimit from 'p-limit';
import { workloadsFact } from '../src/k3s/workloads/facts/workloads.ts';
import { ControlPlane } from '../test/fleet/control-plane.ts';
import { readFrom } from '../test/kubernetes/api-with.ts';
import { localReader } from '../test/kubernetes/local-reader.ts';
import { megabytes, table } from './figures.ts';
import type { Workbench } from './workbench.ts';

const pods = 5000;

/** Returns Markdown. */
export async function workloadPoll({ folder }: Workbench, rounds: number): Promise<string> {
  const api = await ControlPlane.start('127.0.0.1');
  try {
    await pLimit(20).map(Array(pods).keys(), (index) => createPod(api, index));
    const kubeconfig = path.join(folder, 'audited');
    await writeFile(kubeconfig, api.kubeconfig('audited'));
    const reader = localReader(kubeconfig);
    const rows: string[][] = [];
    for (let round = 0; round < rounds; round += 1) {
      const startedAt = performance.now();
      const reading = await readFrom(reader.for(), workloadsFact([], true));
      if ('unavailable' in reading) throw new Error(reading.unavailable);
      rows.push([
        `${round + 1}`,
        `${Math.round(performance.now() - startedAt)} ms`,
        megabytes(process.memoryUsage.rss()),
      ]);
    }
    await reader.close();
    return `\n### A poll of ${pods} pods\n\n${table(['poll', 'time', 'memory'], rows)}`;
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
