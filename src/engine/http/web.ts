import { rm } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { basename, dirname, join } from 'node:path';
import type { SecureContext } from 'node:tls';
import { FleetError, usageError } from '../../core/errors.ts';
import { version } from '../../core/fleet-version.ts';
import { replaceFile } from '../../core/local-system.ts';
import { readNamedFile } from '../../core/readable.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { addressPassword, downloadDamaged, downloadDamagedOrShort } from './error-codes.ts';
import { trustingContext } from './trusted-cas.ts';
import { isOpenEnded } from './web-body.ts';
import { bytesOf } from './web-bytes.ts';
import type { WebConnections, WebRequest } from './web-connections.ts';
import { WebError } from './web-failure.ts';
import { type OnProgress, Part, PerhapsTruncated } from './web-part.ts';
import { followRedirects } from './web-redirects.ts';
import { type Access, type OnOrigin, shownAddress, type WebOptions, withRetries } from './web-retry.ts';

const defaultHeaders: WebRequest['headers'] = {
  accept: '*/*',
  'accept-encoding': 'identity',
  'user-agent': `fleet/${version}`,
};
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

export type { OnProgress };

interface Opened {
  readonly connections: WebConnections;
  readonly secureContext: SecureContext;
}

/** The only HTTP client. It uses the proxies that curl would use, retries failed requests, and resumes large files. */
export class Web {
  readonly #options: WebOptions;
  #opened: Promise<Opened> | undefined;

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
    const headers: WebRequest['headers'] = accept === undefined ? {} : { accept };
    const read = async (onOrigin: OnOrigin): Promise<readonly [Answer, isCertain: boolean]> => {
      const response = await this.#request(url, onOrigin, access, headers, form);
      const mediaType = response.headers['content-type']?.split(';')[0]?.trim().toLowerCase() ?? '';
      return [{ bytes: await bytesOf(response, url, largestBytes), mediaType }, !isOpenEnded(response)];
    };
    const attempt = async (onOrigin: OnOrigin): Promise<Answer> => {
      const [first, isCertain] = await read(onOrigin);
      if (isCertain || form !== undefined) return first;
      // Without a length or a checksum, only a second answer can show that one was broken off.
      const [second, isSecondCertain] = await read(onOrigin);
      if (isSecondCertain || !isOneCutShort(first.bytes, second.bytes)) return second;
      throw new WebError('it has no length, and was broken off', { isTransient: true });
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
    const part = new Part(partOf(path), sha256, this.#options.fileMode ?? 0o644, onProgress);
    const attempt = (onOrigin: OnOrigin): Promise<string> =>
      part.complete((headers) => this.#request(url, onOrigin, access, headers));
    const about = { url: shownAddress(url), published: sha256 };
    for (let isSecond = false; ; isSecond = true) {
      const got = await withRetries(url, this.#options, attempt, {
        access,
        progress: () => part.reachedBytes,
      }).catch(async (error: unknown) => {
        if (!(error instanceof FleetError && error.cause instanceof PerhapsTruncated)) throw error;
        await rm(partOf(path), { force: true });
        throw new FleetError(downloadDamagedOrShort({ ...about, got: error.cause.got }));
      });
      if (got === sha256) return replaceFile(partOf(path), path);
      await rm(partOf(path), { force: true });
      // The mirror may have changed the file between two attempts: retry once from the start.
      if (!part.isResumed || isSecond) throw new FleetError(downloadDamaged({ ...about, got }));
      part.reachedBytes = 0;
    }
  }

  async #request(
    url: string,
    onOrigin: OnOrigin,
    access: Access | undefined,
    headers: WebRequest['headers'],
    form?: WebRequest['form'],
  ): Promise<IncomingMessage> {
    refusePassword(url);
    this.#opened ??= this.#open();
    const { connections, secureContext } = await this.#opened;
    const { deadlineMs, idleMs = 60_000 } = this.#options;
    const signal = deadlineMs === undefined ? undefined : AbortSignal.timeout(scaled(deadlineMs));
    const first = { url: new URL(url), headers: { ...defaultHeaders, ...headers }, form };
    return followRedirects(first, await access?.headers(), (request) => {
      onOrigin(request.url.origin);
      return connections.send(request, { secureContext, idleMs, deadlineMs, signal });
    });
  }

  async #open(): Promise<Opened> {
    // Loaded only for a download: node:http and node:tls would slow down the start of every command.
    const { WebConnections } = await import('./web-connections.ts');
    const { caFiles = [] } = this.#options;
    const named = caFiles.map((file) => readNamedFile(file, 'Give a file with certificates in PEM.'));
    return {
      secureContext: await trustingContext(await Promise.all(named)),
      connections: new WebConnections(),
    };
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

function isOneCutShort(one: Buffer, other: Buffer): boolean {
  const common = Math.min(one.length, other.length);
  return one.length !== other.length && one.compare(other, 0, common, 0, common) === 0;
}
