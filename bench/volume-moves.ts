/** What the move of a local volume takes on a real k3s, beside `ssh OLD tar -c | ssh NEW tar -x`. */
import { quote } from '../src/core/shell.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { sshOptions } from '../test/fleet/ssh-access.ts';
import { on } from '../test/up/lab.ts';
import { busybox, storage } from '../test/up/shop.ts';
import { digits, median, seconds, table } from './figures.ts';
import { measure, timeOf } from './measure.ts';
import { runningCluster } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

export const contents = {
  '2 GB in 8 files': 'head -c 2000000000 /dev/urandom | split -b 250000000',
  '100,000 files of 2 kB':
    'for d in $(seq 100); do mkdir $d; head -c 2000000 /dev/urandom | (cd $d; split -a 3 -b 2000); done',
};

/** The application notes when it ends and starts. */
export const statefulSet = (image: string): string => `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: app}
spec:
  serviceName: app
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      nodeSelector: {disk: ssd}
      containers:
      - name: app
        image: ${image}
        volumeMounts: [{name: data, mountPath: /data}]
        command: [sh, -c, 'trap "touch /data/ended; exit" TERM; touch /data/started; sleep 1d & wait']
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 3Gi}}}
`;

/** Each agent has a pod without a controller, which stops the drain after the move. */
const manifest = (image: string): string => `${statefulSet(image)}${['agent-1', 'agent-2']
  .map(
    (node) =>
      `---\n{apiVersion: v1, kind: Pod, metadata: {name: ${node}}, spec: {nodeName: ${node}, containers: [{name: main, image: "${image}", command: [sleep, 1d]}]}}`,
  )
  .join('\n')}
`;

type Round = Record<'plain' | 'flushed' | 'stream' | 'inPlace' | 'away' | 'peakRss', number>;

/** Returns Markdown. */
export async function volumeMoves(workbench: Workbench, rounds: number): Promise<string> {
  await using nodes = await runningCluster(workbench, 3, {
    server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
  });
  const kubectl = (args: string): Promise<string> => on({ nodes }, 'server-1', `k3s kubectl ${args}`);
  await kubectl('label node agent-1 agent-2 disk=ssd');
  await kubectl(`apply -f - <<'END'${manifest(busybox)}END`);
  await kubectl('rollout status statefulset/app');
  const holder = (): Promise<string> => kubectl('get pod app-0 -o jsonpath={.spec.nodeName}');
  const rows: string[][] = [];
  for (const [name, fill] of Object.entries(contents)) {
    await on(
      { nodes },
      await holder(),
      `cd ${storage}/pvc-* && rm -rf files && mkdir files && cd files && ${fill} && sync`,
    );
    const all: Round[] = [];
    for (let round = 0; round < rounds; round += 1)
      all.push(await oneRound(workbench, nodes, await holder()));
    const of = (figure: keyof Round): number[] => all.map((round) => round[figure]);
    const ratio = (figure: keyof Round, base: keyof Round): string =>
      digits(median(of(figure)) / median(of(base)));
    rows.push([
      name,
      seconds(of('plain')),
      seconds(of('flushed')),
      `${seconds(of('stream'))}; ${ratio('stream', 'plain')}`,
      `${seconds(of('inPlace'))}; ${ratio('inPlace', 'plain')}; ${ratio('inPlace', 'flushed')}`,
      seconds(all.map(({ away, inPlace }) => away - inPlace)),
      `${digits(Math.max(...of('peakRss')) / 1e6)} MB`,
    ]);
  }
  const head = [
    '',
    'tar through ssh',
    'with `sync`',
    'the stream of fleet',
    'verified and in place',
    'further time away',
    'peak memory',
  ];
  return `\n### The move of a volume\n\n${table(head, rows)}`;
}

async function oneRound({ packed }: Workbench, nodes: FakeFleet, from: string): Promise<Round> {
  const to = from === 'agent-1' ? 'agent-2' : 'agent-1';
  const ssh = (node: string, script: string): string =>
    ['ssh', ...sshOptions(nodes), `root@${nodes.node(node).address}`, script].map(quote).join(' ');
  const scratch = `${storage}/../scratch`;
  await on({ nodes }, to, `mkdir -p ${scratch}; sync`);
  const plain = await timeOf({
    argv: [
      'sh',
      '-c',
      `${ssh(from, `cd ${storage}/pvc-* && tar -c .`)} | ${ssh(to, `tar -x -C ${scratch}`)}`,
    ],
  });
  const flushed = plain + (await timeOf({ argv: ['sh', '-c', ssh(to, `sync -f ${scratch}`)] }));
  const { stdout, peakRss = 0 } = await measure(
    {
      argv: ['node', packed.entry, 'remove', from, '--yes', '--output', 'json', '-i', nodes.inventoryPath],
      cwd: nodes.directory,
    },
    { sampleMemory: true },
  );
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { kind: string; at: string });
  const progress = events.filter(({ kind }) => kind === 'task-progress').map(({ at }) => Date.parse(at));
  const [begun = Number.NaN] = progress;
  // The rename of the copy is the last change of its parent.
  const times = await on(
    { nodes },
    to,
    `stat -c %.3Y ${storage} ${storage}/pvc-*/ended ${storage}/pvc-*/started`,
  );
  const [renamed = 0, ended = 0, started = 0] = times.split('\n').map((time) => Number(time) * 1000);
  // ext4 avoids inodes that were just deleted, which would slow down the next copy.
  await on(
    { nodes },
    to,
    `mv ${scratch} "$(mktemp -d ${scratch}.XXXX)"; find ${scratch}.* -size +1M -delete`,
  );
  return {
    plain,
    flushed,
    stream: (progress.at(-1) ?? 0) - begun,
    inPlace: renamed - begun,
    away: started - ended,
    peakRss,
  };
}
