import { createReadStream, createWriteStream } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { replaceFile } from '../../core/local-system.ts';
import { sha256Of } from '../transfer/local-file.ts';
import { bodyOf, decoderOf, extentOf, isOpenEnded, release } from './web-body.ts';
import { HttpStatusError, WebError } from './web-failure.ts';

export type OnProgress = (doneBytes: number, totalBytes: number | undefined) => void;

type Ask = (headers: Readonly<Record<string, string>>) => Promise<IncomingMessage>;

/** A file without a length has a wrong checksum: it is damaged, or the rest is missing. */
export class PerhapsTruncated extends WebError {
  constructor(readonly got: string) {
    super('it ended without a length, and its checksum differs', { isTransient: true });
  }
}

/** The file of an incomplete download, during the attempts to complete it. */
export class Part {
  /** The end of the bytes that were written last. */
  reachedBytes = 0;
  /** Whether it holds bytes of more than one response. */
  isResumed = false;

  constructor(
    private readonly path: string,
    private readonly sha256: string,
    private readonly mode: number,
    private readonly onProgress: OnProgress,
  ) {}

  /** One attempt to fetch what is missing. @returns the sha256 of the file */
  async complete(ask: Ask): Promise<string> {
    const size = await stat(this.path).then(
      ({ size }) => size,
      () => 0,
    );
    if (size > 0 && (await sha256Of(this.path)) === this.sha256) return this.sha256;
    const rest = size === 0 ? undefined : await restAfter(size, ask);
    const response = rest ?? (await ask({}));
    await this.#write(response, rest === undefined ? 0 : size).finally(() => release(response));
    const got = await sha256Of(this.path);
    if (got === this.sha256 || (await this.#decode(response))) return this.sha256;
    if (isOpenEnded(response)) throw new PerhapsTruncated(got);
    return got;
  }

  async #write(response: IncomingMessage, from: number): Promise<void> {
    const { start, total } = extentOf(response);
    this.isResumed = start > 0;
    const handle = await open(this.path, from > 0 && start > 0 ? 'r+' : 'w', this.mode);
    try {
      let at = start;
      for await (const chunk of bodyOf(response, from)) {
        await handle.write(chunk, 0, chunk.length, at);
        at += chunk.length;
        this.reachedBytes = at;
        this.onProgress(at, total);
      }
      await handle.sync();
    } finally {
      await handle.close();
    }
  }

  /**
   * Undoes a content encoding, if that gives the right checksum. Only the checksum tells whether the server has compressed the file,
   * or declares the compression of a .tar.gz as its encoding.
   */
  async #decode(response: IncomingMessage): Promise<boolean> {
    const decoder = decoderOf(response);
    if (decoder === undefined) return false;
    const decoded = `${this.path}.decoded.part`;
    try {
      const target = createWriteStream(decoded, { mode: this.mode, flush: true });
      await pipeline(createReadStream(this.path), decoder, target);
      if ((await sha256Of(decoded)) !== this.sha256) return false;
      await replaceFile(decoded, this.path);
      return true;
    } catch (error) {
      // A failure of the disk, not of the decoder.
      if (error instanceof Error && 'syscall' in error) throw error;
      return false;
    } finally {
      await rm(decoded, { force: true });
    }
  }
}

/** A response that leaves no gap after `size` bytes; `undefined` if the server has none. */
async function restAfter(size: number, ask: Ask): Promise<IncomingMessage | undefined> {
  try {
    const response = await ask({ range: `bytes=${size}-` });
    if (extentOf(response).start <= size) return response;
    release(response);
  } catch (error) {
    // The server has no bytes after these: its file has been replaced.
    if (!(error instanceof HttpStatusError && error.status === 416)) throw error;
  }
  return undefined;
}
