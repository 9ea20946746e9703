import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Secret } from '../../core/secrets/secret.ts';
import { truthOf } from '../../core/truth.ts';
import { decodeWhole, NotText, tidyText } from '../../core/user-text.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { decodeBytes } from '../jinja/encodings.ts';
import { TemplateError } from '../jinja/error.ts';
import { toText } from '../jinja/python-text.ts';
import type { Lookup } from '../jinja/scope.ts';
import { dictEntries, dictGet, dictKeys, isMapping, isTrue } from '../jinja/value.ts';
import { matching, stateOf } from './control-machine.ts';
import { iniLookup } from './ini-lookup.ts';
import { basesOfTask, placesOf, searchFolders } from './search-path.ts';
import { isVaultText, type Vault } from './vault.ts';

const MAX_FILE_BYTES = 16 * 1024 * 1024;

type Files = Pick<ControlMachine, 'stateOf' | 'matching' | 'environment'>;

const localFiles: Files = { stateOf, matching, environment: process.env };

function isFileOf(files: Files): (path: string) => boolean {
  return (path) => files.stateOf(path).kind === 'file';
}

/** The files that match a pattern, from the first folder that has any. */
export function filesMatching(
  pattern: string,
  folders: readonly string[],
  files: Files = localFiles,
): readonly string[] {
  const found = placesOf(pattern, folders, files.environment).map((place) =>
    files.matching(place).filter(isFileOf(files)),
  );
  return found.find((paths) => paths.length > 0) ?? [];
}

/** The first file or directory that exists, or nothing if one of the terms says `skip: true`. @throws TemplateError if there is none */
export function firstFound(
  terms: readonly unknown[],
  folders: readonly string[],
  files: Files = localFiles,
): readonly string[] {
  const names = terms.flat().flatMap(namesToTry);
  const path = names
    .flatMap((name) => placesOf(name, folders, files.environment))
    .find((place) => files.stateOf(place).kind !== 'missing');
  if (path !== undefined) return [path];
  if (terms.flat().some((term) => isMapping(term) && truthOf(dictGet(term, 'skip')) === true)) return [];
  throw new TemplateError('failed', `first_found found none of ${names.slice(0, 6).join(', ')}`);
}

/** Merges the named arguments of `first_found` into each of its terms. */
function withOptions(
  terms: readonly unknown[],
  options: Readonly<Record<string, unknown>>,
): readonly unknown[] {
  if (terms.length === 0) return [options];
  return terms.map((term) => ({
    ...options,
    ...(isMapping(term) ? Object.fromEntries(dictEntries(term)) : { files: [term] }),
  }));
}

/** The names in one term of `first_found`: a name, or `files` below `paths`. */
function namesToTry(term: unknown): readonly string[] {
  if (!isMapping(term)) return [toText(term)];
  const unknown = dictKeys(term).find((key) => key !== 'files' && key !== 'paths' && key !== 'skip');
  if (unknown !== undefined)
    throw new TemplateError('failed', `first_found has no option '${toText(unknown)}'`);
  const listOf = (key: string, separators: RegExp): readonly string[] =>
    [dictGet(term, key) ?? []]
      .flat()
      .flatMap((value) => toText(value).split(separators))
      .filter((name) => name !== '');
  // A colon also follows a drive letter on Windows.
  const [files, paths] = [listOf('files', /[,;]/), listOf('paths', /[,;]|(?<!(?:^|[,;:])[A-Za-z]):/)];
  return paths.length === 0 ? files : paths.flatMap((path) => files.map((name) => join(path, name)));
}

/**
 * The lookups that read environment variables and files on the control node. Templates can access nothing else. Files are
 * searched in the task's directories first, then in `folders`.
 */
export function lookupsOf(
  control: ControlMachine,
  folders: readonly string[],
  vault: Vault,
): ReadonlyMap<string, Lookup> {
  type Variable = (name: string) => unknown;
  const foldersFor = (variable: Variable): readonly string[] =>
    searchFolders([...basesOfTask(variable), ...folders], 'files');
  const pathOf = (name: string, variable: Variable): string => {
    const places = placesOf(name, foldersFor(variable), control.environment);
    return places.find(isFileOf(control)) ?? places.at(-1) ?? '';
  };
  const contents = (change: (text: string, options: ReadonlyMap<string, unknown>) => string): Lookup => {
    return (terms, options, variable) =>
      terms.map((term) => {
        const { text, encrypted } = contentOf(pathOf(toText(term), variable), vault);
        return encrypted ? new Secret(change(text, options)) : change(text, options);
      });
  };
  return new Map<string, Lookup>([
    [
      'env',
      (terms, options) =>
        terms.map(
          (term) => control.environment[toText(term).split(' ')[0] ?? ''] ?? options.get('default') ?? '',
        ),
    ],
    [
      'file',
      contents((text, options) => {
        const content = isTrue(options.get('rstrip') ?? true) ? text.trimEnd() : text;
        return isTrue(options.get('lstrip') ?? false) ? content.trimStart() : content;
      }),
    ],
    ['unvault', contents((text) => text)],
    [
      'ini',
      (terms, options, variable) =>
        iniLookup(terms, options, (name, encoding) => {
          const decode = (bytes: Buffer): string =>
            /^utf-?8$/i.test(encoding) ? textOf(bytes) : decodeBytes(bytes, encoding);
          const { text, encrypted } = contentOf(pathOf(name, variable), vault, 'ini', decode);
          return { text: tidyText(text), encrypted };
        }),
    ],
    [
      'fileglob',
      (terms, _options, variable) =>
        terms.flatMap((term) => filesMatching(toText(term), foldersFor(variable), control)),
    ],
    [
      'first_found',
      (terms, options, variable) =>
        firstFound(withOptions(terms, Object.fromEntries(options)), foldersFor(variable), control),
    ],
  ]);
}

/** Also decodes UTF-16, in which PowerShell saves keys. Invalid bytes are replaced, as in every template. */
function textOf(bytes: Buffer): string {
  try {
    return decodeWhole(bytes);
  } catch (error) {
    if (error instanceof NotText) return bytes.toString('utf8');
    throw error;
  }
}

/** The text of a file, not decrypted. @throws TemplateError */
export function plainText(path: string, lookup = 'file', decode = textOf): string {
  try {
    const found = statSync(path);
    if (!found.isFile()) throw new TemplateError('failed', `lookup('${lookup}'): ${path} is not a file`);
    if (found.size > MAX_FILE_BYTES)
      throw new TemplateError('failed', `lookup('${lookup}'): ${path} is larger than 16 MiB`);
    return decode(readFileSync(path));
  } catch (error) {
    if (error instanceof TemplateError) throw error;
    throw new TemplateError('failed', `lookup('${lookup}') cannot read ${path}`);
  }
}

function contentOf(
  path: string,
  vault: Vault,
  lookup?: string,
  decode?: (bytes: Buffer) => string,
): { readonly text: string; readonly encrypted: boolean } {
  const text = plainText(path, lookup, decode);
  if (!isVaultText(text)) return { text, encrypted: false };
  return { text: vault.decrypt(text, { file: path, line: 1 }).reveal(), encrypted: true };
}
