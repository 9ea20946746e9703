/** Finds the programs that tests need. A developer's machine may lack some, and their tests are skipped; CI must have all. */
import { accessSync, constants } from 'node:fs';
import path from 'node:path';

/** The path of a program, given by its absolute path or by its name in PATH. */
export function findProgram(program: string): string | undefined {
  const directories = (process.env.PATH ?? '').split(path.delimiter);
  return directories.map((directory) => path.resolve(directory, program)).find(isExecutable);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Whether the tests that need a program can run. @throws if it is missing and `CI` is set */
export function hasProgram(program: string): boolean {
  const isFound = findProgram(program) !== undefined;
  if (!isFound && process.env.CI)
    throw new Error(`${program} is not installed. Where CI is set, its tests fail instead of being skipped.`);
  return isFound;
}
