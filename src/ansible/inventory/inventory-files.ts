import { access, constants, lstat, readdir, stat } from 'node:fs/promises';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import { type ProgramResult, runProgram, runProgramSync } from '../../core/local-program.ts';
import { startOf } from '../../core/local-system.ts';
import { type FileKind, firstBytesOf, MIB, readBytes, userFile } from '../../core/readable.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { ProgramPurpose } from './error-codes.ts';
import {
  inventoryFileTooLarge,
  inventoryNotText,
  inventoryUnreadable,
  programFailed,
  programNotStarted,
  programStopped,
} from './error-codes.ts';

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
  run(program: string, args: readonly string[], purpose: ProgramPurpose): Promise<string>;
}

export const inventoryFile: FileKind = {
  ...userFile,
  tooLarge: ({ path, limit }) => inventoryFileTooLarge({ path, limitMiB: limit / MIB }),
  notRegular: ({ path }) => inventoryUnreadable({ access: 'read', path, reason: 'it is not a regular file' }),
  unreadable: (details) => inventoryUnreadable({ access: 'read', ...details }),
  notText: inventoryNotText,
};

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
  read: (path) => readBytes(path, inventoryFile),
  async list(folder) {
    try {
      return (await readdir(folder)).sort();
    } catch (error) {
      throw usageError({
        ...inventoryUnreadable({ access: 'list', path: folder, reason: whyFailed(error) }),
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

async function outputOf(program: string, args: readonly string[], purpose: ProgramPurpose): Promise<string> {
  // A bare name, such as sops, is not a file here: the OS finds it in PATH.
  const begin = await firstBytesOf(program).catch(() => '');
  const [started, ...words] = startOf(program, args, begin);
  const result = await runProgram(started, words, { timeoutMs: PROGRAM_TIMEOUT_MS });
  return checkedOutput(result, program, args, purpose);
}

/** Like `realFiles.run`, for a program in PATH. */
export function outputOfSync(program: string, args: readonly string[], purpose: ProgramPurpose): string {
  return checkedOutput(
    runProgramSync(program, args, { timeoutMs: PROGRAM_TIMEOUT_MS }),
    program,
    args,
    purpose,
  );
}

function checkedOutput(
  { stdout, stderr, failure }: ProgramResult,
  program: string,
  args: readonly string[],
  purpose: ProgramPurpose,
): string {
  if (failure === undefined) return stdout;
  const { kind, reason, exitCode } = failure;
  const run = { purpose, command: [program, ...args].join(' '), reason };
  const programError = (problem: DeclaredProblem): FleetError =>
    usageError({ ...problem, where: { file: program } });
  if (kind === 'exit') throw programError(programFailed({ ...run, stderr, exitCode }));
  if (kind === 'output-limit' || kind === 'timeout')
    throw programError(programStopped({ ...run, isTimeout: kind === 'timeout' }));
  throw programError(programNotStarted({ ...run, isNotFound: kind === 'not-found' }));
}
