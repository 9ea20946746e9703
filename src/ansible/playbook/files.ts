import { statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { FleetError, type Place, usageError } from '../../core/errors.ts';
import { type FileKind, readRegularFile, textOfFile, userFile } from '../../core/readable.ts';
import { SourceText } from '../../core/source-text.ts';
import { jsonText } from '../../core/whole-number.ts';
import { entriesOf, isFile } from '../inventory/control-machine.ts';
import {
  type Encryption,
  lookAlikesIn,
  plainYamlFile,
  refuseEncrypted,
} from '../inventory/encrypted-file.ts';
import { placesOf } from '../inventory/search-path.ts';
import { isVaultText } from '../inventory/vault.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { isBundledFolder } from './bundled.ts';
import {
  fileMissing,
  playbookEncrypted,
  playbookFileTooLarge,
  playbookNotFile,
  playbookNotText,
  playbookUnreadable,
} from './error-codes.ts';
import { entryOf, type Located, type ReadYamlOptions, readYaml } from './located.ts';

const playbookFile: FileKind = {
  ...userFile,
  tooLarge: playbookFileTooLarge,
  notRegular: playbookNotFile,
  unreadable: playbookUnreadable,
  notText: playbookNotText,
};

/** File systems round timestamps, so a second change within this interval may leave the ctime unchanged. */
const COARSEST_CLOCK_MS = 2000;

interface Read {
  readonly text: string;
  readonly located: Located;
  readonly encryption: Encryption | undefined;
  readonly duplicateKeys: readonly FleetError[];
  /** Changes with the file; `undefined` if that is not certain. */
  readonly version: string | undefined;
}

/** fleet's own playbooks are compiled for every cluster, and parsed once. */
const bundledFiles = new Map<string, Read>();

/** The files that a playbook names. A file is parsed again only if a task has changed it. */
export class PlaybookFiles {
  readonly #read = new Map<string, Read>();
  #onRead: ((path: string, located: Located) => void) | undefined;

  constructor(private readonly options: ReadYamlOptions = {}) {}

  /**
   * @param errors receives the keys that are written twice, so that the rest of the file can be checked too
   * @throws FleetError
   */
  yaml(path: string, namedAt?: Place, errors?: FleetError[]): Located {
    return this.#current(path, namedAt, errors).located;
  }

  /** Like `yaml`, for a file whose values are secret if it is encrypted. @throws FleetError */
  variables(path: string): Pick<Read, 'located' | 'encryption'> {
    return this.#current(path);
  }

  #current(path: string, namedAt?: Place, errors?: FleetError[]): Read {
    let read = this.#read.get(path);
    const version = versionOf(path);
    if (read?.version === undefined || read.version !== version) {
      const text = readText(path, namedAt);
      const known = read ?? bundledFiles.get(path);
      read = {
        ...(text === known?.text ? known : this.#parse(new SourceText(path, text))),
        text,
        version,
      };
      if (isBundledFolder(dirname(path)) && !text.includes('$ANSIBLE_VAULT')) bundledFiles.set(path, read);
      this.#read.set(path, read);
    }
    const [duplicate] = read.duplicateKeys;
    if (errors === undefined && duplicate !== undefined) throw duplicate;
    errors?.push(...read.duplicateKeys);
    this.#onRead?.(path, read.located);
    return read;
  }

  /** Runs `act`. `isCurrent` checks later whether the files that it read are still the same. */
  watching<Value>(act: () => Value): { readonly value: Value; readonly isCurrent: () => boolean } {
    const used = new Map<string, Located>();
    this.#onRead = (path, located) => used.set(path, located);
    try {
      const isCurrent = (): boolean =>
        [...used].every(([path, located]) => isFile(path) && this.yaml(path) === located);
      return { value: act(), isCurrent };
    } finally {
      this.#onRead = undefined;
    }
  }

  #parse(written: SourceText): Omit<Read, 'text' | 'version'> {
    const { file: path } = written;
    const { decrypt } = this.options;
    if (decrypt === undefined && isVaultText(written.text))
      throw usageError({ ...playbookEncrypted({ path }), where: written.place(0) });
    const { source, encryption } = plainYamlFile(written, decrypt);
    const duplicateKeys: FleetError[] = [];
    const located = readYaml(
      source.text,
      path,
      { decrypt, lookAlikes: lookAlikesIn(encryption) },
      duplicateKeys,
    );
    // A list has plays or tasks, whose values could not be kept secret.
    if (located.items !== undefined && encryption !== 'vault' && encryption !== undefined)
      refuseEncrypted(written, encryption);
    return { located, duplicateKeys, encryption };
  }

  /** The position of a variable with a template in the variable files that were read. */
  placeOfVariable(name: string, value: unknown): Place | undefined {
    if (!hasTemplate(value)) return undefined;
    const text = jsonText(value);
    for (const { located } of this.#read.values()) {
      const entry = entryOf(located, name);
      if (entry !== undefined && jsonText(entry.node.value) === text) return entry.node.place;
    }
    return undefined;
  }
}

function versionOf(path: string): string | undefined {
  if (!isFile(path)) return undefined;
  const { dev, ino, size, ctimeMs } = statSync(path);
  return Date.now() - ctimeMs < COARSEST_CLOCK_MS ? undefined : `${dev} ${ino} ${size} ${ctimeMs}`;
}

function readText(path: string, namedAt: Place | undefined): string {
  try {
    return textOfFile(readRegularFile(path, playbookFile), path, playbookFile);
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    const where = namedAt ?? { file: path };
    const code = (error.cause as NodeJS.ErrnoException | undefined)?.code;
    throw code === 'ENOENT' || code === 'ENOTDIR'
      ? missing(path, [], where)
      : usageError({ ...error.toFault(), where });
  }
}

/**
 * The absolute path of a file, from the first directory that has it.
 * @throws FleetError PLAYBOOK_FILE_MISSING with the directories and the most similar name in them
 */
export function locate(name: string, folders: readonly string[], where: Place | undefined): string {
  const candidates = placesOf(name, folders).map((path) => resolve(path));
  const found = candidates.find(isFile);
  if (found !== undefined) return found;
  throw missing(name, candidates, where);
}

function missing(name: string, candidates: readonly string[], where: Place | undefined): FleetError {
  const looked = candidates.length === 0 ? [name] : candidates;
  const neighbours = [...new Set(looked.map((path) => dirname(path)))].flatMap((folder) =>
    entriesOf(folder).map((entry) => join(dirname(name), entry)),
  );
  const others = neighbours.filter((entry) => basename(entry) !== basename(name));
  return usageError({ ...fileMissing({ name, searched: looked, neighbours: others }), where });
}
