import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { count } from '../../core/wording.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Upload } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { resumed } from '../hosts/resume.ts';
import type { Fence, SendFenced } from '../locks/fence.ts';
import { canDownloadScript } from './download-script.ts';
import {
  uploadDamaged,
  uploadIncomplete,
  uploadNoSpace,
  uploadRefused,
  uploadUnwritable,
} from './error-codes.ts';
import { type LocalFile, readSize } from './local-file.ts';
import type { UploadFlow } from './upload-flow.ts';
import { awaitBandwidth, withUploadSlot } from './upload-pace.ts';
import { exits, ReceiverOutput, receiveScript } from './upload-script.ts';

/** A paced upload uses smaller chunks, so that a slow link stays usable for other traffic. */
const pacedReadSize = 64 * 1024;

const progressEveryMs = 100;

/** The slowest link for which deadlines are long enough: they grow with the size of the file. */
export const slowestBytesPerMs = 50;

export function transferDeadlineMs({ upload: { pace }, file, deadlineMs }: Sending): number {
  const paced =
    pace?.bytesPerSecond === undefined ? slowestBytesPerMs : pace.bytesPerSecond / 1000 / pace.atOnce / 2;
  // Whole minutes, because waits show it.
  return deadlineMs + Math.ceil(file.size / Math.min(slowestBytesPerMs, paced) / 60_000) * 60_000;
}

/**
 * The number of buffers that are reused in rotation. The streams hold at most three, because ssh2 stops at 2 MiB, and one is being
 * filled. New memory for each read would take a seventh more CPU time.
 */
const bufferCount = 6;

/** The bytes of a file, from the byte that the host asks for. */
async function* chunksOf(
  { file, upload: { pace }, onProgress }: Sending,
  resumeOffset: Promise<number | undefined>,
  flow: UploadFlow | undefined,
): AsyncGenerator<Buffer> {
  const from = await resumeOffset;
  if (from === undefined || from >= file.size) return;
  const chunks =
    file.read === undefined
      ? fileChunks(file, from, pace?.bytesPerSecond !== undefined)
      : skipBytes(file.read(), from);
  let sent = from;
  for await (const chunk of flow?.admit(chunks, from) ?? chunks) {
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

/** Receives what a transfer does. */
export interface TransferReport {
  progress(text: string, doneBytes: number, totalBytes: number): void;
  waiting(what: string, reason: string, deadlineMs: number): void;
  message(text: string): void;
}

/** One upload to one host. */
export interface Sending {
  readonly session: HostSession;
  readonly upload: Upload;
  readonly file: LocalFile;
  /** Excludes the transfer time, which is added by file size. */
  readonly deadlineMs: number;
  /** @param text default: that the file is being sent */
  readonly onProgress: (arrivedBytes: number, text?: string) => void;
  readonly report: TransferReport;
  readonly fenced: SendFenced;
}

/** Reports progress at most every 100 ms, and at the end, because each report is kept in the journal. */
export function throttledProgress(size: number, onProgress: Sending['onProgress']): Sending['onProgress'] {
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (arrived, text) => {
    const now = performance.now();
    if (arrived < size && now - reportedAt < progressEveryMs) return;
    reportedAt = now;
    onProgress(arrived, text);
  };
}

/** The lock is checked again at the end of the transfer. A stalled transfer is ended, because it would go on writing to the file. */
export function fencedReceive(
  { session, upload, file }: Sending,
  fence: Fence,
  fill: ShellScript,
): ShellScript {
  return fence.around(receiveScript(upload, file, fill, fence.check), {
    restartsAs: `${session.host} ${upload.path}`,
  });
}

/** Runs `work` as soon as `uploads` allows one more, and reports the wait for that. */
export function withUploadSlotFor<Result>(sending: Sending, work: () => Promise<Result>): Promise<Result> {
  const { upload, report } = sending;
  return withUploadSlot(upload.pace, work, (ahead, atOnce) =>
    report.waiting(
      'its turn to upload',
      `the control node sends ${count(atOnce, 'file')} at a time (uploads)`,
      scaled(Math.ceil(ahead / atOnce) * transferDeadlineMs(sending)),
    ),
  );
}

/** An upload whose pace the reports of the host decide. */
interface Watched {
  readonly flow: UploadFlow;
  /** The host is asked whether it could download the file. */
  readonly mayDownload: boolean;
}

/**
 * Uploads a file to a host. It resumes after a lost connection, and from a partial file that an earlier run left.
 * @returns false if its flow was stopped before the end
 * @throws FleetError UPLOAD_DAMAGED on a checksum mismatch, UPLOAD_NO_SPACE before anything is sent, UPLOAD_REFUSED by `validate`,
 * UPLOAD_FAILED with the host's output
 */
export async function sendWithResume(sending: Sending, watched?: Watched): Promise<boolean> {
  let begun = 0;
  let isSecond = false;
  let isSent = false;
  const attempt = async (): Promise<void> => {
    const answer = await sending.fenced((fence) =>
      send(sending, fence, watched, (have) => {
        begun = have;
      }),
    );
    isSent = answer.code === 0;
    if (isSent || watched?.flow.isStopped === true) return;
    if (answer.code !== exits.damaged || begun === 0 || isSecond)
      throw new FleetError({ ...uploadProblem(sending, answer), host: sending.session.host });
    // The partial file may be corrupt, if the script of a lost connection was still writing to it: retry once from the start.
    isSecond = true;
    await attempt();
  };
  await resumed(sending.session, attempt, () => begun);
  return isSent;
}

const canDownloadLine = 'can download\n';

async function send(
  sending: Sending,
  fence: Fence,
  watched: Watched | undefined,
  onBegin: (have: number) => void,
): Promise<Answer> {
  const { session } = sending;
  const { flow, mayDownload = false } = watched ?? {};
  const { promise: resumeOffset, resolve: begin } = deferred<number | undefined>();
  const output = new ReceiverOutput((report, bytes) => {
    if (report === 'at') return flow?.report(bytes, output.text.startsWith(canDownloadLine));
    flow?.begin(bytes);
    onBegin(bytes);
    begin(bytes);
  });
  const fill = lines(
    ...(mayDownload ? [sh`if ${canDownloadScript}; then printf %s ${canDownloadLine}; fi`] : []),
    sh`cat >> "$part" || { rm -f -- "$part"; exit 1; }`,
  );
  try {
    const answer = await session.runBeside(fencedReceive(sending, fence, fill), {
      stdin: Readable.from(chunksOf(sending, resumeOffset, flow), { objectMode: false }),
      deadlineMs: transferDeadlineMs(sending),
      onStdout: output.read,
    });
    return { ...answer, stdout: output.text.replace(canDownloadLine, '') };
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
