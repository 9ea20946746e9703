import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { repositoryRoot, runCommand } from './docker.ts';
import { exclusively } from './machine.ts';
import { hasProgram } from './programs.ts';

export interface CondaEnvironment {
  /** What to install, if the programs are neither there nor can be fetched. @throws instead where `CI` is set */
  needs(): string | undefined;
  /** @returns the directory with the programs */
  provide(): Promise<string>;
}

/** @param name of its directory, which must change with the packages */
export function condaEnvironment(name: string, packages: readonly string[]): CondaEnvironment {
  const prefix = path.join(repositoryRoot, '.cache', name);
  const installed = path.join(prefix, '.installed');
  const needs = (): string | undefined =>
    existsSync(installed) || hasProgram('micromamba')
      ? undefined
      : `Install micromamba (https://mamba.readthedocs.io), with which these tests get ${packages.join(', ')} from conda-forge.`;
  const install = async (): Promise<void> => {
    if (existsSync(installed)) return;
    const missing = needs();
    if (missing !== undefined) throw new Error(missing);
    await rm(prefix, { recursive: true, force: true });
    const args = ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', ...packages];
    const { code, stderr } = await runCommand('micromamba', args);
    if (code !== 0) throw new Error(`${packages.join(', ')} could not be installed: ${stderr}`);
    await writeFile(installed, '');
  };
  return {
    needs,
    provide: async () => {
      await exclusively(`${prefix}.lock`, install);
      return path.join(prefix, 'bin');
    },
  };
}
