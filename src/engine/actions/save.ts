import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import {
  access,
  chmod,
  constants,
  copyFile,
  type FileHandle,
  open,
  readFile,
  readlink,
  realpath,
  rm,
  stat,
} from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { FleetError, usageError } from '../../core/errors.ts';
import { excludeFromGit } from '../../core/git-exclude.ts';
import { replaceFile } from '../../core/local-system.ts';
import { removeAtExit } from '../../core/remove-at-exit.ts';
import { reveal, Secret } from '../../core/secrets/secret.ts';
import { makePrivateFolder } from '../../core/state-folder.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { decodeWhole } from '../../core/user-text.ts';
import type { Save } from '../action.ts';
import { fileUnwritable, linkIntoMissingDirectory, linkLoop } from './error-codes.ts';
import { withFileLock } from './file-lock.ts';

export async function saveFile({ path, mode, content, backup, isPrivate }: Save): Promise<void> {
  if (typeof content !== 'function') {
    const bytes = content instanceof Uint8Array ? content : reveal(content);
    return writeWhole(path, mode, (file) => file.writeFile(bytes), { backup, isPrivate });
  }
  makePrivateFolder(dirname(path));
  const target = await linkTarget(path);
  await withFileLock([path, target], async () => {
    const text = reveal(content(await currentText(target)));
    await writeWhole(path, mode, (file) => file.writeFile(text), { backup, isPrivate, keepsAccess: true });
  });
}

async function currentText(path: string): Promise<Secret | undefined> {
  const there = await unlessMissing(readFile(path));
  return there && new Secret(decodeWhole(there));
}

async function unlessMissing<Value>(answer: Promise<Value>): Promise<Value | undefined> {
  return answer.catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
}

interface Kept {
  /** Whether the old file stays beside the path, as `PATH.bak`. */
  readonly backup?: boolean | undefined;
  /** Whether an existing file keeps its mode and its owner. */
  readonly keepsAccess?: boolean;
  /** See `Save`. */
  readonly isPrivate?: boolean | undefined;
}

/**
 * Writes a file on the control node atomically: a temporary file beside it, with its final mode, is filled, flushed and renamed. Symlinks
 * are followed. Missing directories are created with mode 0700.
 * @throws FleetError FILE_UNWRITABLE, or whatever FleetError `fill` throws
 */
export async function writeWhole(
  path: string,
  mode: string,
  fill: (file: FileHandle) => Promise<void>,
  { backup = false, keepsAccess = false, isPrivate = false }: Kept = {},
): Promise<void> {
  const target = await linkTarget(path);
  const temporary = `${target}.fleet-${randomBytes(6).toString('hex')}~`;
  const forget = removeAtExit(temporary);
  let isOpen = false;
  try {
    makePrivateFolder(dirname(target));
    const old = await unlessMissing(stat(target));
    // A rename would replace a file that its owner has made read-only.
    if (old !== undefined) await access(target, constants.W_OK);
    if (isPrivate) await protect(path, target);
    if (old !== undefined && backup) {
      if (isPrivate)
        await writeWhole(`${path}.bak`, mode, async (file) => file.writeFile(await readFile(target)));
      else await copyFile(target, `${path}.bak`);
    }
    const file = await open(temporary, 'wx', Number.parseInt(mode, 8));
    isOpen = true;
    try {
      if (old !== undefined && keepsAccess) {
        if (old.uid !== process.getuid?.() || old.gid !== process.getgid?.())
          // Only root may change the owner.
          await file.chown(old.uid, old.gid).catch(() => {});
        await file.chmod(old.mode & (isPrivate ? 0o700 : 0o777));
      }
      await fill(file);
      await file.sync();
    } finally {
      await file.close();
    }
    await putInPlace(temporary, target);
  } catch (cause) {
    // Fails too if the directory could not be created.
    await rm(temporary, { force: true }).catch(() => {});
    if (isOpen && cause instanceof FleetError) throw cause;
    throw usageError({
      ...fileUnwritable({ path, target, reason: whyFailed(cause) }),
      where: { file: path },
      cause,
    });
  } finally {
    forget();
  }
}

/** Before anything is written. The backup may be from an earlier run, and may be missing or another user's. */
async function protect(path: string, target: string): Promise<void> {
  excludeFromGit(target);
  excludeFromGit(target, '.fleet-*~');
  excludeFromGit(path, '.bak*');
  await chmod(`${path}.bak`, 0o600).catch(() => {});
}

async function putInPlace(temporary: string, target: string): Promise<void> {
  try {
    await replaceFile(temporary, target);
  } catch (error) {
    // A file that is mounted into a container cannot be replaced, only written to.
    if ((error as NodeJS.ErrnoException).code !== 'EBUSY') throw error;
    await copyFile(temporary, target);
    await rm(temporary);
  }
}

/** The same limit as in Linux. */
const maxLinks = 40;

/**
 * Resolves the symlinks of a path. The target itself may be missing, if the link was created first.
 * @throws FleetError LINK_BROKEN for a symlink loop, or a link into a missing directory
 */
async function linkTarget(path: string): Promise<string> {
  let at = path;
  for (let links = 0; links <= maxLinks; links += 1) {
    const link = await readlink(at).catch(() => undefined);
    if (link === undefined) return at;
    // `..` in a link is relative to the real directory, which another link may hide.
    at = resolve(await realpath(dirname(at)), link);
    const folder = dirname(at);
    if (!existsSync(folder))
      throw usageError({
        ...linkIntoMissingDirectory({ path, target: at, directory: folder }),
        where: { file: path },
      });
  }
  throw usageError({ ...linkLoop({ path }), where: { file: path } });
}
