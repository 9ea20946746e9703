import { dirname, join, relative, resolve } from 'node:path';
import { isFolder } from '../../ansible/inventory/control-machine.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { playbookNearby } from '../../ansible/playbook/playbook-folder.ts';
import { usageError } from '../../core/errors.ts';
import type { InventoryOptions } from '../operation/loaded-cluster.ts';
import { playbookDirMissing, playbookDirWithPlaybook, varsNotRead } from './error-codes.ts';

/**
 * The directory of the user's playbook, or `--playbook-dir`. `undefined` if fleet must search for it.
 * @throws FleetError (usage)
 */
export function playbookFolder(
  { playbookDir }: Pick<InventoryOptions, 'playbookDir'>,
  playbook: string | undefined,
  env: Readonly<Record<string, string | undefined>> = process.env,
): string | undefined {
  if (playbook !== undefined && !isBundledFolder(dirname(playbook))) {
    if (playbookDir === undefined) return dirname(playbook);
    throw usageError(playbookDirWithPlaybook({ playbook }));
  }
  const named = playbookDir ?? (env.ANSIBLE_PLAYBOOK_DIR || undefined);
  if (named === undefined || isFolder(resolve(named))) return named;
  const setBy = playbookDir === undefined ? 'ANSIBLE_PLAYBOOK_DIR' : '--playbook-dir';
  throw usageError(playbookDirMissing({ directory: named, setBy }));
}

/** Adds the variables beside the user's playbook, and warns about other variable files that may belong to this inventory. */
export async function withVarsNearby(fleet: LoadedFleet, cwd = process.cwd()): Promise<LoadedFleet> {
  const { found, unclear } = playbookNearby(fleet, fleet.folders, cwd);
  const read = found === undefined ? fleet : await fleet.beside(found.folder);
  const named = (folder: string): string => relative(cwd, folder) || '.';
  return read.withWarnings(
    unclear.map(({ folder, files }) =>
      usageError(
        varsNotRead({
          files: files.map((file) => join(folder, file)),
          directory: named(folder),
          otherDirectory: named(found?.folder ?? fleet.folders.at(-1) ?? cwd),
        }),
      ),
    ),
  );
}
