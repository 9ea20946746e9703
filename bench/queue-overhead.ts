/** The same commands with and without a worker, on the same clusters of one node. */
import { mkdir, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import { startNodes } from '../test/fleet/nodes.ts';
import { writeInventories } from './clusters-status.ts';
import { digits, median, seconds, table } from './figures.ts';
import { measure, quietly, type Reading } from './measure.ts';
import { pushAll, QueueWorkers } from './queue-workers.ts';
import { turned } from './steps-on-one-host.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const runs = [
  { name: '`up`, which restarts k3s', args: ['up', '--yes'], changes: true },
  { name: '`plan`, with nothing to change', args: ['plan'], changes: false },
] as const;

/** Returns Markdown. One worker runs ten jobs at a time, as the command alone does. */
export async function queueOverhead(
  { packed }: Workbench,
  { count, rounds }: { readonly count: number; readonly rounds: number },
): Promise<string> {
  const airgap = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  await using nodes = await startNodes({ servers: count, vars: { airgap_dir: airgap } });
  const clone = path.join(nodes.directory, 'clone');
  await mkdir(clone);
  await rename(await writeInventories(nodes), path.join(clone, 'clusters'));
  await pushAll(clone);
  await using workers = await QueueWorkers.start(clone, 1, [packed.entry, 'worker', '-i', 'clusters']);
  const ofNodes = await cpuOfNodes(nodes);
  const cpu = { cpuMs: (): number => ofNodes.cpuMs() + workers.cpuMs() };
  let changes = 0;

  const take = async (run: (typeof runs)[number], isQueued: boolean): Promise<Reading> => {
    if (run.changes) {
      const setting = `server_config_yaml: 'kube-apiserver-arg: [event-ttl=${++changes}h]'\n`;
      await writeFile(path.join(clone, 'clusters', 'group_vars', 'server.yml'), setting);
      await pushAll(clone);
    }
    // Workers write no kubeconfig either.
    const flags = isQueued ? [] : ['--skip-tags', 'kubeconfig'];
    const argv = ['node', packed.entry, ...run.args, '--all', '-i', 'clusters', ...flags] as const;
    const reading = await measure({ argv, cwd: clone, env: isQueued ? workers.env : {} }, { nodes: cpu });
    if (reading.code !== 0) throw new Error(`${argv.join(' ')} failed:\n${reading.stdout}${reading.stderr}`);
    return reading;
  };

  await take(runs[0], false);
  const rows: string[][] = [];
  for (const run of runs) {
    const [local, queued]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round += 1)
      for (const isQueued of turned([false, true], round)) {
        process.stderr.write(
          `bench: ${run.args[0]} of ${count} clusters, ${isQueued ? 'by a worker' : 'alone'}\n`,
        );
        (isQueued ? queued : local).push((await quietly(() => take(run, isQueued), cpu)).wallMs);
      }
    rows.push([run.name, seconds(local), seconds(queued), digits(median(queued) / median(local))]);
  }
  return `\n### ${count} clusters of one node\n\n${table(['', 'alone', 'by a worker', 'ratio'], rows)}`;
}
