import { existsSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import type { ErrorCode } from '../../core/declare-error.ts';
import { usageError } from '../../core/errors.ts';
import { expandHome } from '../../core/local-system.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { TemplateError } from '../jinja/error.ts';
import { entriesOf, isFolder, realPath, stateOf } from './control-machine.ts';
import { directoryTooLarge, programNotRun, symlinkOutside } from './error-codes.ts';
import type { InventoryFiles } from './inventory-files.ts';

/** Symlinks can make a small directory tree infinite. */
const MAX_ENTRIES = 20_000;

/**
 * Confines an unreviewed inventory to its project: no programs, no files outside it and no environment variables. Errors quote
 * invalid values, and the log of a pull request may be public.
 */
export class Confinement {
  /** The project directories, as given and with symlinks resolved. */
  readonly #projects: readonly string[];

  /** @param namedPaths the inventories and directories from the command line */
  constructor(namedPaths: readonly string[], cwd: string) {
    const folders = namedPaths.map((path) => resolve(cwd, expandHome(path)));
    const projects = folders.map((path) => projectOf(isFolder(path) ? path : dirname(path)));
    this.#projects = [...new Set(projects.flatMap((folder) => [folder, realPath(folder)]))];
  }

  files(inner: InventoryFiles): InventoryFiles {
    return {
      ...inner,
      read: async (path) => inner.read(this.#checked(path)),
      list: async (folder) => inner.list(this.#checked(folder)),
      run: async (program, _args, purpose) => {
        throw usageError(programNotRun({ purpose, program }));
      },
    };
  }

  machine(inner: ControlMachine): ControlMachine {
    const within = (path: string): string => {
      if (this.#isInside(realPath(path))) return path;
      throw new TemplateError('barred', `it needs ${path}, which is outside of the project`);
    };
    return {
      ...inner,
      environment: new Proxy(inner.environment, {
        get: (_environment, name) => {
          throw new TemplateError('barred', `it needs the environment variable ${String(name)}`);
        },
      }),
      stateOf: (path) => inner.stateOf(within(path)),
      realPath: (path) => inner.realPath(within(path)),
      matching: (pattern) => {
        within(pattern.replace(/[^/]*[*?[][\s\S]*$/, ''));
        return inner.matching(pattern).map(within);
      },
    };
  }

  /**
   * Whether reading the first existing candidate would leave the project, including through a symlink in a directory. Nothing
   * outside is accessed, so the result does not reveal which files exist there.
   * @throws FleetError FILE_UNREADABLE for a directory with too many entries
   */
  leadsOutside(candidates: readonly string[]): boolean {
    // With `..` after a link, the file that is read depends on who resolves the path.
    if (candidates.some((path) => realPath(path) !== realPath(resolve(path)))) return true;
    const found = candidates.find((path) => !this.#isInside(realPath(path)) || existsSync(path));
    if (found === undefined) return false;
    const paths = [found];
    for (const path of paths) {
      const real = realPath(path);
      if (!this.#isInside(real) || stateOf(real).kind === 'other') return true;
      if (isFolder(real))
        for (const name of entriesOf(real))
          if (name !== '.git' || stateOf(join(real, name)).isLink) paths.push(join(real, name));
      if (paths.length > MAX_ENTRIES)
        throw usageError(directoryTooLarge({ path: found, limit: MAX_ENTRIES }));
    }
    return false;
  }

  /** A path given by the user may be anywhere, but a symlink inside a project must not point outside it. */
  #checked(path: string): string {
    const full = resolve(path);
    if (!this.#isBelowProject(full) || this.#isInside(realPath(full))) return path;
    throw usageError({ ...symlinkOutside({ path }), where: { file: path } });
  }

  /** `.git` contains the credentials with which a CI pipeline cloned the project. */
  #isInside(path: string): boolean {
    return this.#isBelowProject(path) && !path.split(sep).includes('.git');
  }

  #isBelowProject(path: string): boolean {
    return this.#projects.some((folder) => path === folder || path.startsWith(join(folder, sep)));
  }
}

/**
 * The nearest git working tree, or else the directory itself. A working tree reached through a symlink in another one is
 * ignored, because the inventory's author may have created that symlink.
 */
function projectOf(start: string): string {
  let found: string | undefined;
  let isLinked = false;
  for (let folder = start; ; folder = dirname(folder)) {
    if ((found === undefined || isLinked) && existsSync(join(folder, '.git'))) {
      found = folder;
      isLinked = false;
    }
    isLinked ||= stateOf(folder).isLink;
    if (folder === dirname(folder)) return found ?? start;
  }
}

/** Errors for a file that was skipped entirely, so its hosts and variables are unknown. */
const unreadFiles: readonly ErrorCode[] = [
  'PROGRAM_NOT_RUN',
  'FILE_OUTSIDE',
  'SOPS_FAILED',
  'VAULT_PASSWORD_MISSING',
];

/** Errors that only report unread input. The rest of the inventory can still be validated. */
export const unreadCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ...unreadFiles,
  'TEMPLATE_NEEDS_MACHINE',
]);
