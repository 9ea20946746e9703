import { dirname, join } from 'node:path';
import { sha256Of } from '../ansible/facts/file.ts';
import { FleetError, FleetErrors, usageError } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { readNamedFile } from '../core/readable.ts';
import type { Web } from '../engine/http/web.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { writeWhole } from './bundle-list.ts';

/** The progress of one file. */
export interface PullProgress {
  readonly path: string;
  readonly doneBytes: number;
  /** `undefined` before the download, or if the server does not say. */
  readonly totalBytes: number | undefined;
  readonly state: 'waiting' | 'loading' | 'done' | 'there already';
}

/** The bundle that a pull writes, with its earlier content and the limit for downloads. */
export interface PullPlace {
  readonly folder: string;
  /** The earlier entries of the list, by path. */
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
  const told = new Map(failures.map((failure) => [(failure as FleetError).message, failure as FleetError]));
  FleetErrors.throwIfAny([...told.values()]);
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

function errorsIn(reason: unknown): readonly unknown[] {
  return reason instanceof FleetErrors ? reason.errors : [reason];
}

/** The entry of a file in the list of a bundle, as far as it is known before the download. */
export type PlannedFile = Omit<BundleFile, 'sizeBytes'>;

/**
 * Fetches a file with a known sum, unless the bundle has it already.
 * @param fetch downloads it to a path and verifies it
 */
export async function pullFile(
  place: PullPlace,
  file: PlannedFile,
  fetch: (target: string, onBytes: OnBytes) => Promise<void>,
): Promise<BundleFile> {
  const { path, sha256 } = file;
  const target = join(place.folder, path);
  const present = await localFile(target).catch(() => undefined);
  if (present?.sha256 === sha256) {
    place.onProgress({ path, doneBytes: present.size, totalBytes: present.size, state: 'there already' });
    return { ...file, sizeBytes: present.size };
  }
  place.onProgress({ path, doneBytes: 0, totalBytes: undefined, state: 'waiting' });
  makeFolder(dirname(target));
  await place.limit(() =>
    fetch(target, (doneBytes, totalBytes) =>
      place.onProgress({ path, doneBytes, totalBytes, state: 'loading' }),
    ),
  );
  const { size } = await localFile(target);
  place.onProgress({ path, doneBytes: size, totalBytes: size, state: 'done' });
  return { ...file, sizeBytes: size };
}

/** The text at an address, or in a file on this machine. */
export function textFrom(source: string, web: Web, place: PullPlace, fix?: string): Promise<string> {
  return place.limit(() => (/^https?:/.test(source) ? web.text(source) : readNamedFile(source, fix)));
}

/** Writes a text into the bundle. */
export async function keepText(
  place: PullPlace,
  file: Omit<PlannedFile, 'sha256'>,
  text: string,
  mode?: number,
): Promise<BundleFile> {
  const target = join(place.folder, file.path);
  makeFolder(dirname(target));
  await writeWhole(target, text, mode);
  return { ...file, sizeBytes: Buffer.byteLength(text), sha256: sha256Of(text) };
}

/** @throws FleetError BUNDLE_TWICE if two files would have the same path */
export function refuseTwice(paths: readonly string[]): void {
  const twice = paths.find((path, index) => paths.indexOf(path) !== index);
  if (twice === undefined) return;
  throw usageError({
    code: 'BUNDLE_TWICE',
    message: `two files would be ${twice} in the bundle`,
    fix: 'Leave one of them out, or rename it.',
  });
}

/** `totalBytes` is `undefined` if the server does not say. */
export type OnBytes = (doneBytes: number, totalBytes: number | undefined) => void;
