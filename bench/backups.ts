/** What a backup of 2 GB and its restore take on a real k3s, beside `tar` through `ssh` and the age library alone. */
import { rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { quote } from '../src/core/shell.ts';
import { sshOptions } from '../test/fleet/ssh-access.ts';
import { on } from '../test/up/lab.ts';
import { busybox, storage } from '../test/up/shop.ts';
import { digits, median, seconds, table } from './figures.ts';
import { measure, timeOf } from './measure.ts';
import { runningCluster } from './running-cluster.ts';
import { contents, statefulSet } from './volume-moves.ts';
import type { Workbench } from './workbench.ts';

type Round = Record<
  'age' | 'out' | 'in' | 'save' | 'verify' | 'restore' | 'inPlace' | 'saveRss' | 'verifyRss' | 'restoreRss',
  number
>;

/** Returns Markdown. */
export async function backups(workbench: Workbench, rounds: number): Promise<string> {
  await using nodes = await runningCluster(workbench, 2, {
    server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
  });
  const kubectl = (args: string): Promise<string> => on({ nodes }, 'server-1', `k3s kubectl ${args}`);
  const onAgent = (script: string): Promise<string> => on({ nodes }, 'agent-1', script);
  const ssh = (script: string): string =>
    ['ssh', ...sshOptions(nodes), `root@${nodes.node('agent-1').address}`, script].map(quote).join(' ');
  await kubectl('label node agent-1 disk=ssd');
  await kubectl(`apply -f - <<'END'${statefulSet(busybox)}END`);
  await kubectl('rollout status statefulset/app');
  const identity = await generateIdentity();
  const recipient = await identityToRecipient(identity);
  const [key = '', to = '', plain = ''] = ['key.txt', 'backups', 'plain.tar'].map((name) =>
    join(nodes.directory, name),
  );
  await writeFile(key, identity);
  const fleet = async (...args: string[]) => {
    const inventory = args[0] === 'verify' ? [] : ['-i', nodes.inventoryPath];
    const argv = ['node', workbench.packed.entry, 'backup', ...args, ...inventory] as const;
    const reading = await measure({ argv, cwd: nodes.directory }, { sampleMemory: true });
    if (reading.code !== 0) throw new Error(reading.stderr);
    return reading;
  };
  const oneRound = async (): Promise<Round> => {
    const scratch = `${storage}/../scratch`;
    const out = await timeOf({
      argv: ['sh', '-c', `${ssh(`cd ${storage}/pvc-*_* && tar -c .`)} > ${plain}`],
    });
    const into = await timeOf({
      argv: ['sh', '-c', `${ssh(`tar -x -C "$(mktemp -d ${scratch}.XXXX)"`)} < ${plain}`],
    });
    const age = await encryptionMs((await stat(plain)).size, recipient);
    await rm(plain);
    // ext4 avoids inodes that were just deleted, which would slow down the next copy.
    const tidy = `find ${scratch}.* ${storage}/*.before-* -size +1M -delete; sync; true`;
    await onAgent(tidy);
    await rm(to, { recursive: true, force: true });
    const saved = await fleet('save', '--to', to, '--recipient', recipient, '--init');
    const verified = await fleet('verify', to, '--identity', key);
    const begun = Date.now();
    const restored = await fleet(
      'restore',
      to,
      '--identity',
      key,
      '--claim',
      'default/data-app-0',
      '--yes',
      '--confirm',
      'bench',
    );
    // The rename of the copy is the last change of its parent.
    const inPlace = Number(await onAgent(`stat -c %.3Y ${storage}`)) * 1000 - begun;
    await onAgent(tidy);
    const [saveRss = 0, verifyRss = 0, restoreRss = 0] = [saved.peakRss, verified.peakRss, restored.peakRss];
    const times = { save: saved.wallMs, verify: verified.wallMs, restore: restored.wallMs, inPlace };
    return { age, out, in: into, ...times, saveRss, verifyRss, restoreRss };
  };
  const rows: string[][] = [];
  for (const [name, fill] of Object.entries(contents)) {
    await onAgent(`cd ${storage}/pvc-*_* && rm -rf files && mkdir files && cd files && ${fill} && sync`);
    const all: Round[] = [];
    for (let round = 0; round < rounds; round += 1) all.push(await oneRound());
    const of = (figure: keyof Round): number[] => all.map((round) => round[figure]);
    const beside = (figure: keyof Round, peer: keyof Round): string =>
      `${seconds(of(figure))}; ${digits(median(of(figure)) / Math.max(median(of(peer)), median(of('age'))))}`;
    const memory = (['saveRss', 'verifyRss', 'restoreRss'] as const).map((figure) =>
      digits(Math.max(...of(figure)) / 1e6),
    );
    rows.push([
      name,
      ...(['age', 'out', 'in'] as const).map((figure) => seconds(of(figure))),
      beside('save', 'out'),
      `${seconds(of('verify'))}; ${digits(median(of('verify')) / median(of('inPlace')))} of the restore`,
      beside('inPlace', 'in'),
      beside('restore', 'in'),
      `${memory.join(', ')} MB`,
    ]);
  }
  const head = [
    '',
    'age alone',
    'ssh tar -c',
    'ssh tar -x',
    'save',
    'verify',
    'restore, in place',
    'its pod runs',
    'peak memory',
  ];
  return `\n### A backup and its restore\n\n${table(head, rows)}`;
}

/** From memory to nowhere, in a process of its own: the large heap of this one slows it down. */
function encryptionMs(bytes: number, recipient: string): Promise<number> {
  const program = `import { Encrypter } from '${import.meta.resolve('age-encryption')}';
const encrypter = new Encrypter();
encrypter.addRecipient('${recipient}');
const chunks = new Array(${Math.ceil(bytes / 65_536)}).fill(new Uint8Array(65_536));
await (await encrypter.encrypt(ReadableStream.from(chunks))).pipeTo(new WritableStream());`;
  return timeOf({ argv: ['node', '--input-type=module', '--eval', program] });
}
