import { dirname, join, relative, resolve } from 'node:path';
import { amended, type DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import { FleetError, formatPlace } from '../../core/errors.ts';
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
  /** Why the file, or one that it includes, cannot be read. */
  readonly errors: readonly FleetError[];
}

/** The requirements file in or above these directories that lists a role. */
export function requirementsOfRole(role: string, folders: readonly string[]): string | undefined {
  const listing = requirementsNear(folders).find(({ roles }) => roles.includes(role));
  return listing && shownPath(listing.file);
}

/** A collection that is not installed, with the requirements file in or above these directories that may provide it. */
export function absentCollection(name: string, folders: readonly string[]): AbsentCollection {
  const all = requirementsNear(folders);
  const byName = all.find(({ collections }) => collections.includes(name));
  // Only the download reveals the name of a collection that is listed by its URL.
  const listing = byName ?? all.find(({ collections }) => collections.some((one) => /[/:]/.test(one)));
  return { name, requirements: listing && { file: shownPath(listing.file), listsName: listing === byName } };
}

/** Adds to the error for a missing role or collection that a requirements file in or above these directories cannot be read. */
export function withUnreadableRequirements(
  problem: DeclaredProblem,
  folders: readonly string[],
): DeclaredProblem {
  const [error] = requirementsNear(folders).flatMap(({ errors }) => errors);
  if (error?.where === undefined) return problem;
  const place = formatPlace({ ...error.where, file: shownPath(error.where.file) });
  return amended(problem, ({ message, fix }) => ({
    message: `${message}, and a requirements file that may list it cannot be read: ${place}: ${error.message}`,
    fix: [error.fix, fix].filter((line) => line !== undefined).join('\n'),
  }));
}

/** The directory name that ansible-galaxy gives a role from `SOURCE[,VERSION[,NAME]]`. */
export function roleNameOfSource(written: string): string {
  const [source = '', , name] = written.split(',').map((part) => part.trim());
  if (name !== undefined || !/:\/\/|@/.test(source)) return name ?? source;
  return source.replace(/^.*\//, '').replace(/\.git$|\.tar\.gz$/, '');
}

function shownPath(file: string): string {
  const near = relative(process.cwd(), file);
  return near.startsWith('..') ? file : near;
}

function requirementsNear(folders: readonly string[]): readonly Requirements[] {
  return [...new Set(folders.flatMap(foldersAbove))]
    .flatMap((folder) => USUAL_FILES.map((name) => join(folder, name)))
    .filter(isFile)
    .map((file) => {
      const errors: FleetError[] = [];
      const content = contentOf(file, errors);
      return {
        file,
        errors,
        roles: entriesIn(content, 'roles').flatMap((entry) => roleNamesOf(entry, errors, file)),
        collections: entriesIn(content, 'collections').map((entry) =>
          String(isDict(entry) ? (entry.name ?? entry.source) : entry),
        ),
      };
    });
}

/** An invalid file lists nothing. Duplicate keys are accepted, as by ansible-galaxy. */
function contentOf(file: string, errors: FleetError[]): unknown {
  try {
    return new PlaybookFiles().yaml(file, undefined, []).value;
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    errors.push(error);
    return undefined;
  }
}

/** The older format is a list of roles. */
function entriesIn(content: unknown, kind: 'roles' | 'collections'): readonly unknown[] {
  const entries = isDict(content) ? content[kind] : kind === 'roles' ? content : undefined;
  return Array.isArray(entries) ? entries : [];
}

/** @param file `undefined` in an included file, whose own includes are not followed */
function roleNamesOf(entry: unknown, errors: FleetError[], file?: string): readonly string[] {
  if (!isDict(entry)) return [roleNameOfSource(String(entry))];
  if (typeof entry.include !== 'string')
    return [roleNameOfSource(String(entry.role ?? entry.name ?? entry.src))];
  if (file === undefined) return [];
  const included = [resolve(entry.include), resolve(dirname(file), entry.include)].find(isFile);
  return included === undefined
    ? []
    : entriesIn(contentOf(included, errors), 'roles').flatMap((one) => roleNamesOf(one, errors));
}
