/** The scripts of a backup and of a restore on this machine, with the tar of a node. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import type { ShellScript } from '../../../src/core/shell.ts';
import type { HostSession } from '../../../src/engine/hosts/host-session.ts';
import { keepScript } from '../../../src/k3s/volumes/moment.ts';
import { extractScript, unpackScript } from '../../../src/k3s/volumes/stream.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { condaEnvironment } from '../../fleet/conda-forge.ts';
import { findProgram, hasProgram } from '../../fleet/programs.ts';

const gnuTars = {
  'GNU tar 1.34': condaEnvironment('tar-1.34', ['tar=1.34']),
  'GNU tar 1.35': condaEnvironment('tar-1.35', ['tar=1.35']),
};

export type Tar = keyof typeof gnuTars | 'BusyBox';
export const gnuVersions = Object.keys(gnuTars) as Tar[];

export function lacksTars(): boolean {
  return Object.values(gnuTars).some((one) => one.needs() !== undefined) || !hasProgram('busybox');
}

/** Debian's BusyBox lacks `-T`, which that of k3s has. */
const busybox = `list=; for word; do
  shift; if [ "$word" = -T ]; then list=next; elif [ "$list" = next ]; then list=$word; else set -- "$@" "$word"; fi
done
[ -z "$list" ] || while IFS= read -r name; do set -- "$@" "$name"; done < "$list"
exec busybox tar "$@"`;

export interface LocalNode {
  readonly dataFolder: string;
  readonly isGnu: boolean;
  readonly session: Pick<HostSession, 'runBeside'>;
  readonly env: NodeJS.ProcessEnv;
  /** Puts a program first in its PATH. `$real` is the one that it hides. */
  shim(name: string, script: string): void;
}

export async function localNode(tar: Tar): Promise<LocalNode> {
  const dataFolder = emptyFolder();
  const bin = join(dataFolder, 'data/current/bin');
  mkdirSync(bin, { recursive: true });
  const write = (path: string, script: string) =>
    writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  // In its messages, tar has the name by which it was started.
  const gnu = tar === 'BusyBox' ? undefined : `PATH=${await gnuTars[tar].provide()} exec tar "$@"`;
  for (const path of [join(bin, 'tar'), join(dataFolder, 'tar')]) write(path, gnu ?? busybox);
  if (gnu === undefined) write(join(bin, 'awk'), 'exec busybox awk "$@"');
  const env = { PATH: `${bin}:${process.env.PATH}` };
  const runBeside: HostSession['runBeside'] = async (script, { stdin = '', onStdout }) => {
    const child = spawn('sh', ['-c', script.text], { env });
    (stdin instanceof Readable ? stdin : Readable.from([stdin])).pipe(child.stdin.on('error', () => {}));
    const output = async () => {
      if (onStdout === undefined) return text(child.stdout);
      for await (const chunk of child.stdout) await onStdout(chunk);
      return '';
    };
    const [stdout, stderr, [code]] = await Promise.all([output(), text(child.stderr), once(child, 'close')]);
    return { stdout, stderr, code: code ?? 137 };
  };
  const shim = (name: string, script: string) =>
    write(join(bin, name), `real=${name === 'tar' ? join(dataFolder, 'tar') : findProgram(name)}\n${script}`);
  return { dataFolder, isGnu: gnu !== undefined, session: { runBeside }, env, shim };
}

export interface Parts {
  archive?: AsyncIterable<Buffer> | Buffer;
  keep?: AsyncIterable<Buffer> | Buffer;
  changes?: AsyncIterable<Buffer> | Buffer;
}

/** As a restore does. @returns the directory */
export async function unpack({ dataFolder, isGnu, session }: LocalNode, parts: Parts): Promise<string> {
  const end = { host: 'here', dataFolder, path: join(emptyFolder(), 'volume') };
  const steps: [ShellScript, Parts['archive']][] = [
    [unpackScript(end, isGnu), parts.archive],
    [keepScript(end), parts.keep],
    [extractScript(end, isGnu), parts.changes],
  ];
  for (const [script, part] of steps) {
    if (part === undefined) continue;
    const stdin = Buffer.isBuffer(part) ? part : await buffer(part);
    const { code, stderr } = await session.runBeside(script, { deadlineMs: 60_000, stdin });
    if (code !== 0) throw new Error(stderr);
  }
  return end.path;
}

/** By the recipe of the manual, but for the encryption. @returns the directory */
export function unpackByHand(
  node: LocalNode,
  { archive, keep, changes }: Record<keyof Parts, Buffer | undefined>,
): string {
  const cwd = emptyFolder();
  const files = { '.tar': archive, _keep: keep, '_changes.tar': changes };
  for (const [suffix, bytes] of Object.entries(files))
    if (bytes) writeFileSync(join(cwd, `v${suffix}.age`), bytes);
  node.shim('age', 'exec cat "$4"');
  const [, recipe = ''] = /```bash\n(.*?)```/s.exec(readFileSync('docs/backups.md', 'utf8')) ?? [];
  const env = { ...node.env, key: 'none', volume: join(cwd, 'v') };
  execFileSync('bash', ['--norc', '-c', recipe], { cwd, env, stdio: 'pipe' });
  return join(cwd, 'data');
}

/** One line for each entry. BusyBox keeps only the seconds of a file's time, and no other time. */
export function describeVolume(cwd: string, isGnu: boolean): string[] {
  const script = `find . -type f -printf '%p %m %n %s ${isGnu ? '%T@' : '%Ts'}\\0' -o -printf '%p %y %m %l ${isGnu ? '%T@' : ''}\\0'
find . -type f -exec md5sum -z {} +`;
  return execFileSync('sh', ['-c', script], { cwd, encoding: 'latin1' }).split('\0').sort();
}
