import { constants, openSync } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import { startDeadline } from './deadline.ts';
import { fileNotText, fileUnreadable } from './error-codes.ts';
import { usageError } from './errors.ts';
import { kept } from './once-per.ts';
import { whyFailed } from './system-failure.ts';
import { decodeText, NotText } from './user-text.ts';

/**
 * The text of a file that the user named (a key, a list, a script).
 * @param fix what to do if it cannot be read
 * @throws FleetError FILE_UNREADABLE
 */
export async function readNamedFile(path: string, fix?: string): Promise<string> {
  try {
    return decodeText(await readFileOrPipe(path));
  } catch (cause) {
    const problem =
      cause instanceof NotText
        ? fileNotText({ path, cause })
        : fileUnreadable({ path, reason: whyFailed(cause), fix });
    throw usageError({ ...problem, where: { file: path }, cause });
  }
}

const pipeTimeoutSeconds = 60;
const maxPipeBytes = 64 * 1024 * 1024;
/** Contents by path, because a pipe can be read only once, and a vault password is needed for the inventory and for the playbook. */
const fromPipes = new Map<string, Promise<Buffer>>();

/** The bytes of a file or pipe that the user named: `<(command)`, /dev/stdin, a FIFO. @throws an error for `whyFailed` */
export async function readFileOrPipe(path: string): Promise<Buffer> {
  if (!(await stat(path)).isFIFO()) return readFile(path);
  return kept(fromPipes, path, () => readPipe(path));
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
  const chunks: Buffer[] = [];
  let size = 0;
  const cancelDeadline = startDeadline(pipeTimeoutSeconds * 1000, () => {
    const what = size === 0 ? 'nothing was written into this pipe' : 'the writer did not close this pipe';
    pipe.destroy(new Error(`${what} within ${pipeTimeoutSeconds} s`));
  });
  try {
    for await (const chunk of pipe) {
      chunks.push(chunk);
      size += chunk.length;
      if (size > maxPipeBytes) throw new Error('this pipe delivered more than 64 MiB');
    }
    return Buffer.concat(chunks);
  } finally {
    cancelDeadline();
  }
}
