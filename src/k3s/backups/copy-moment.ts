import { PassThrough } from 'node:stream';
import { TarError } from '../../core/archives/tar.ts';
import { deferred } from '../../core/deferred.ts';
import type { ShellScript } from '../../core/shell.ts';
import { writeChunk } from '../../core/write-chunk.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { slowestBytesPerMs } from '../../engine/transfer/upload.ts';
import type { Answer } from '../../ssh/connection.ts';
import { fetchDeadlineMs, readSource } from '../snapshots/download-source.ts';
import {
  arrivedLine,
  beginScript,
  firstPassScript,
  type Moment,
  noteArrivedScript,
  type Pause,
  type Settled,
  secondPassScripts,
  settledIn,
  settleScript,
} from '../volumes/moment.ts';
import { holdWorkFolder } from '../volumes/work-folders.ts';
import type { Member } from './archive-reader.ts';
import type { BackupFile, SavedVolume } from './format.ts';
import { VolumeCheck } from './volume-check.ts';

/** Runs the scripts of `moment.ts` on a node, and checks each part on its way to the backup. */

export type PartName = 'archive' | 'keep' | 'changes';

export interface MomentRequest extends Omit<Moment, 'work'> {
  readonly session: Pick<HostSession, 'runBeside'>;
  /** `index` is that of the volume in `paths`. */
  readonly store: (index: number, part: PartName, chunks: AsyncIterable<Buffer>) => Promise<BackupFile>;
  /** Gets the entries of the first pass. */
  readonly onMember: (index: number, member: Member) => void;
  /** Called after the first pass. */
  readonly pause: () => Promise<Pause>;
  /** For a script that has failed. */
  readonly errorOf: (answer: Answer) => Error;
}

type Parts = Pick<SavedVolume, 'entries' | 'files' | 'archive' | 'secondPass'>;

export type CopiedMoment =
  | { readonly volumes: readonly Parts[]; readonly pausedMs: number | undefined }
  | Extract<Settled, { failure: string }>;

/** Each script of the copy has its own deadline. */
const holdsForMs = 14 * 86_400_000;

/** @throws TarError if a volume would not unpack; the error of `errorOf`, of `store` or of the connection */
export async function copyMoment(request: MomentRequest): Promise<CopiedMoment> {
  const { session, dataFolder, isGnu, paths, errorOf } = request;
  const held = new PassThrough();
  const created = deferred<string>();
  const holding = session
    .runBeside(holdWorkFolder(dataFolder, paths[0] ?? ''), {
      deadlineMs: holdsForMs,
      stdin: held,
      onStdout: (line) => created.resolve(line.toString().replace(/\n$/, '')),
    })
    .then((answer) => created.reject(errorOf(answer)), created.reject);
  try {
    return await copyPasses(request, { dataFolder, isGnu, paths, work: await created.promise });
  } finally {
    held.end();
    await holding;
  }
}

async function copyPasses(request: MomentRequest, moment: Moment): Promise<CopiedMoment> {
  const run = async (script: ShellScript): Promise<string> => {
    const answer = await request.session.runBeside(script, { deadlineMs: fetchDeadlineMs });
    if (answer.code !== 0) throw request.errorOf(answer);
    return answer.stdout;
  };
  const sizes = (await run(beginScript(moment))).split('\n').map(Number);
  const begun: { readonly source: Source; readonly archive: BackupFile }[] = [];
  for (const index of moment.paths.keys()) {
    const deadlineMs = fetchDeadlineMs + (sizes[index] ?? 0) / slowestBytesPerMs;
    const source = { request, index, deadlineMs, check: new VolumeCheck() };
    begun.push({ source, archive: await fetchFirstPass(source, moment) });
  }
  const settled = settledIn(await run(settleScript(moment, await request.pause())));
  if ('failure' in settled) return settled;
  const volumes: Parts[] = [];
  for (const { source, archive } of begun) {
    const { index, check } = source;
    const scripts = secondPassScripts(moment, index);
    const fetch = (part: 'keep' | 'changes'): Promise<BackupFile> =>
      fetchPart(source, part, scripts[part], (chunks) => check[part](chunks));
    const secondPass =
      settled.pausedMs === undefined
        ? undefined
        : { keep: await fetch('keep'), changes: await fetch('changes') };
    const { entries = 0, files = 0 } = settled.volumes[index] ?? {};
    check.finish({ entries, files });
    volumes.push({ entries, files, archive, secondPass });
  }
  return { volumes, pausedMs: settled.pausedMs };
}

/** One volume of the moment. */
interface Source {
  readonly request: MomentRequest;
  readonly index: number;
  readonly deadlineMs: number;
  readonly check: VolumeCheck;
}

/** Meanwhile tells the node which entries have arrived whole. */
async function fetchFirstPass(source: Source, moment: Moment): Promise<BackupFile> {
  const { request, index, deadlineMs, check } = source;
  const arrived = new PassThrough();
  const noting = request.session
    .runBeside(noteArrivedScript(moment, index), { deadlineMs, stdin: arrived })
    .finally(() => arrived.destroy());
  // Awaited below, unless the archive fails first.
  noting.catch(() => {});
  let lines = '';
  const onMember = (member: Member): void => {
    request.onMember(index, member);
    lines += arrivedLine({ ...member, sizeBytes: member.kind === 'file' ? member.sizeBytes : undefined });
  };
  async function* checked(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of check.archive(chunks, onMember)) {
      if (lines !== '') await writeChunk(arrived, Buffer.from(lines, 'latin1'));
      lines = '';
      yield chunk;
    }
  }
  const file = await fetchPart(source, 'archive', firstPassScript(moment, index), checked).finally(() =>
    arrived.end(),
  );
  const answer = await noting;
  if (answer.code !== 0) throw request.errorOf(answer);
  return file;
}

async function fetchPart(
  { request, index, deadlineMs }: Source,
  part: PartName,
  read: ShellScript,
  checked: (chunks: AsyncIterable<Buffer>) => AsyncIterable<Buffer>,
): Promise<BackupFile> {
  let storing: Promise<BackupFile | TarError> | undefined;
  const [answer, file] = await readSource(request.session, { read, deadlineMs }, (chunks) => {
    // If the script has failed too, it knows the cause.
    storing = request.store(index, part, checked(chunks)).catch((error: unknown) => {
      if (error instanceof TarError) return error;
      throw error;
    });
    return storing;
    // After a lost connection, the file must be there before it is removed.
  }).finally(() => storing);
  if (answer.code !== 0) throw request.errorOf(answer);
  if (file instanceof TarError) throw file;
  return file;
}
