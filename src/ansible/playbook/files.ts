import { closeSync, fstatSync, openSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { FleetError, type Place, usageError } from '../../core/errors.ts';
import { explainedError } from '../../core/look-alikes.ts';
import { Secret } from '../../core/secret.ts';
import { SourceText } from '../../core/source-text.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { decodeText, NotText, tidyText } from '../../core/user-text.ts';
import { jsonText } from '../../core/whole-number.ts';
import { entriesOf, isFile } from '../inventory/control-machine.ts';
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

/** Large enough for variable files. A wrong path, such as one of an image, must not fill the memory. */
const largestBytes = 64 * 1024 * 1024;

/** File systems round timestamps, so a second change within this interval may leave the ctime unchanged. */
const COARSEST_CLOCK_MS = 2000;

interface Read {
  readonly text: string;
  readonly located: Located;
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
  readonly #encrypted = new Set<string>();

  constructor(private readonly options: ReadYamlOptions = {}) {}

  /**
   * @param errors receives the keys that are written twice, so that the rest of the file can be checked too
   * @throws FleetError
   */
  yaml(path: string, namedAt?: Place, errors?: FleetError[]): Located {
    let read = this.#read.get(path);
    const version = versionOf(path);
    if (read?.version === undefined || read.version !== version) {
      const text = readText(path, namedAt);
      const known = read ?? bundledFiles.get(path);
      read = { ...(text === known?.text ? known : this.#parse(text, path)), text, version };
      if (isBundledFolder(dirname(path)) && !text.includes('$ANSIBLE_VAULT')) bundledFiles.set(path, read);
      this.#read.set(path, read);
    }
    const [duplicate] = read.duplicateKeys;
    if (errors === undefined && duplicate !== undefined) throw duplicate;
    errors?.push(...read.duplicateKeys);
    this.#onRead?.(path, read.located);
    return read.located;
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

  #parse(written: string, path: string): Pick<Read, 'located' | 'duplicateKeys'> {
    if (isVaultText(written)) this.#encrypted.add(path);
    const text = isVaultText(written) ? this.#open(written, path) : written;
    const duplicateKeys: FleetError[] = [];
    const located = explaining(new SourceText(path, text), () =>
      readYaml(text, path, this.options, duplicateKeys),
    );
    return { located, duplicateKeys };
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

  /** Whether a file that was read is encrypted as a whole, so that its values are secret. */
  isEncrypted(path: string): boolean {
    return this.#encrypted.has(path);
  }

  #open(text: string, path: string): string {
    const where = { file: path, line: 1, column: 1 };
    if (this.options.decrypt === undefined) {
      throw usageError({ ...playbookEncrypted({ path }), where });
    }
    const opened = this.options.decrypt(text, where);
    return tidyText(opened instanceof Secret ? opened.reveal() : String(opened));
  }
}

function versionOf(path: string): string | undefined {
  if (!isFile(path)) return undefined;
  const { dev, ino, size, ctimeMs } = statSync(path);
  return Date.now() - ctimeMs < COARSEST_CLOCK_MS ? undefined : `${dev} ${ino} ${size} ${ctimeMs}`;
}

/** Adds a hint to errors in lines with a look-alike character. */
function explaining<Answer>(source: SourceText, read: () => Answer): Answer {
  try {
    return read();
  } catch (error) {
    throw error instanceof FleetError ? explainedError(error, source) : error;
  }
}

function readText(path: string, namedAt: Place | undefined): string {
  const where = namedAt ?? { file: path };
  let handle: number | undefined;
  try {
    // Checked before it is opened, because opening a FIFO may block.
    if (!statSync(path).isFile()) {
      throw usageError({ ...playbookNotFile({ path }), where });
    }
    handle = openSync(path, 'r');
    const { size } = fstatSync(handle);
    if (size > largestBytes) {
      throw usageError({ ...playbookFileTooLarge({ path, bytes: size, limit: largestBytes }), where });
    }
    const bytes = readFileSync(handle);
    return decodeText(bytes);
  } catch (error) {
    if (error instanceof FleetError) throw error;
    const code = (error as NodeJS.ErrnoException).code;
    if (code === 'ENOENT' || code === 'ENOTDIR') throw missing(path, [], where);
    const problem =
      error instanceof NotText
        ? playbookNotText({ path, notText: error })
        : playbookUnreadable({ path, reason: whyFailed(error) });
    throw usageError({ ...problem, where });
  } finally {
    if (handle !== undefined) closeSync(handle);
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
