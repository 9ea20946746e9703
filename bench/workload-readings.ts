/** Reads the workloads like the gate, in a process of its own so that its memory can be measured. Arguments: a kubeconfig, a count. */
import { workloadsFact } from '../src/k3s/workloads/facts/workloads.ts';
import { readFrom } from '../test/kubernetes/api-with.ts';
import { localReader } from '../test/kubernetes/local-reader.ts';

const [kubeconfig = '', count] = process.argv.slice(2);
const reader = localReader(kubeconfig);
const timesMs: number[] = [];
while (timesMs.length < Number(count)) {
  const startedAt = performance.now();
  const reading = await readFrom(reader.for(), workloadsFact([], true));
  if ('unavailable' in reading) throw new Error(reading.unavailable);
  timesMs.push(performance.now() - startedAt);
}
await reader.close();
process.stdout.write(JSON.stringify({ timesMs, peakBytes: process.resourceUsage().maxRSS * 1024 }));
