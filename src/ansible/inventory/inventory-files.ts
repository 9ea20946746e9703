import { access, constants, lstat, readdir, stat } from 'node:fs/promises';
import { type FleetError, usageError } from '../../core/errors.ts';
import { runProgram } from '../../core/local-program.ts';
import { startOf } from '../../core/local-system.ts';
import { beginOf, readFileOrPipe } from '../../core/readable.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

/** The files and programs of the control machine. Tests replace them. */
export interface InventoryFiles {
  /** What exists at a path. */
  kind(path: string): Promise<'file' | 'folder' | 'missing'>;
  /** @throws FleetError when it cannot be read or is too large. */
  read(path: string): Promise<Uint8Array>;
  /** Sorted by name. */
  list(folder: string): Promise<readonly string[]>;
  /**
   * Whether a file is a program: it has the executable bit, and begins with `#!` or as binaries do. The bit alone says nothing, for on
   * Windows' drives, exFAT and network shares every file has it.
   */
  isProgram(path: string): Promise<boolean>;
  /** Runs a program and returns its output. @throws FleetError if it fails, prints too much or takes too long */
  run(program: string, args: readonly string[], purpose: string): Promise<string>;
}

const LARGEST_FILE = 64 * 1024 * 1024;
/** `#!`, ELF, Mach-O of either byte order and for several processors, and Windows' programs, which have zeros where text has none. */
const PROGRAM = /^(?:#!|\x7fELF|\xfe\xed\xfa[\xce\xcf]|[\xce\xcf]\xfa\xed\xfe|\xca\xfe\xba\xbe|MZ[\s\S]*\0)/;
const PROGRAM_MILLISECONDS = 60_000;

export const realFiles: InventoryFiles = {
  async kind(path) {
    try {
      const found = await stat(path);
      return found.isDirectory() ? 'folder' : 'file';
    } catch {
      // A broken link exists, and reading it gives a better error than `missing`.
      return (await lstat(path).catch(() => undefined)) === undefined ? 'missing' : 'file';
    }
  },
  async read(path) {
    try {
      const found = await stat(path);
      if (found.size > LARGEST_FILE) {
        throw usageError({
          code: 'INVENTORY_TOO_LARGE',
          message: `${path} is larger than 64 MiB`,
          fix: 'Split the file.',
          where: { file: path },
        });
      }
      return await readFileOrPipe(path);
    } catch (error) {
      if (error instanceof Error && error.name === 'FleetError') throw error;
      throw usageError({
        code: 'INVENTORY_UNREADABLE',
        message: `cannot read ${path}: ${whyFailed(error)}`,
        fix: 'Check the path and its permissions.',
        where: { file: path },
      });
    }
  },
  async list(folder) {
    try {
      return (await readdir(folder)).sort();
    } catch (error) {
      throw usageError({
        code: 'INVENTORY_UNREADABLE',
        message: `cannot list ${folder}: ${whyFailed(error)}`,
        fix: 'Check the path and its permissions.',
        where: { file: folder },
      });
    }
  },
  async isProgram(path) {
    try {
      await access(path, constants.X_OK);
      if (!(await stat(path)).isFile()) return false;
      return PROGRAM.test(await beginOf(path));
    } catch {
      return false;
    }
  },
  run: outputOf,
};

async function outputOf(program: string, args: readonly string[], purpose: string): Promise<string> {
  // One that is only named, such as sops, is found by the system.
  const begin = await beginOf(program).catch(() => '');
  const [started, ...words] = startOf(program, args, begin);
  const { stdout, stderr, failure } = await runProgram(started, words, { timeoutMs: PROGRAM_MILLISECONDS });
  if (failure === undefined) return stdout;
  const shown = [program, ...args].join(' ');
  const refused = (message: string, fix = `Run "${shown}" by hand to see why.`): FleetError =>
    usageError({ code: 'INVENTORY_PROGRAM_FAILED', message, fix, where: { file: program } });
  const { kind, reason } = failure;
  if (kind === 'output-limit') throw refused(`${purpose} "${shown}" ${reason}`);
  if (kind === 'timeout') throw refused(`${purpose} "${shown}" ${reason}. ${slowHostAdvice}`);
  if (kind !== 'exit') {
    // The system names the script, and means the program in its first line.
    const fix =
      kind === 'not-found'
        ? 'Correct the interpreter after "#!" in the first line. That line must end in LF, not in CR LF.'
        : 'Check that it is executable and has a "#!" line.';
    throw refused(`cannot run ${purpose} "${shown}": ${reason}`, fix);
  }
  const last = stderr.trim().split('\n').at(-1) ?? '';
  throw refused(`${purpose} "${shown}" ended with ${reason}${last === '' ? '' : `: ${last.slice(0, 300)}`}`);
}
