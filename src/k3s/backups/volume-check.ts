import { TarError } from '../../core/archives/tar.ts';
import { type Member, soundArchive } from './archive-reader.ts';
import type { SavedVolume } from './format.ts';
import { NameTable } from './name-table.ts';

/** What is known of a name. The first three are its kind in the first pass. */
const flag = { file: 1, directory: 2, torn: 4, keptFile: 8, keptDirectory: 16, changed: 32 } as const;

/**
 * Checks the parts of one volume as they pass, in the order of the methods: `save` before the encryption, `verify` and `restore` after the
 * decryption. Each method yields what may be stored or unpacked, and may be repeated. No error has the name of a user's file.
 * @throws TarError
 */
export class VolumeCheck {
  #names = new NameTable();
  #first = { entries: 0, files: 0 };
  #kept: { entries: number; files: number } | undefined;
  #changedFiles = 0;
  /** The kept directories that no archive has had so far. */
  #lacking = new Set<string>();

  /** @param onMember gets the members that are whole */
  async *archive(chunks: AsyncIterable<Buffer>, onMember?: (member: Member) => void): AsyncGenerator<Buffer> {
    const [names, first] = [new NameTable(), { entries: 0, files: 0 }];
    [this.#names, this.#first] = [names, first];
    yield* soundArchive(chunks, (member) => {
      const { name, kind } = member;
      requirePlace(names, member, flag.directory, flag.file | flag.torn);
      const own = kind === 'directory' ? flag.directory : kind === 'torn' ? flag.torn : flag.file;
      // A name that is deleted and made again while tar reads its directory may come twice.
      const before = names.add(name, own);
      if (before !== 0 && (before === flag.directory) !== (own === flag.directory))
        throw new TarError('it has a name both as a directory and as a file');
      if (kind === 'torn') return;
      first.entries += 1;
      if (kind !== 'directory') first.files += 1;
      onMember?.(member);
    });
    if (names.flagsOf('.') !== flag.directory) throw new TarError('it is empty');
  }

  /** The names that stay of the first pass, each before a zero byte. All directories are among them, with a final `/`. */
  async *keep(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const kept = { entries: 0, files: 0 };
    let rest = '';
    for await (const chunk of chunks) {
      const names = `${rest}${chunk.toString('latin1')}`.split('\0');
      rest = names.pop() ?? '';
      for (const name of names) {
        kept.entries += 1;
        if (name.endsWith('/')) this.#keepDirectory(name.slice(0, -1));
        else if ((this.#names.add(name, flag.keptFile) & (flag.file | flag.torn)) === flag.file)
          kept.files += 1;
        else throw new TarError('the first pass lacks a file that the second pass relies on');
      }
      yield chunk;
    }
    if (rest !== '') throw new TarError('the list of its names ends too early');
    this.#kept = kept;
  }

  #keepDirectory(name: string): void {
    if ((this.#names.add(name, flag.keptDirectory) & flag.directory) === 0) this.#lacking.add(name);
  }

  async *changes(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    this.#changedFiles = 0;
    yield* soundArchive(chunks, (member) => {
      const { name, kind } = member;
      if (kind === 'torn') throw new TarError('a file has changed during the pause');
      requirePlace(this.#names, member, flag.keptDirectory, flag.changed);
      const kept = this.#names.add(name, flag.changed) & (flag.keptFile | flag.keptDirectory);
      if (kept !== (kind === 'directory' ? flag.keptDirectory : 0))
        throw new TarError('its two passes contradict each other');
      if (kind === 'directory') this.#lacking.delete(name);
      else this.#changedFiles += 1;
    });
  }

  /** After the last part. @param listed what the node has counted at the moment of the copy */
  finish(listed: Pick<SavedVolume, 'entries' | 'files'>): void {
    const { entries, files } = this.#kept ?? this.#first;
    const found = entries + this.#changedFiles - this.#lacking.size;
    if (found !== listed.entries || files + this.#changedFiles !== listed.files)
      throw new TarError(`it has ${found} entries, which are not the ${listed.entries} of the volume`);
  }
}

/** tar can make an entry only in a directory, and a hard link only to a file that it has made. No name leaves the volume. */
function requirePlace(
  names: NameTable,
  { name, kind, target }: Member,
  parent: number,
  linked: number,
): void {
  const slash = name.lastIndexOf('/');
  const isPlaced =
    name === '.' || (!/\/\.{0,2}$/.test(name) && slash > 0 && names.flagsOf(name.slice(0, slash)) & parent);
  if (!isPlaced) throw new TarError('it has an entry without its directory');
  if (kind === 'hard link' && (names.flagsOf(target) & linked) === 0)
    throw new TarError('it has a hard link without its file');
}
