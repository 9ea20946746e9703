import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import { lines, sh } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Upload, UploadPace } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { resumed } from '../hosts/resume.ts';
import { fetchScript, noToolExit } from './file-server-script.ts';
import { type LocalFile, readSize } from './local-file.ts';
import { bringSpread, type Fetched, isSpread, type Offer } from './spread.ts';
import { untilAllowed, whenItsTurn } from './upload-pace.ts';
import { exits, receiveScript } from './upload-script.ts';

/** A paced upload goes in smaller pieces, so that a slow line stays usable for others in between. */
const pacedReadSize = 64 * 1024;

const toldEveryMs = 100;

/** The slowest line for which deadlines are long enough: they grow with the size of the file. */
export const slowestBytesPerMs = 50;

function slowest(pace: UploadPace | undefined): number {
  if (pace?.bytesPerSecond === undefined) return slowestBytesPerMs;
  return Math.min(slowestBytesPerMs, pace.bytesPerSecond / 1000 / pace.atOnce / 2);
}

/**
 * How many pieces of memory are used in turn. The streams hold at most three, because ssh2 stops at 2 MiB, and one is being
 * filled. New memory for each read would take a seventh more CPU time.
 */
const piecesInTurn = 6;

/** The bytes of a file, from the byte that the host asks for. */
async function* chunksOf(
  file: LocalFile,
  desiredFrom: Promise<number | undefined>,
  pace: UploadPace | undefined,
  onProgress: (arrivedBytes: number) => void,
): AsyncGenerator<Buffer> {
  const from = await desiredFrom;
  if (from === undefined || from >= file.size) return;
  const isPaced = pace?.bytesPerSecond !== undefined;
  const pieces: Buffer[] = [];
  const handle = await open(file.path);
  try {
    for (let sent = from, turn = 0; sent < file.size; turn = (turn + 1) % piecesInTurn) {
      // Streams hold more than six small pieces, so these are not reused.
      const piece = isPaced
        ? Buffer.allocUnsafe(pacedReadSize)
        : (pieces[turn] ?? Buffer.allocUnsafeSlow(Math.min(readSize, file.size)));
      if (!isPaced) pieces[turn] = piece;
      const { bytesRead } = await handle.read(piece, 0, Math.min(piece.length, file.size - sent), sent);
      if (bytesRead === 0) return;
      await untilAllowed(bytesRead, pace);
      yield piece.subarray(0, bytesRead);
      sent += bytesRead;
      onProgress(sent);
    }
  } finally {
    await handle.close();
  }
}

/** One file on its way to one host. */
interface Sending {
  readonly session: HostSession;
  readonly upload: Upload;
  readonly file: LocalFile;
  /** Without the time for the bytes themselves. */
  readonly deadlineMs: number;
  readonly onProgress: (arrivedBytes: number) => void;
}

/**
 * Brings a file to a host. After a lost connection it continues with the bytes that are missing, also if an earlier run left the
 * others.
 * @throws FleetError UPLOAD_DAMAGED if other bytes arrived than were sent, UPLOAD_NO_SPACE before anything is sent,
 * UPLOAD_REFUSED by `validate`, UPLOAD_FAILED with the host's own words
 */
export async function uploadFile(
  session: HostSession,
  upload: Upload,
  file: LocalFile,
  deadlineMs: number,
  onProgress: (arrivedBytes: number) => void,
): Promise<void> {
  const sending: Sending = {
    session,
    upload,
    file,
    deadlineMs,
    onProgress: nowAndThen(file.size, onProgress),
  };
  const direct = (onMoved: (isAll: boolean) => void): Promise<void> =>
    whenItsTurn(upload.pace, () =>
      sendUntilThere({
        ...sending,
        onProgress: (arrived) => {
          onMoved(arrived === file.size);
          sending.onProgress(arrived);
        },
      }),
    );
  if (!isSpread(upload, file)) return direct(() => {});
  await bringSpread(session, upload, file, { direct, fetch: (offer) => fetchFromHost(sending, offer) });
}

/** Reports progress at most every 100 ms, and at the end, because each report is kept in the journal. */
export function nowAndThen(
  size: number,
  onProgress: (arrivedBytes: number) => void,
): (arrivedBytes: number) => void {
  let toldAt = Number.NEGATIVE_INFINITY;
  return (arrived) => {
    const now = performance.now();
    if (arrived < size && now - toldAt < toldEveryMs) return;
    toldAt = now;
    onProgress(arrived);
  };
}

/** Lets the host fetch the whole file from another one. If that breaks off, the rest is sent directly. */
async function fetchFromHost(
  { session, upload, file, deadlineMs, onProgress }: Sending,
  { address, port, secret }: Offer,
): Promise<Fetched> {
  const fetch = lines(sh`: > "$part"`, fetchScript(address, port, secret));
  try {
    const answer = await session.runBeside(receiveScript(upload, file, fetch), {
      deadlineMs: deadlineMs + file.size / slowestBytesPerMs,
      onStdout: (chunk) => {
        const at = /at (\d+)\n/.exec(chunk.toString('latin1'))?.[1];
        if (at !== undefined) onProgress(Number(at));
      },
    });
    if (answer.code === 0) onProgress(file.size);
    return answer.code === 0 ? 'fetched' : answer.code === noToolExit ? 'unable' : 'failed';
  } catch (thrown) {
    // Sending it directly opens the connection again, or reports why it cannot.
    if (thrown instanceof FleetError) return 'failed';
    throw thrown;
  }
}

async function sendUntilThere(sending: Sending): Promise<void> {
  let begun = 0;
  let isSecond = false;
  const attempt = async (): Promise<void> => {
    const answer = await send(sending, (have) => {
      begun = have;
    });
    if (answer.code === 0) return;
    if (answer.code !== exits.damaged || begun === 0 || isSecond) throw uploadFailed(sending, answer);
    // The part from before may not fit, if the script of a lost connection was still writing to it: once more, from the start.
    isSecond = true;
    await attempt();
  };
  await resumed(sending.session, attempt, () => begun);
}

async function send(
  { session, upload, file, deadlineMs, onProgress }: Sending,
  onBegin: (have: number) => void,
): Promise<Answer> {
  const { promise: desiredFrom, resolve: begin } = deferred<number | undefined>();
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
      receiveScript(upload, file, sh`cat >> "$part" || { rm -f -- "$part"; exit 1; }`),
      {
        stdin: Readable.from(chunksOf(file, desiredFrom, upload.pace, onProgress), { objectMode: false }),
        deadlineMs: deadlineMs + file.size / slowest(upload.pace),
        onStdout,
      },
    );
    return { ...answer, stdout: stdout.replace(/^have \d+\n/, '') };
  } finally {
    begin(undefined);
  }
}

function uploadFailed({ session: { host }, upload, file }: Sending, answer: Answer): FleetError {
  const words = answer.stdout.trim() || answer.stderr.trim() || `exit status ${answer.code}`;
  switch (answer.code) {
    case exits.damaged:
      return new FleetError({
        code: 'UPLOAD_DAMAGED',
        message: `${upload.path} arrived damaged: ${words}, sent was ${file.sha256}`,
        host,
        fix: 'Run again; if it happens again, check the network and the memory of both machines.',
      });
    case exits.full:
      return new FleetError({
        code: 'UPLOAD_NO_SPACE',
        message: `there is no room for ${upload.path}: ${words}`,
        host,
        fix: 'Make room on the host, then run again. Nothing was sent.',
      });
    case exits.invalid:
      return new FleetError({
        code: 'UPLOAD_REFUSED',
        message: `${file.path} was not put at ${upload.path}: ${words}`,
        host,
        fix: 'Put the right file there, then run again. What was at the place is untouched.',
      });
    case exits.incomplete:
      return new FleetError({
        code: 'UPLOAD_FAILED',
        message: `${file.path} ended before its ${file.size} bytes were sent`,
        host,
        fix: 'Run again when nobody writes to the file: sending continues where it stopped.',
      });
    default:
      return new FleetError({
        code: 'UPLOAD_FAILED',
        message: `${upload.path} could not be written: ${words}`,
        host,
        fix: `Check free space and permissions of ${upload.path} on the host.`,
      });
  }
}
