import { existsSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { usageError } from '../../core/errors.ts';
import { expandHome } from '../../core/local-system.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { TemplateError } from '../jinja/error.ts';
import { entriesOf, isFolder, realPath, stateOf } from './control-machine.ts';
import type { InventoryFiles } from './inventory-files.ts';

/** Links can make a small directory endless. */
const MOST_ENTRIES = 20_000;

/**
 * Keeps an inventory that nobody has reviewed yet to its own project: it runs no program, and reads no file elsewhere and no
 * environment variable, because errors quote what is wrong, and everybody may read the log of a pull request.
 */
export class Confinement {
  /** The folders of the projects, and the same without links. */
  readonly #projects: readonly string[];

  /** @param named the inventories and folders of the command line */
  constructor(named: readonly string[], cwd: string) {
    const folders = named.map((path) => resolve(cwd, expandHome(path)));
    const projects = folders.map((path) => projectOf(isFolder(path) ? path : dirname(path)));
    this.#projects = [...new Set(projects.flatMap((folder) => [folder, realPath(folder)]))];
  }

  files(inner: InventoryFiles): InventoryFiles {
    return {
      ...inner,
      read: async (path) => inner.read(this.#checked(path)),
      list: async (folder) => inner.list(this.#checked(folder)),
      run: async (program, _args, purpose) => {
        throw usageError({
          code: 'PROGRAM_NOT_RUN',
          message: `${purpose} ${program} is not run`,
          fix: 'To check its output, run `fleet validate` without --no-programs where you trust it.',
        });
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
   * Whether reading the first of these paths that exists would leave the project, also through a link in a directory. Nothing outside is
   * touched, so that the answer does not reveal what exists there.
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
      if (paths.length > MOST_ENTRIES)
        throw usageError({
          code: 'FILE_UNREADABLE',
          message: `${found} has more than ${MOST_ENTRIES} entries, or links in a loop`,
          fix: 'Use a directory that contains only the required files.',
        });
    }
    return false;
  }

  /** A path that a person named may be anywhere. In a project, no link leads out of it. */
  #checked(path: string): string {
    const full = resolve(path);
    if (!this.#isBelowProject(full) || this.#isInside(realPath(full))) return path;
    throw usageError({
      code: 'FILE_OUTSIDE',
      message: `${path} is a symlink that points outside the project, and is not read`,
      fix: 'Replace the symlink with the file, or run `fleet validate` without --no-programs where you trust it.',
      where: { file: path },
    });
  }

  /** The folder of git holds the password with which a pipeline fetched the project. */
  #isInside(path: string): boolean {
    return this.#isBelowProject(path) && !path.split(sep).includes('.git');
  }

  #isBelowProject(path: string): boolean {
    return this.#projects.some((folder) => path === folder || path.startsWith(join(folder, sep)));
  }
}

/**
 * The nearest folder that is a working tree of git, or else the folder itself. A working tree that is reached through a link in
 * another one does not count: the inventory may have made that link.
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

/** Errors in place of a whole file, whose hosts and variables are unknown. */
const unreadFiles = ['PROGRAM_NOT_RUN', 'FILE_OUTSIDE', 'SOPS_FAILED', 'VAULT_PASSWORD_MISSING'];

/** Errors that only say that something was not read: the rest can be checked without it. */
export const unreadCodes: ReadonlySet<string> = new Set([...unreadFiles, 'TEMPLATE_NEEDS_MACHINE']);
