import { open, readFile, rename, rm, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { usageError } from '../../core/errors.ts';
import { isInUse } from '../../core/local-system.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { isDead, machine } from '../locks/owner.ts';
import { fileLocked, lockFileUnwritable } from './error-codes.ts';

/** Editing a file takes some milliseconds, or seconds if it is large. */
const timeoutMs = 10_000;
/** The total timeout, while other programs keep winning the lock. */
const totalTimeoutMs = 600_000;
const everyMs = 50;

/**
 * Runs `work` while no other program edits the files. The lock is a file `PATH.lock`, which kubectl, kind and others also create before
 * they change a kubeconfig. Source: `lockFile` in tools/clientcmd of client-go.
 * @throws FleetError FILE_LOCKED
 */
export async function withFileLock<Value>(
  paths: readonly string[],
  work: () => Promise<Value>,
): Promise<Value> {
  const [first, ...rest] = [...new Set(paths)];
  if (first === undefined) return work();
  const lock = `${first}.lock`;
  await make(lock);
  try {
    return await withFileLock(rest, work);
  } finally {
    await rm(lock, { force: true });
  }
}

async function make(lock: string): Promise<void> {
  const begin = Date.now();
  let until = begin;
  let holder: string | undefined;
  for (; ; await sleep(everyMs)) {
    try {
      const file = await open(lock, 'wx', 0o600);
      // The lock works without this text, which only lets later runs detect that this process was killed.
      await file.writeFile(`fleet, process ${process.pid} of ${machine()},\n`).catch(() => {});
      await file.close();
      return;
    } catch (cause) {
      const where = { file: lock.replace(/\.lock$/, '') };
      const exists = (cause as NodeJS.ErrnoException).code === 'EEXIST';
      if (!exists && !(isInUse(cause) && Date.now() < begin + timeoutMs))
        throw usageError({ ...lockFileUnwritable({ lock, reason: whyFailed(cause) }), where, cause });
      if (exists && (await removeDead(lock))) continue;
      const now = await idOf(lock);
      if (now !== holder) until = Date.now() + timeoutMs;
      holder = now;
      if (Date.now() < Math.min(until, begin + totalTimeoutMs)) continue;
      throw usageError({
        ...fileLocked({ lock, seconds: Math.round((Date.now() - begin) / 1000) }),
        where,
        cause,
      });
    }
  }
}

/** Removes the lock of a killed fleet process. It is moved aside first, because another run may have replaced it meanwhile. */
async function removeDead(lock: string): Promise<boolean> {
  const hasDeadOwner = async (path: string): Promise<boolean> =>
    isDead(await readFile(path, 'utf8').catch(() => ''));
  if (!(await hasDeadOwner(lock))) return false;
  const aside = `${lock}.${process.pid}`;
  try {
    await rename(lock, aside);
  } catch {
    return false;
  }
  if (await hasDeadOwner(aside)) await rm(aside, { force: true });
  else await rename(aside, lock);
  return true;
}

/** Distinguishes one holder's lock file from the next; empty if the file is gone. */
async function idOf(lock: string): Promise<string> {
  try {
    const { ino, ctimeNs } = await stat(lock, { bigint: true });
    return `${ino} ${ctimeNs}`;
  } catch {
    return '';
  }
}
