import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { TarError } from '../../core/archives/tar.ts';
import { FleetError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { makeFolder } from '../../core/make-folder.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { fileUnwritable } from '../../engine/actions/error-codes.ts';
import { localFile } from '../../engine/transfer/local-file.ts';
import type { EncryptionKeys } from '../snapshots/age-thread/messages.ts';
import { throughAge } from '../snapshots/age-thread/through-age.ts';
import { sealToken } from '../snapshots/sealed-token.ts';
import { type Backup, wrongSizes } from './folder.ts';
import { type BackupFile, type BackupIndex, backupName, indexName, indexText } from './format.ts';

const unfinished = '.unfinished-';

/** No save is silent for so long: each of its scripts has a deadline. */
const abandonedAfterMs = 86_400_000;

const flushEveryBytes = 128 * 1024 * 1024;

/** A backup that is being written. It is hidden until it is finished. */
export class NewFolder {
  readonly path: string;
  readonly #keys: EncryptionKeys;

  /**
   * @param parent the directory of the cluster
   * @param cluster its ID
   * @throws FleetError FOLDER_UNMAKABLE
   */
  constructor(
    private readonly parent: string,
    private readonly cluster: string,
    runId: string,
    keys: EncryptionKeys,
  ) {
    this.#keys = keys;
    this.path = join(parent, `${unfinished}${cluster}-${runId}`);
    makeFolder(this.path, 0o700);
  }

  /**
   * Deletes what killed runs have left. The caller has the lock of the cluster, so no other save of it runs on any machine. Another cluster
   * with the same name may be saving here.
   */
  async removeOthers(): Promise<void> {
    const others = (await readdir(this.parent)).filter((name) => name.startsWith(unfinished));
    for (const path of others.map((name) => join(this.parent, name))) {
      const isOwn = basename(path).startsWith(`${unfinished}${this.cluster}-`);
      if (path !== this.path && (isOwn || (await isAbandoned(path).catch(() => false))))
        // That of another account stays, and keeps no backup from being saved.
        await rm(path, { recursive: true, force: true }).catch(() => {});
    }
  }

  /** No plain text reaches the disk. @throws FleetError FILE_UNWRITABLE */
  add(name: string, chunks: AsyncIterable<Buffer>): Promise<BackupFile> {
    return this.#writing(name, async (path) => {
      const hash = createHash('sha256');
      let sizeBytes = 0;
      const file = await open(path, 'wx', 0o600);
      // Meanwhile, so that little is left for the end. An error of a flush is reported only once.
      let flushed = Promise.resolve();
      async function* summed(sealed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
        for await (const chunk of sealed) {
          hash.update(chunk);
          sizeBytes += chunk.length;
          if (sizeBytes % flushEveryBytes < chunk.length) {
            await flushed;
            flushed = file.datasync();
            flushed.catch(() => {});
          }
          yield chunk;
        }
        await flushed;
      }
      const output = file.createWriteStream({ flush: true, highWaterMark: 4 * 1024 * 1024 });
      await pipeline(summed(throughAge(this.#keys, chunks)), output);
      return { name, sizeBytes, sha256: hash.digest('hex') };
    });
  }

  /** In the form of the token beside a snapshot. @throws FleetError FILE_UNWRITABLE */
  addToken(name: string, token: Secret): Promise<BackupFile> {
    return this.#writing(name, async (path) => {
      await writeFile(path, await sealToken(token, this.#keys), { mode: 0o600, flush: true });
      return this.describe(name);
    });
  }

  /** For a file that something else has written into it. */
  async describe(name: string): Promise<BackupFile> {
    const { size, sha256 } = await localFile(join(this.path, name));
    return { name, sizeBytes: size, sha256 };
  }

  async remove(name: string): Promise<void> {
    await rm(join(this.path, name), { force: true });
  }

  /** The backup is on the disk afterwards, so that older ones may go. */
  finish(content: Omit<BackupIndex, 'name'>): Promise<Backup> {
    return this.#writing(indexName, async (indexPath) => {
      const stem = backupName(new Date(content.createdAt));
      let name = stem;
      for (let number = 2; existsSync(join(this.parent, name)); number += 1) name = `${stem}-${number}`;
      const index = { name, ...content };
      const [lost] = wrongSizes(this.path, index);
      if (lost !== undefined) throw new Error(`${lost} was changed or deleted meanwhile`);
      await writeFile(indexPath, indexText(index), { mode: 0o600, flush: true });
      const path = join(this.parent, name);
      await flushFolder(this.path);
      await replaceFile(this.path, path);
      await flushFolder(this.parent);
      return { ...index, path, damaged: [] };
    });
  }

  /** Does nothing after `finish`. */
  async discard(): Promise<void> {
    await rm(this.path, { recursive: true, force: true, maxRetries: 3 });
  }

  async #writing<Result>(name: string, write: (path: string) => Promise<Result>): Promise<Result> {
    const path = join(this.path, name);
    try {
      return await write(path);
    } catch (cause) {
      if (cause instanceof TarError) throw cause;
      throw new FleetError({ ...fileUnwritable({ path, target: path, reason: whyFailed(cause) }), cause });
    }
  }
}

async function isAbandoned(folder: string): Promise<boolean> {
  const paths = [folder, ...(await readdir(folder)).map((name) => join(folder, name))];
  const times = await Promise.all(paths.map(async (path) => (await stat(path)).mtimeMs));
  return Date.now() - Math.max(...times) > abandonedAfterMs;
}

/** Windows and some network file systems cannot flush a directory. */
async function flushFolder(path: string): Promise<void> {
  const folder = await open(path).catch(() => undefined);
  await folder?.sync().catch(() => {});
  await folder?.close();
}
