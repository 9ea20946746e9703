/** fleet as users run it: built, packed by `npm pack`, and unpacked into a folder. */
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { repositoryRoot, runCommand } from '../test/fleet/docker.ts';

/** An unpacked package. */
export interface PackedFleet {
  /** The bundle's entry: `node <entry> …`. */
  readonly entry: string;
}

/**
 * A copy, so that a build during a measurement has no effect. Its node_modules is that of this checkout, where the bundle looks for
 * ssh2's optional native binding.
 */
export async function packFleet(folder: string): Promise<PackedFleet> {
  await must('npm', ['pack', '--silent', '--pack-destination', folder], repositoryRoot);
  await must('sh', ['-c', 'tar -xzf fleet-*.tgz'], folder);
  const unpacked = path.join(folder, 'package');
  await symlink(path.join(repositoryRoot, 'node_modules'), path.join(unpacked, 'node_modules'));
  return { entry: path.join(unpacked, 'dist', 'fleet.js') };
}

async function must(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { code, stdout, stderr } = await runCommand(command, args, { cwd });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${stdout}${stderr}`);
}
