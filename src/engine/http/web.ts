import { open, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Dispatcher, Response } from 'undici';
import { dialOptions } from '../../core/dial-options.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { readNamedFile } from '../../core/readable.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { sha256Of } from '../transfer/local-file.ts';
import { addressPassword, downloadDamaged, downloadTooLarge } from './error-codes.ts';
import { dispatcherByEnvironment } from './proxy-dispatcher.ts';
import { trustingContext } from './trusted-cas.ts';
import { HttpStatusError, TruncatedResponse } from './web-failure.ts';
import { type Access, type OnOrigin, shownAddress, type WebOptions, withRetries } from './web-retry.ts';

/** How long a server may send nothing. A large file may take as long as its bytes keep coming. */
const idleTimeoutMs = 60_000;
const connectTimeoutMs = 15_000;
const largestTextBytes = 4 * 1024 * 1024;

export interface Answer {
  readonly bytes: Buffer;
  /** Lower-case, without parameters; empty if the server sends none. */
  readonly mediaType: string;
}

export interface Asking {
  readonly accept?: string;
  readonly access?: Access;
  /** Sent as a form, by POST. */
  readonly form?: Readonly<Record<string, string>>;
  /** A larger response is rejected. Default 4 MiB. */
  readonly largestBytes?: number;
}

export type OnProgress = (doneBytes: number, totalBytes: number | undefined) => void;

/** The only HTTP client. It uses the proxies that curl would use, retries failed requests, and resumes large files. */
export class Web {
  readonly #options: WebOptions;
  #dispatcher: Promise<Dispatcher> | undefined;

  constructor(options: WebOptions = {}) {
    this.#options = options;
  }

  /** @throws FleetError DOWNLOAD_FAILED, DOWNLOAD_TOO_LARGE */
  async text(url: string, asking: Asking = {}): Promise<string> {
    return (await this.answer(url, asking)).bytes.toString('utf8');
  }

  /** @throws FleetError DOWNLOAD_FAILED, DOWNLOAD_TOO_LARGE */
  answer(url: string, asking: Asking = {}): Promise<Answer> {
    const { accept, access, form, largestBytes = largestTextBytes } = asking;
    const attempt = async (onOrigin: OnOrigin): Promise<Answer> => {
      const response = await this.#request(
        url,
        onOrigin,
        access,
        accept === undefined ? {} : { accept },
        form,
      );
      const chunks: Uint8Array[] = [];
      let size = 0;
      for await (const chunk of bodyOf(response)) {
        size += chunk.length;
        if (size > largestBytes) {
          throw new FleetError(downloadTooLarge({ url: shownAddress(url), largestBytes }));
        }
        chunks.push(chunk);
      }
      const type = response.headers.get('content-type') ?? '';
      return { bytes: Buffer.concat(chunks), mediaType: type.split(';')[0]?.trim().toLowerCase() ?? '' };
    };
    return withRetries(url, this.#options, attempt, {
      access,
      isPlain: access === undefined && form === undefined,
    });
  }

  /**
   * Fetches a file with a known sha256. Until it is complete, its bytes are in `partOf(path)`, where the next attempt, or the next call,
   * continues.
   * @throws FleetError DOWNLOAD_FAILED, or DOWNLOAD_DAMAGED on a checksum mismatch; nothing unverified is ever at `path`
   */
  async file(
    url: string,
    path: string,
    sha256: string,
    onProgress: OnProgress,
    access?: Access,
  ): Promise<void> {
    const part = partOf(path);
    if ((await sizeOf(part)) > 0 && (await sha256Of(part)) === sha256) return replaceFile(part, path);
    for (let isSecond = false; ; isSecond = true) {
      const resumed = await this.#fetchPart(url, part, onProgress, access);
      const got = await sha256Of(part);
      if (got === sha256) return replaceFile(part, path);
      await rm(part, { force: true });
      // The mirror may have changed the file between two attempts: retry once from the start.
      if (resumed && !isSecond) continue;
      throw new FleetError(downloadDamaged({ url: shownAddress(url), got, published: sha256 }));
    }
  }

  /** @returns whether it continued an earlier download */
  async #fetchPart(
    url: string,
    part: string,
    onProgress: OnProgress,
    access: Access | undefined,
  ): Promise<boolean> {
    const before = await sizeOf(part);
    let from = before;
    const attempt = async (onOrigin: OnOrigin): Promise<void> => {
      from = await sizeOf(part);
      const response = await this.#request(
        url,
        onOrigin,
        access,
        from === 0 ? {} : { range: `bytes=${from}-` },
      );
      const isRest =
        response.status === 206 &&
        response.headers.get('content-range')?.startsWith(`bytes ${from}-`) === true;
      if (!isRest) from = 0;
      const length = Number(response.headers.get('content-length') ?? Number.NaN);
      const total = Number.isNaN(length) ? undefined : from + length;
      const handle = await open(part, from === 0 ? 'w' : 'r+', this.#options.fileMode ?? 0o644);
      try {
        let at = from;
        for await (const chunk of bodyOf(response)) {
          await handle.write(chunk, 0, chunk.length, at);
          at += chunk.length;
          onProgress(at, total);
        }
        await handle.sync();
        if (total !== undefined && at < total)
          throw new TruncatedResponse(`it ended after ${at} of ${total} bytes`);
      } finally {
        await handle.close();
      }
    };
    await withRetries(url, this.#options, attempt, {
      access,
      progress: () => sizeOf(part),
      repair: async (status) => {
        // The server has no bytes after these: the file is complete, or has been replaced.
        if (status === 416) await rm(part, { force: true });
        return status === 416;
      },
    });
    return before > 0 || from > 0;
  }

  async #request(
    url: string,
    onOrigin: OnOrigin,
    access: Access | undefined,
    headers: Record<string, string>,
    form?: Readonly<Record<string, string>>,
  ): Promise<Response> {
    refusePassword(url);
    // Loaded only for a download: at startup it would cost every command 40 ms.
    const { fetch } = await import('./undici.ts');
    this.#dispatcher ??= this.#open();
    const { deadlineMs } = this.#options;
    const response = await fetch(url, {
      dispatcher: (await this.#dispatcher).compose((dispatch) => (request, handler) => {
        onOrigin(String(request.origin));
        return dispatch(request, handler);
      }),
      redirect: 'follow',
      ...(deadlineMs === undefined ? {} : { signal: AbortSignal.timeout(scaled(deadlineMs)) }),
      // When redirected to another origin, fetch removes the authorization.
      headers: { 'accept-encoding': 'identity', ...headers, ...(await access?.headers()) },
      ...(form === undefined ? {} : { method: 'POST', body: new URLSearchParams(form) }),
    });
    if (response.ok) return response;
    await response.body?.cancel();
    throw new HttpStatusError(response.status, response.statusText, response.headers);
  }

  async #open(): Promise<Dispatcher> {
    const { caFiles = [], deadlineMs = connectTimeoutMs } = this.#options;
    const named = caFiles.map((file) => readNamedFile(file, 'Give a file with certificates in PEM.'));
    const secureContext = await trustingContext(await Promise.all(named));
    return dispatcherByEnvironment(scaled(idleTimeoutMs), {
      timeout: scaled(connectTimeoutMs),
      ...dialOptions(scaled(Math.min(connectTimeoutMs, deadlineMs))),
      secureContext,
    });
  }
}

/** The name of an incomplete download. Dotfiles are ignored when an airgap directory is read. */
export function partOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.part`);
}

/** URLs end up in bundle manifests and in messages. */
function refusePassword(url: string): void {
  const { username = '', password = '', host = '' } = URL.canParse(url) ? new URL(url) : {};
  if (username === '' && password === '') return;
  throw usageError(addressPassword({ host }));
}

async function sizeOf(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}

function bodyOf(response: Response): AsyncIterable<Uint8Array> {
  return (response.body ?? []) as AsyncIterable<Uint8Array>;
}
