import { dirname, join } from 'node:path';
import { sha256Of } from '../ansible/facts/file.ts';
import { FleetError, FleetErrors, usageError } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { readNamedFile } from '../core/readable.ts';
import type { Web } from '../engine/http/web.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { writeWhole } from './bundle-list.ts';
import { duplicateBundlePath } from './error-codes.ts';

export interface PullProgress {
  readonly path: string;
  readonly doneBytes: number;
  /** `undefined` before the download, or without a Content-Length. */
  readonly totalBytes: number | undefined;
  readonly state: 'waiting' | 'loading' | 'done' | 'there already';
}

/** The bundle that a pull writes, with its earlier content and the limit for downloads. */
export interface PullContext {
  readonly folder: string;
  /** The entries of the previous bundle.json, by path. */
  readonly before: ReadonlyMap<string, BundleFile>;
  /** Runs one download as soon as the limit allows. Must not be nested. */
  readonly limit: <Result>(work: () => Promise<Result>) => Promise<Result>;
  readonly onProgress: (progress: PullProgress) => void;
  /** Remarks about the fetched files, for the user. */
  readonly onNote: (text: string) => void;
}

/** Waits for all, then throws every error together. @throws FleetErrors */
export async function settled<Result>(all: readonly Promise<Result>[]): Promise<readonly Result[]> {
  const results = await Promise.allSettled(all);
  const failures = results.flatMap((result) => (result.status === 'rejected' ? errorsIn(result.reason) : []));
  const other = failures.find((failure) => !(failure instanceof FleetError));
  if (other !== undefined) throw other;
  const byMessage = new Map(
    failures.map((failure) => [(failure as FleetError).message, failure as FleetError]),
  );
  FleetErrors.throwIfAny([...byMessage.values()]);
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

function errorsIn(reason: unknown): readonly unknown[] {
  return reason instanceof FleetErrors ? reason.errors : [reason];
}

/** The entry of a file in bundle.json, as far as it is known before the download. */
export type PlannedFile = Omit<BundleFile, 'sizeBytes'>;

/**
 * Fetches a file with a known checksum, unless the bundle has it already.
 * @param fetch downloads it to a path and verifies it
 */
export async function pullFile(
  pull: PullContext,
  file: PlannedFile,
  fetch: (target: string, onBytes: OnBytes) => Promise<void>,
): Promise<BundleFile> {
  const { path, sha256 } = file;
  const target = join(pull.folder, path);
  const present = await localFile(target).catch(() => undefined);
  if (present?.sha256 === sha256) {
    pull.onProgress({ path, doneBytes: present.size, totalBytes: present.size, state: 'there already' });
    return { ...file, sizeBytes: present.size };
  }
  pull.onProgress({ path, doneBytes: 0, totalBytes: undefined, state: 'waiting' });
  makeFolder(dirname(target));
  await pull.limit(() =>
    fetch(target, (doneBytes, totalBytes) =>
      pull.onProgress({ path, doneBytes, totalBytes, state: 'loading' }),
    ),
  );
  const { size } = await localFile(target);
  pull.onProgress({ path, doneBytes: size, totalBytes: size, state: 'done' });
  return { ...file, sizeBytes: size };
}

/** The text at a URL or in a local file. */
export function textFrom(source: string, web: Web, pull: PullContext, fix?: string): Promise<string> {
  return pull.limit(() => (/^https?:/.test(source) ? web.text(source) : readNamedFile(source, fix)));
}

/** Writes a text into the bundle. */
export async function saveText(
  pull: PullContext,
  file: Omit<PlannedFile, 'sha256'>,
  text: string,
  mode?: number,
): Promise<BundleFile> {
  const target = join(pull.folder, file.path);
  makeFolder(dirname(target));
  await writeWhole(target, text, mode);
  return { ...file, sizeBytes: Buffer.byteLength(text), sha256: sha256Of(text) };
}

/** @throws FleetError BUNDLE_TWICE if two files would have the same path */
export function rejectDuplicatePaths(paths: readonly string[]): void {
  const duplicate = paths.find((path, index) => paths.indexOf(path) !== index);
  if (duplicate === undefined) return;
  throw usageError(duplicateBundlePath({ path: duplicate }));
}

/** `totalBytes` is `undefined` without a Content-Length. */
export type OnBytes = (doneBytes: number, totalBytes: number | undefined) => void;
