import { type ShellScript, sh } from '../../core/shell.ts';
import type { Tree } from '../facts/file-tree.ts';
import {
  attributeChange,
  chown,
  type DesiredAttributes,
  exactMode,
  modeAfterChown,
} from './file-attributes.ts';

/** The entries of a tree whose attributes differ, and the scripts that correct them. */
export interface TreeChange {
  readonly names: readonly string[];
  readonly scripts: readonly ShellScript[];
  readonly repeats: boolean;
}

/**
 * Compares the attributes of everything below `root`. Matching entries are skipped, because chown clears setuid bits.
 * @param follow the tree describes symlink targets, and the targets are changed
 */
export function treeChange(
  root: string,
  tree: Tree | undefined,
  desired: DesiredAttributes,
  umask: number | undefined,
  follow = false,
): TreeChange {
  const { owner, group } = desired;
  const find = sh`find ${follow ? ['-L'] : []} ${`${root}/.`} -mindepth 1`;
  const names: string[] = [];
  const chmods = new Map<string, ShellScript>();
  let chowns = false;
  let repeats = false;
  for (const [name, entry] of tree ?? []) {
    const { after, ...difference } = attributeChange(name, entry, desired, umask);
    if (name === '.' || difference.scripts.length === 0) continue;
    names.push(name);
    repeats ||= difference.repeats;
    const isChowned = after.owner !== entry.owner || after.group !== entry.group;
    chowns ||= isChowned;
    const isDirectory = entry.type === 'directory';
    const from = isChowned && !isDirectory ? modeAfterChown(entry.mode) : entry.mode;
    if (from === after.mode) continue;
    const type = isDirectory ? ['-type', 'd'] : ['!', '-type', 'd', '!', '-type', 'l'];
    const chmod = sh`${find} ${type} -perm ${from} -exec chmod ${exactMode(after.mode, from, isDirectory)} {} +`;
    chmods.set(chmod.text, chmod);
  }
  const ownerTest = [
    ...(owner === undefined ? [] : ['-user', owner]),
    ...(group === undefined ? [] : ['-group', group]),
  ];
  // Given a symlink, BusyBox's chown sets the target's group to the link's group.
  const commands = follow
    ? chown(desired, sh`"$(readlink -f -- "$f")"`).map((one) => sh`sh -c ${`for f; do ${one}; done`} sh {} +`)
    : chown(desired, sh`{} +`, ['-h']);
  const owners = commands.map((command) => sh`${find} ! '(' ${ownerTest} ')' -exec ${command}`);
  const scripts = [...(chowns ? owners : []), ...chmods.values()];
  // find fails on a symlink loop. The convergence check catches real failures.
  return { names, scripts: follow ? scripts.map((script) => sh`${script} || true`) : scripts, repeats };
}
