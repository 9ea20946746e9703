import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Upload, UploadPace } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { resumed } from '../hosts/resume.ts';
import type { Fence, SendFenced } from '../locks/fence.ts';
import {
  uploadDamaged,
  uploadIncomplete,
  uploadNoSpace,
  uploadRefused,
  uploadUnwritable,
} from './error-codes.ts';
import { fetchScript, noToolExit } from './file-server-script.ts';
import { type LocalFile, readSize } from './local-file.ts';
import { type Fetched, isSpread, type Offer, spreadFile } from './spread.ts';
import { awaitBandwidth, withUploadSlot } from './upload-pace.ts';
import { exits, receiveScript } from './upload-script.ts';

/** A paced upload uses smaller chunks, so that a slow link stays usable for other traffic. */
const pacedReadSize = 64 * 1024;

const progressEveryMs = 100;

/** The slowest link for which deadlines are long enough: they grow with the size of the file. */
export const slowestBytesPerMs = 50;

function slowest(pace: UploadPace | undefined): number {
  if (pace?.bytesPerSecond === undefined) return slowestBytesPerMs;
  return Math.min(slowestBytesPerMs, pace.bytesPerSecond / 1000 / pace.atOnce / 2);
}

/**
 * The number of buffers that are reused in rotation. The streams hold at most three, because ssh2 stops at 2 MiB, and one is being
 * filled. New memory for each read would take a seventh more CPU time.
 */
const bufferCount = 6;

/** The bytes of a file, from the byte that the host asks for. */
async function* chunksOf(
  file: LocalFile,
  resumeOffset: Promise<number | undefined>,
  pace: UploadPace | undefined,
  onProgress: (arrivedBytes: number) => void,
): AsyncGenerator<Buffer> {
  const from = await resumeOffset;
  if (from === undefined || from >= file.size) return;
  const chunks =
    file.read === undefined
      ? fileChunks(file, from, pace?.bytesPerSecond !== undefined)
      : skipBytes(file.read(), from);
  let sent = from;
  for await (const chunk of chunks) {
    await awaitBandwidth(chunk.length, pace);
    yield chunk;
    sent += chunk.length;
    onProgress(sent);
  }
}

async function* skipBytes(chunks: AsyncIterable<Buffer>, count: number): AsyncGenerator<Buffer> {
  let left = count;
  for await (const chunk of chunks) {
    if (left < chunk.length) yield chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}

async function* fileChunks(file: LocalFile, from: number, isPaced: boolean): AsyncGenerator<Buffer> {
  const pieces: Buffer[] = [];
  const handle = await open(file.path);
  try {
    for (let sent = from, turn = 0; sent < file.size; turn = (turn + 1) % bufferCount) {
      // Streams hold more than six small chunks, so these are not reused.
      const piece = isPaced
        ? Buffer.allocUnsafe(pacedReadSize)
        : (pieces[turn] ?? Buffer.allocUnsafeSlow(Math.min(readSize, file.size)));
      if (!isPaced) pieces[turn] = piece;
      const { bytesRead } = await handle.read(piece, 0, Math.min(piece.length, file.size - sent), sent);
      if (bytesRead === 0) return;
      yield piece.subarray(0, bytesRead);
      sent += bytesRead;
    }
  } finally {
    await handle.close();
  }
}

/** One upload to one host. */
interface Sending {
  readonly session: HostSession;
  readonly upload: Upload;
  readonly file: LocalFile;
  /** Excludes the transfer time, which is added by file size. */
  readonly deadlineMs: number;
  readonly onProgress: (arrivedBytes: number) => void;
  readonly fenced: SendFenced;
}

/**
 * Uploads a file to a host. It resumes after a lost connection, and from a partial file that an earlier run left.
 * @throws FleetError UPLOAD_DAMAGED on a checksum mismatch, UPLOAD_NO_SPACE before anything is sent, UPLOAD_REFUSED by `validate`,
 * UPLOAD_FAILED with the host's output
 */
export async function uploadFile(
  session: HostSession,
  upload: Upload,
  file: LocalFile,
  deadlineMs: number,
  onProgress: (arrivedBytes: number) => void,
  fenced: SendFenced,
): Promise<void> {
  const sending: Sending = {
    fenced,
    session,
    upload,
    file,
    deadlineMs,
    onProgress: throttledProgress(file.size, onProgress),
  };
  const direct = (onMoved: (isAll: boolean) => void): Promise<void> =>
    withUploadSlot(upload.pace, () =>
      sendWithResume({
        ...sending,
        onProgress: (arrived) => {
          onMoved(arrived === file.size);
          sending.onProgress(arrived);
        },
      }),
    );
  if (!isSpread(upload, file)) return direct(() => {});
  await spreadFile(session, upload, file, { direct, fetch: (offer) => fetchFromHost(sending, offer) });
}

/** Reports progress at most every 100 ms, and at the end, because each report is kept in the journal. */
export function throttledProgress(
  size: number,
  onProgress: (arrivedBytes: number) => void,
): (arrivedBytes: number) => void {
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (arrived) => {
    const now = performance.now();
    if (arrived < size && now - reportedAt < progressEveryMs) return;
    reportedAt = now;
    onProgress(arrived);
  };
}

/** The lock is checked again at the end of the transfer. A stalled transfer is ended, because it would go on writing to the file. */
function fencedReceive({ session, upload, file }: Sending, fence: Fence, fill: ShellScript): ShellScript {
  return fence.around(receiveScript(upload, file, fill, fence.check), {
    restartsAs: `${session.host} ${upload.path}`,
  });
}

/** Lets the host fetch the whole file from another one. If that is interrupted, the rest is sent directly. */
async function fetchFromHost(sending: Sending, { address, port, secret }: Offer): Promise<Fetched> {
  const { session, file, deadlineMs, onProgress, fenced } = sending;
  const fetch = lines(sh`: > "$part"`, fetchScript(address, port, secret));
  try {
    const answer = await fenced((fence) =>
      session.runBeside(fencedReceive(sending, fence, fetch), {
        deadlineMs: deadlineMs + file.size / slowestBytesPerMs,
        onStdout: (chunk) => {
          const at = /at (\d+)\n/.exec(chunk.toString('latin1'))?.[1];
          if (at !== undefined) onProgress(Number(at));
        },
      }),
    );
    if (answer.code === 0) onProgress(file.size);
    return answer.code === 0 ? 'fetched' : answer.code === noToolExit ? 'unable' : 'failed';
  } catch (thrown) {
    // Sending it directly opens the connection again, or reports why it cannot.
    if (thrown instanceof FleetError) return 'failed';
    throw thrown;
  }
}

async function sendWithResume(sending: Sending): Promise<void> {
  let begun = 0;
  let isSecond = false;
  const attempt = async (): Promise<void> => {
    const answer = await sending.fenced((fence) =>
      send(sending, fence, (have) => {
        begun = have;
      }),
    );
    if (answer.code === 0) return;
    if (answer.code !== exits.damaged || begun === 0 || isSecond)
      throw new FleetError({ ...uploadProblem(sending, answer), host: sending.session.host });
    // The partial file may be corrupt, if the script of a lost connection was still writing to it: retry once from the start.
    isSecond = true;
    await attempt();
  };
  await resumed(sending.session, attempt, () => begun);
}

async function send(sending: Sending, fence: Fence, onBegin: (have: number) => void): Promise<Answer> {
  const { session, upload, file, deadlineMs, onProgress } = sending;
  const { promise: resumeOffset, resolve: begin } = deferred<number | undefined>();
  let stdout = '';
  const onStdout = (chunk: Buffer): void => {
    stdout += chunk.toString('utf8');
    const have = /^have (\d+)\n/.exec(stdout)?.[1];
    if (have === undefined) return;
    onBegin(Number(have));
    begin(Number(have));
  };
  try {
    const answer = await session.runBeside(
      fencedReceive(sending, fence, sh`cat >> "$part" || { rm -f -- "$part"; exit 1; }`),
      {
        stdin: Readable.from(chunksOf(file, resumeOffset, upload.pace, onProgress), { objectMode: false }),
        deadlineMs: deadlineMs + file.size / slowest(upload.pace),
        onStdout,
      },
    );
    return { ...answer, stdout: stdout.replace(/^have \d+\n/, '') };
  } finally {
    begin(undefined);
  }
}

function uploadProblem({ upload: { path }, file }: Sending, answer: Answer): DeclaredProblem {
  const output = answer.stdout.trim() || answer.stderr.trim() || `exit status ${answer.code}`;
  switch (answer.code) {
    case exits.damaged:
      return uploadDamaged({ path, output, expected: file.sha256 });
    case exits.full:
      return uploadNoSpace({ path, output });
    case exits.invalid:
      return uploadRefused({ source: file.path, path, output });
    case exits.incomplete:
      return uploadIncomplete({ source: file.path, sizeBytes: file.size });
    default:
      return uploadUnwritable({ path, output });
  }
}
