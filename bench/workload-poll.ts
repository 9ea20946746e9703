/** What one poll of the workload gate costs in a large cluster, on Kubernetes' own API server. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import pLimit from 'p-limit';
import { kubectl } from '../src/k3s/rules/paths.ts';
import { workloadsFact } from '../src/k3s/workloads/facts/workloads.ts';
import { ControlPlane, provideKubernetes } from '../test/fleet/control-plane.ts';
import { runCommand } from '../test/fleet/docker.ts';
import { megabytes, seconds, table } from './figures.ts';
import type { Workbench } from './workbench.ts';

const pods = 5000;

/** Returns Markdown. */
export async function workloadPoll({ folder }: Workbench, rounds: number): Promise<string> {
  const api = await ControlPlane.start('127.0.0.1');
  try {
    await pLimit(20).map(Array(pods).keys(), (index) => createPod(api, index));
    const env = {
      PATH: `${await provideKubernetes()}:${process.env.PATH}`,
      HOME: folder,
      KUBECONFIG: path.join(folder, 'audited'),
    };
    await writeFile(env.KUBECONFIG, api.kubeconfig('audited'));
    const rows: string[][] = [];
    for (let round = 0; round < rounds; round += 1) {
      const fact = workloadsFact([], round === 0);
      const [before, startedAt] = [(await api.auditedRequests()).length, performance.now()];
      const answer = await runCommand('sh', ['-c', fact.sh.text.replaceAll(kubectl.text, 'kubectl')], {
        env,
      });
      const reading = fact.parse(answer);
      if ('unavailable' in reading) throw new Error(reading.unavailable);
      const time = seconds([performance.now() - startedAt]);
      rows.push([
        `${round + 1}`,
        `${(await api.auditedRequests()).length - before}`,
        time,
        megabytes(answer.stdout.length),
      ]);
    }
    return `\n### A poll of ${pods} pods\n\n${table(['poll', 'requests', 'time', 'sent to the control node'], rows)}`;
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
