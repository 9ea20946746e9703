import { constants, createReadStream, openSync, readFileSync, statSync } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import { startDeadline } from './deadline.ts';
import type { DeclaredProblem } from './declare-error.ts';
import { fileNotRegular, fileNotText, fileTooLarge, fileUnreadable } from './error-codes.ts';
import { FleetError, usageError } from './errors.ts';
import { kept } from './once-per.ts';
import { whyFailed } from './system-failure.ts';
import { decodeText, NotText } from './user-text.ts';

export const MIB = 1024 * 1024;

/** The size limit of a kind of file, and the errors under which its problems are reported. */
export interface FileKind {
  readonly maxBytes: number;
  tooLarge(details: { path: string; bytes: number; limit: number }): DeclaredProblem;
  notRegular(details: { path: string }): DeclaredProblem;
  unreadable(details: { path: string; reason: string }): DeclaredProblem;
  notText(details: { path: string; notText: NotText }): DeclaredProblem;
}

/** A wrong path, such as one of an image, must not fill the memory. */
export const userFile: FileKind = {
  maxBytes: 64 * MIB,
  tooLarge: fileTooLarge,
  notRegular: fileNotRegular,
  unreadable: fileUnreadable,
  notText: ({ path, notText }) => fileNotText({ path, cause: notText }),
};

/** Saved plans and reports grow with the number of hosts. A string of JavaScript ends at 512 MiB. */
const maxNamedBytes = 500 * MIB;

/**
 * The text of a file that the user named (a key, a list, a script, a saved plan).
 * @param fix what to do if it cannot be read
 * @throws FleetError FILE_UNREADABLE
 */
export function readNamedFile(path: string, fix?: string, maxBytes = maxNamedBytes): Promise<string> {
  const kind: FileKind = {
    ...userFile,
    maxBytes,
    unreadable: (details) => fileUnreadable({ ...details, fix }),
  };
  return readBytes(path, kind).then((bytes) => textOfFile(bytes, path, kind));
}

/** The bytes of a file or pipe. The size of a file is checked before it is read. @throws FleetError */
export async function readBytes(path: string, kind: FileKind): Promise<Buffer> {
  try {
    checkSize(path, (await stat(path)).size, kind);
    return await readFileOrPipe(path);
  } catch (cause) {
    throw unreadable(path, cause, kind);
  }
}

/** Like `readBytes`, for files that are read several times, which pipes and devices do not allow. @throws FleetError */
export function readRegularFile(path: string, kind: FileKind): Buffer {
  try {
    checkRegularFile(path, kind);
    return readFileSync(path);
  } catch (cause) {
    throw unreadable(path, cause, kind);
  }
}

/** Does not open the file, because opening a FIFO may block. @throws FleetError, or the error of `stat` */
export function checkRegularFile(path: string, kind: FileKind): void {
  const found = statSync(path);
  if (!found.isFile()) throw usageError({ ...kind.notRegular({ path }), where: { file: path } });
  checkSize(path, found.size, kind);
}

/** Decodes a file as `decodeText` does. @throws FleetError */
export function textOfFile(bytes: Uint8Array, path: string, kind: FileKind = userFile): string {
  try {
    return decodeText(bytes);
  } catch (cause) {
    if (!(cause instanceof NotText)) throw cause;
    throw usageError({ ...kind.notText({ path, notText: cause }), where: { file: path }, cause });
  }
}

function checkSize(path: string, bytes: number, { maxBytes: limit, tooLarge }: FileKind): void {
  if (bytes > limit) throw usageError({ ...tooLarge({ path, bytes, limit }), where: { file: path } });
}

function unreadable(path: string, cause: unknown, kind: FileKind): FleetError {
  if (cause instanceof FleetError) return cause;
  return usageError({ ...kind.unreadable({ path, reason: whyFailed(cause) }), where: { file: path }, cause });
}

const pipeTimeoutSeconds = 60;
/** Contents by path, because a pipe can be read only once, and a vault password is needed for the inventory and for the playbook. */
const fromPipes = new Map<string, Promise<Buffer>>();

/** The bytes of a file or pipe that the user named: `<(command)`, /dev/stdin, a FIFO. @throws an error for `whyFailed` */
export async function readFileOrPipe(path: string): Promise<Buffer> {
  const found = await stat(path);
  if (found.isFIFO()) return kept(fromPipes, path, () => readPipe(path));
  const isDevice = found.isCharacterDevice() || found.isBlockDevice();
  return isDevice ? collected(createReadStream(path), 'device') : readFile(path);
}

/** Pipes and devices have no size that could be checked first. */
async function collected(stream: AsyncIterable<Buffer>, noun: 'pipe' | 'device'): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > userFile.maxBytes)
      throw new Error(`this ${noun} delivered more than ${userFile.maxBytes / MIB} MiB`);
  }
  return Buffer.concat(chunks);
}

/** The first bytes of a regular file as latin1, for detecting its format. */
export async function firstBytesOf(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(256), 0, 256, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}

/** Opened without blocking: a thread that waits for the writer of a FIFO cannot be cancelled. */
async function readPipe(path: string): Promise<Buffer> {
  const { Socket } = await import('node:net');
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const pipe = new Socket({ fd, readable: true, writable: false });
  const cancelDeadline = startDeadline(pipeTimeoutSeconds * 1000, () => {
    const what =
      pipe.bytesRead === 0 ? 'nothing was written into this pipe' : 'the writer did not close this pipe';
    pipe.destroy(new Error(`${what} within ${pipeTimeoutSeconds} s`));
  });
  try {
    return await collected(pipe, 'pipe');
  } finally {
    cancelDeadline();
  }
}
