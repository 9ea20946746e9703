import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { TarError } from '../../core/archives/tar.ts';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { inspectStream } from '../snapshots/inspect-stream.ts';
import { tokenThatOpens } from '../snapshots/known-tokens.ts';
import { fileKeyOf, readLocalSnapshot } from '../snapshots/local-snapshot.ts';
import { openToken, type TokenKeys, withoutEncryptedSuffix } from '../snapshots/sealed-token.ts';
import type { Content, Part } from '../volumes/rules/refill.ts';
import { type Backup, type Copy, damagedFile, requireIntact } from './folder.ts';
import { type BackupFile, filesOfVolume, labelOf } from './format.ts';
import { VolumeCheck } from './volume-check.ts';

/**
 * Reads the files of backups with their key, for `verify` and for a restore. Each file's checksum and key are checked once.
 * All methods throw FleetError BACKUP_DAMAGED, NO_PASSPHRASE or PASSPHRASE_WRONG.
 */
export class OpenFiles {
  /** By path. */
  readonly #fileKeys = new Map<string, Secret>();
  readonly #intact = new Set<string>();

  constructor(private readonly keys: TokenKeys) {}

  async token(backup: Backup): Promise<Secret> {
    await requireIntact(backup, backup.token);
    return openToken(join(backup.path, backup.token.name), this.keys);
  }

  /** For a restore that may need no file. A damaged token does not hold it up. @param requiresKey the user has named one */
  async checkKey(backup: Backup, requiresKey: boolean): Promise<void> {
    const tolerated = ['BACKUP_DAMAGED', ...(requiresKey ? [] : ['NO_PASSPHRASE'])];
    await this.token(backup).catch((error: unknown) => {
      if (!(error instanceof FleetError && tolerated.includes(error.code))) throw error;
    });
  }

  /** Reads it to its end. With an external database there is only the token. */
  async checkSnapshot(backup: Backup): Promise<void> {
    const { snapshot } = backup;
    if (snapshot === undefined) return void (await this.token(backup));
    const content = await inspectStream(withoutEncryptedSuffix(snapshot.name), this.#read(backup, snapshot));
    if (content.isDamaged) throw damagedFile(join(backup.path, snapshot.name), 'k3s could not restore it');
    if (tokenThatOpens(content, [await this.token(backup)]) === undefined)
      throw damagedFile(join(backup.path, backup.token.name), 'it is not the token of the snapshot');
  }

  /** Checks the checksums and the key, which takes a fraction of the time for `checkVolume`. */
  async openVolume({ backup, saved }: Copy): Promise<void> {
    for (const file of filesOfVolume(saved)) {
      await this.#requireIntact(backup, file, labelOf(saved));
      await this.#keyOf(backup, file, labelOf(saved));
    }
  }

  /** Reads all parts as a restore does, and keeps nothing. */
  async checkVolume(copy: Copy): Promise<void> {
    const { archive, secondPass } = this.contentOf(copy);
    for (const { read } of secondPass === undefined
      ? [archive]
      : [archive, secondPass.keep, secondPass.changes])
      for await (const _chunk of read());
  }

  /** The parts must be read in their order. The last one fails at its end if they do not fit together. */
  contentOf({ backup, saved }: Copy): Content {
    const { isGnu, archive, secondPass } = saved;
    const check = new VolumeCheck();
    const plainText = (file: BackupFile): AsyncIterable<Buffer> => this.#read(backup, file, labelOf(saved));
    const part = (name: 'archive' | 'keep' | 'changes', file: BackupFile): Part => ({
      sizeBytes: file.sizeBytes,
      async *read() {
        try {
          yield* check[name](plainText(file));
          if (file === filesOfVolume(saved).at(-1)) check.finish(saved);
        } catch (error) {
          if (!(error instanceof TarError)) throw error;
          throw damagedFile(join(backup.path, file.name), error.reason, labelOf(saved));
        }
      },
    });
    return {
      isGnu,
      archive: part('archive', archive),
      secondPass: secondPass && {
        keep: part('keep', secondPass.keep),
        changes: part('changes', secondPass.changes),
      },
    };
  }

  /** Takes the checksum on the way, unless it is known. */
  async *#read(backup: Backup, file: BackupFile, claim?: string): AsyncGenerator<Buffer> {
    const path = join(backup.path, file.name);
    const key = await this.#keyOf(backup, file, claim);
    const hash = this.#intact.has(path) ? undefined : createHash('sha256');
    try {
      yield* readLocalSnapshot(path, key, hash);
    } catch (error) {
      throw await this.#causeOf(error, backup, file, claim);
    }
    if (hash?.digest('hex') !== file.sha256) await this.#requireIntact(backup, file, claim);
  }

  async #keyOf(backup: Backup, file: BackupFile, claim: string | undefined): Promise<Secret> {
    const path = join(backup.path, file.name);
    const known = this.#fileKeys.get(path);
    if (known !== undefined) return known;
    try {
      const key = await fileKeyOf(path, this.keys);
      if (key === undefined) throw damagedFile(path, 'it is not encrypted', claim);
      this.#fileKeys.set(path, key);
      return key;
    } catch (error) {
      throw await this.#causeOf(error, backup, file, claim);
    }
  }

  /** A damaged file is not blamed on the key. */
  async #causeOf(
    error: unknown,
    backup: Backup,
    file: BackupFile,
    claim: string | undefined,
  ): Promise<unknown> {
    await this.#requireIntact(backup, file, claim);
    const isDamage = error instanceof FleetError && error.code === 'SNAPSHOT_DAMAGED';
    return isDamage ? damagedFile(join(backup.path, file.name), 'it cannot be decrypted', claim) : error;
  }

  async #requireIntact(backup: Backup, file: BackupFile, claim: string | undefined): Promise<void> {
    const path = join(backup.path, file.name);
    if (!this.#intact.has(path)) await requireIntact(backup, file, claim);
    this.#intact.add(path);
  }
}
