import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cacheFolder } from '../../core/cache-folder.ts';
import { FleetError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { makeFolder } from '../../core/make-folder.ts';
import { kept } from '../../core/once-per.ts';
import { localFile } from '../transfer/local-file.ts';
import { sumMissing } from './error-codes.ts';
import { type OnProgress, partOf, Web } from './web.ts';
import type { WebOptions } from './web-retry.ts';

const options: WebOptions = { attempts: 5, firstPauseMs: 250, fileMode: 0o600 };

type Reporting = Pick<WebOptions, 'fix' | 'onRetry'>;

/** By their advice. They are shared, because each client parses the trusted CAs. */
const clients = new Map<string | undefined, Web>();

function webWith(reporting: Reporting): Web {
  const create = (): Web => new Web({ ...options, ...reporting });
  return reporting.onRetry === undefined ? kept(clients, reporting.fix, create) : create();
}

/** The advice if a file of a k3s release cannot be fetched. Any host but GitHub is a mirror already. */
export function releaseAlternative(url: string): string {
  const mirror = url.startsWith('https://github.com/') ? 'artifact_url to a mirror, or ' : '';
  return `Or set ${mirror}airgap_dir to a folder.`;
}

/**
 * Fetches a small text, such as a checksum file, a channel or an install script.
 * @throws FleetError DOWNLOAD_FAILED, DOWNLOAD_TOO_LARGE
 */
export async function fetchText(url: string, reporting: Reporting = {}): Promise<string> {
  return webWith(reporting).text(url);
}

/**
 * Returns the path of a file with this sha256 in the cache, and downloads it if it is not there.
 * @throws FleetError DOWNLOAD_FAILED, DOWNLOAD_DAMAGED
 */
export async function fetchVerified(
  url: string,
  sha256: string,
  onProgress: OnProgress = () => {},
  onRetry?: (text: string) => void,
): Promise<string> {
  const path = join(cacheFolder(), 'sha256', sha256);
  // Several hosts may need the same file at once: they share one download.
  return kept(fetching, path, () =>
    fetchInto(webWith({ onRetry, fix: releaseAlternative(url) }), path, url, sha256, onProgress).finally(() =>
      fetching.delete(path),
    ),
  );
}

const fetching = new Map<string, Promise<string>>();

async function fetchInto(
  web: Web,
  path: string,
  url: string,
  sha256: string,
  onProgress: OnProgress,
): Promise<string> {
  if (existsSync(path) && (await localFile(path)).sha256 === sha256) return path;
  makeFolder(dirname(path), 0o700);
  // Another process may download the same file, so each has its own temporary name.
  const temporary = `${path}.${randomBytes(6).toString('hex')}`;
  try {
    await web.file(url, temporary, sha256, onProgress);
    await replaceFile(temporary, path);
  } finally {
    await rm(partOf(temporary), { force: true });
  }
  return path;
}

/**
 * The sha256 of a file, from a checksum file (`sha256sum-amd64.txt`: `<hex>  <name>` on each line).
 * @throws FleetError SUM_MISSING
 */
export function checksumIn(list: string, name: string, url: string): string {
  for (const line of list.split('\n')) {
    const match = /^([0-9a-f]{64})\s+\*?(\S+)$/.exec(line.trim());
    if (match?.[1] !== undefined && match[2] === name) return match[1];
  }
  throw new FleetError(sumMissing({ url, name }));
}
