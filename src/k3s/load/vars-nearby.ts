import { dirname, join, relative, resolve } from 'node:path';
import { isFolder } from '../../ansible/inventory/control-machine.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { playbookNearby } from '../../ansible/playbook/playbook-folder.ts';
import { usageError } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import type { InventoryOptions } from '../operation/loaded-cluster.ts';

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
    throw usageError({
      code: 'FLAG_MEANINGLESS',
      message: `--playbook-dir is for commands without a playbook; the directory of ${playbook} is used instead`,
      fix: 'Leave out --playbook-dir.',
    });
  }
  const named = playbookDir ?? (env.ANSIBLE_PLAYBOOK_DIR || undefined);
  if (named === undefined || isFolder(resolve(named))) return named;
  throw usageError({
    code: 'PLAYBOOK_DIR',
    message: `there is no directory ${named}, which ${playbookDir === undefined ? 'ANSIBLE_PLAYBOOK_DIR' : '--playbook-dir'} names`,
    fix: 'Specify the directory that contains the group_vars or host_vars of your playbook.',
  });
}

/** Adds the variables beside the user's playbook, and warns about other variable files that may belong to this inventory. */
export async function withVarsNearby(fleet: LoadedFleet, cwd = process.cwd()): Promise<LoadedFleet> {
  const { found, unclear } = playbookNearby(fleet, fleet.folders, cwd);
  const read = found === undefined ? fleet : await fleet.beside(found.folder);
  const named = (folder: string): string => quote(relative(cwd, folder) || '.');
  return read.withWarnings(
    unclear.map(({ folder, files }) =>
      usageError({
        code: 'VARS_NOT_READ',
        message: `fleet cannot determine whether these variables are for this cluster, and does not read them: ${files.map((file) => join(folder, file)).join(', ')}`,
        fix: `Use --playbook-dir ${named(folder)} to read them, or --playbook-dir ${named(found?.folder ?? fleet.folders.at(-1) ?? cwd)} if they are for another cluster.`,
      }),
    ),
  );
}
