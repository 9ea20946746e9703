import { access, constants, lstat, readdir, stat } from 'node:fs/promises';
import { type FleetError, usageError } from '../../core/errors.ts';
import { runProgram } from '../../core/local-program.ts';
import { startOf } from '../../core/local-system.ts';
import { firstBytesOf, readFileOrPipe } from '../../core/readable.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

/** The files and programs of the control machine. Tests replace them. */
export interface InventoryFiles {
  kind(path: string): Promise<'file' | 'folder' | 'missing'>;
  /** @throws FleetError when it cannot be read or is too large. */
  read(path: string): Promise<Uint8Array>;
  /** Sorted by name. */
  list(folder: string): Promise<readonly string[]>;
  /**
   * Whether a file is executable and starts with `#!` or a binary's magic number. The executable bit alone is not enough: on
   * Windows drives, exFAT and network shares every file has it.
   */
  isProgram(path: string): Promise<boolean>;
  /** Runs a program and returns its output. @throws FleetError if it fails, prints too much or takes too long */
  run(program: string, args: readonly string[], purpose: string): Promise<string>;
}

const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** `#!`, ELF, Mach-O (either byte order, or universal), and Windows executables, which unlike text contain NUL bytes. */
export const PROGRAM =
  /^(?:#!|\x7fELF|\xfe\xed\xfa[\xce\xcf]|[\xce\xcf]\xfa\xed\xfe|\xca\xfe\xba\xbe|MZ[\s\S]*\0)/;
const PROGRAM_TIMEOUT_MS = 60_000;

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
      if (found.size > MAX_FILE_BYTES) {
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
      return PROGRAM.test(await firstBytesOf(path));
    } catch {
      return false;
    }
  },
  run: outputOf,
};

async function outputOf(program: string, args: readonly string[], purpose: string): Promise<string> {
  // A bare name, such as sops, is not a file here: the OS finds it in PATH.
  const begin = await firstBytesOf(program).catch(() => '');
  const [started, ...words] = startOf(program, args, begin);
  const { stdout, stderr, failure } = await runProgram(started, words, { timeoutMs: PROGRAM_TIMEOUT_MS });
  if (failure === undefined) return stdout;
  const shown = [program, ...args].join(' ');
  const programError = (message: string, fix = `Run "${shown}" by hand to see why.`): FleetError =>
    usageError({ code: 'INVENTORY_PROGRAM_FAILED', message, fix, where: { file: program } });
  const { kind, reason } = failure;
  if (kind === 'output-limit') throw programError(`${purpose} "${shown}" ${reason}`);
  if (kind === 'timeout') throw programError(`${purpose} "${shown}" ${reason}. ${slowHostAdvice}`);
  if (kind !== 'exit') {
    // ENOENT names the script, although the missing file is the interpreter in its shebang line.
    const fix =
      kind === 'not-found'
        ? 'Correct the interpreter after "#!" in the first line. That line must end in LF, not in CR LF.'
        : 'Check that it is executable and has a "#!" line.';
    throw programError(`cannot run ${purpose} "${shown}": ${reason}`, fix);
  }
  const last = stderr.trim().split('\n').at(-1) ?? '';
  throw programError(
    `${purpose} "${shown}" ended with ${reason}${last === '' ? '' : `: ${last.slice(0, 300)}`}`,
  );
}
