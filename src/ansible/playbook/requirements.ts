import { dirname, join, relative, resolve } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { ifReadable } from '../../core/or-else.ts';
import { isFile } from '../inventory/control-machine.ts';
import type { AbsentCollection } from './error-codes.ts';
import { PlaybookFiles } from './files.ts';
import { foldersAbove } from './playbook-folder.ts';

const USUAL_FILES = ['', 'roles', 'collections', 'meta'].flatMap((folder) =>
  ['requirements.yml', 'requirements.yaml'].map((name) => join(folder, name)),
);

/** A requirements file of ansible-galaxy. */
interface Requirements {
  readonly file: string;
  readonly roles: readonly string[];
  /** Names, or the URLs and paths of collections that do not come from Galaxy. */
  readonly collections: readonly string[];
}

/** The requirements file in or above these directories that lists a role. */
export function requirementsOfRole(role: string, folders: readonly string[]): string | undefined {
  const listing = requirementsNear(folders).find(({ roles }) => roles.includes(role));
  return listing && shownPath(listing);
}

/** A collection that is not installed, with the requirements file in or above these directories that may provide it. */
export function absentCollection(name: string, folders: readonly string[]): AbsentCollection {
  const all = requirementsNear(folders);
  const byName = all.find(({ collections }) => collections.includes(name));
  // Only the download reveals the name of a collection that is listed by its URL.
  const listing = byName ?? all.find(({ collections }) => collections.some((one) => /[/:]/.test(one)));
  return { name, requirements: listing && { file: shownPath(listing), listsName: listing === byName } };
}

/** The directory name that ansible-galaxy gives a role from `SOURCE[,VERSION[,NAME]]`. */
export function roleNameOfSource(written: string): string {
  const [source = '', , name] = written.split(',').map((part) => part.trim());
  if (name !== undefined || !/:\/\/|@/.test(source)) return name ?? source;
  return source.replace(/^.*\//, '').replace(/\.git$|\.tar\.gz$/, '');
}

function shownPath({ file }: Requirements): string {
  const near = relative(process.cwd(), file);
  return near.startsWith('..') ? file : near;
}

function requirementsNear(folders: readonly string[]): readonly Requirements[] {
  return [...new Set(folders.flatMap(foldersAbove))]
    .flatMap((folder) => USUAL_FILES.map((name) => join(folder, name)))
    .filter(isFile)
    .map((file) => {
      const content = contentOf(file);
      return {
        file,
        roles: entriesIn(content, 'roles').flatMap((entry) => roleNamesOf(entry, file)),
        collections: entriesIn(content, 'collections').map((entry) =>
          String(isDict(entry) ? (entry.name ?? entry.source) : entry),
        ),
      };
    });
}

/** An invalid file lists nothing: ansible-galaxy reports it. */
function contentOf(file: string): unknown {
  return ifReadable(() => new PlaybookFiles().yaml(file).value);
}

/** The older format is a list of roles. */
function entriesIn(content: unknown, kind: 'roles' | 'collections'): readonly unknown[] {
  const entries = isDict(content) ? content[kind] : kind === 'roles' ? content : undefined;
  return Array.isArray(entries) ? entries : [];
}

/** @param file `undefined` in an included file, whose own includes are not followed */
function roleNamesOf(entry: unknown, file?: string): readonly string[] {
  if (!isDict(entry)) return [roleNameOfSource(String(entry))];
  if (typeof entry.include !== 'string')
    return [roleNameOfSource(String(entry.role ?? entry.name ?? entry.src))];
  if (file === undefined) return [];
  const included = [resolve(entry.include), resolve(dirname(file), entry.include)].find(isFile);
  return included === undefined
    ? []
    : entriesIn(contentOf(included), 'roles').flatMap((one) => roleNamesOf(one));
}
