import { rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { usageError } from '../core/errors.ts';
import { listOf, requireBundleList, writeList } from './bundle-list.ts';
import { invalidKeepCount } from './error-codes.ts';
import { signatureNames } from './signature.ts';

/**
 * Removes all k3s versions except the newest `keep` from a bundle. bundle.json is changed first, so that a crash only leaves unused files. The
 * signature is removed too, because it does not match the new bundle.json.
 * @returns the removed versions
 */
export async function pruneBundle(folder: string, keep: number): Promise<readonly string[]> {
  if (!Number.isInteger(keep) || keep < 1) {
    throw usageError(invalidKeepCount());
  }
  const bundle = await requireBundleList(folder);
  const pruned = bundle.versions.slice(0, Math.max(0, bundle.versions.length - keep));
  if (pruned.length === 0) return [];
  const isPruned = (version: string | undefined): boolean =>
    version !== undefined && pruned.includes(version);
  for (const name of signatureNames) await rm(join(folder, name), { force: true });
  const kept = bundle.files.filter(({ version }) => !isPruned(version));
  await writeList(folder, listOf(kept, bundle.origin, new Date(bundle.madeAt)));
  const dropped = bundle.files
    .filter(({ version }) => isPruned(version))
    .map(({ path }) => join(folder, path));
  for (const path of dropped) await rm(path, { force: true });
  for (const parent of new Set(dropped.map((path) => dirname(path)))) {
    // The directory may contain other files.
    await rmdir(parent).catch(() => {});
  }
  return pruned;
}
