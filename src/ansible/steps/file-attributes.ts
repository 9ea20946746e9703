import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Change, change, type Unchanged, unchanged } from '../../engine/step.ts';
import { type FileStat, octal } from '../facts/file.ts';
import type { Identity } from '../facts/identity.ts';
import { flag, mode, notSupported, text } from './arguments.ts';
import { run } from './run-action.ts';

const DEFAULT_UMASK = 0o022;

/** The arguments of every step that creates a file. */
export const attributeArguments = {
  mode: mode('Permission bits.'),
  owner: text('Name or UID of the owner.'),
  group: text('Name or GID of the group.'),
  unsafe_writes: flag(
    'Overwrites a file in place if it cannot be replaced atomically, such as a bind mount. Only for files of at most 1 MiB.',
  ),
};

export const missingAttributes = notSupported(
  ['attributes', 'seuser', 'serole', 'setype', 'selevel'],
  'use a `file` step, or `command: restorecon …`',
);

/** Attributes that are not set are left unchanged. */
export interface DesiredAttributes {
  readonly mode?: string;
  readonly owner?: string;
  readonly group?: string;
}

/** The attributes that differ, as text (`mode 0600 → 0644`), and the scripts that correct them. */
export interface AttributeChange {
  readonly because: readonly string[];
  /** For each difference: the name of the attribute, its old value and its new value. */
  readonly values: readonly string[];
  readonly scripts: readonly ShellScript[];
  readonly after: FileStat;
  /** True for a symbolic mode that is not idempotent (`u=g,g=o`). */
  readonly repeats: boolean;
}

/** Compares attributes; `scripts` is empty if none differ. For a symlink, the scripts change the link, not its target. */
export function attributeChange(
  path: string,
  now: FileStat,
  desired: DesiredAttributes,
  umask?: number,
): AttributeChange {
  const differences: (readonly [name: string, before: string, after: string])[] = [];
  const isLink = now.type === 'link';
  const isDirectory = now.type === 'directory';
  const owner = sameOwner(desired.owner, now.owner, now.uid) ? undefined : desired.owner;
  const group = sameOwner(desired.group, now.group, now.gid) ? undefined : desired.group;
  if (owner !== undefined) differences.push(['owner', now.owner, owner]);
  if (group !== undefined) differences.push(['group', now.group, group]);
  const scripts = [...chown({ owner, group }, path, isLink ? ['-h'] : [])];
  // As in Ansible, a mode that FAT cannot store is no difference.
  const resolved = (from: string): string =>
    desired.mode === undefined || isLink || now.isOnFat === true
      ? from
      : resolveMode(desired.mode, from, isDirectory, umask);
  const baseMode = scripts.length === 0 || isDirectory ? now.mode : modeAfterChown(now.mode);
  const mode = resolved(baseMode);
  if (mode !== baseMode) scripts.push(sh`chmod ${exactMode(mode, baseMode, isDirectory)} ${path}`);
  if (mode !== now.mode) differences.push(['mode', now.mode, mode]);
  const after = {
    ...now,
    mode,
    owner: owner ?? now.owner,
    group: group ?? now.group,
    // The ID of a new owner is unknown before the change.
    uid: owner === undefined ? now.uid : undefined,
    gid: group === undefined ? now.gid : undefined,
  };
  const because = differences.map(([name, from, to]) => `${name} ${from} → ${to}`);
  return { because, values: differences.flat(), scripts, after, repeats: resolved(mode) !== mode };
}

/** The action for a script that corrects these attributes. */
export function setAttributes(path: string, { because, values }: AttributeChange, script: ShellScript): Run {
  return run(
    `set ${because.join(', ')} of ${path}`,
    script,
    dangerSubject('file-attributes', path, ...values),
  );
}

/** chown(2) clears the setuid bit of a file, and its setgid bit if the group may execute it. */
export function modeAfterChown(mode: string): string {
  const bits = Number.parseInt(mode, 8);
  return octal(bits & ~(bits & 0o010 ? 0o6000 : 0o4000));
}

/** The mode that the user's umask gives a new file or directory. */
export function defaultMode({ umask = DEFAULT_UMASK }: Identity, isDirectory = false): string {
  return octal((isDirectory ? 0o777 : 0o666) & ~umask);
}

/** A plan that changes only attributes. `idle` is the reason reported if none differ. */
export function planAttributeChange<Observed>(
  path: string,
  correction: AttributeChange,
  idle: string,
  result: Readonly<Record<string, unknown>>,
  more: Pick<Change<Observed>, 'after' | 'touches'>,
): Unchanged | Change<Observed> {
  const { because, scripts, repeats } = correction;
  if (scripts.length === 0) return unchanged(idle, result);
  const script = scripts.length === 1 ? lines(...scripts) : lines(sh`set -e`, ...scripts);
  return change(`${path}: ${because.join(', ')}`, [setAttributes(path, correction, script)], {
    ...more,
    imperative: repeats ? true : undefined,
    result: () => result,
  });
}

/** Sets the owner and group, if given. */
export function chown(
  { owner, group }: DesiredAttributes,
  paths: string | readonly string[] | ShellScript,
  options: readonly string[] = [],
): readonly ShellScript[] {
  if (owner === undefined && group === undefined) return [];
  return [sh`chown ${[...options, `${owner ?? ''}${group === undefined ? '' : `:${group}`}`]} ${paths}`];
}

/**
 * The chmod argument that sets exactly this mode. With only four digits, GNU chmod keeps a directory's setuid and setgid bits.
 */
export function exactMode(mode: string, now: string, isDirectory: boolean): string {
  const lost = Number.parseInt(now, 8) & ~Number.parseInt(mode, 8);
  return isDirectory && (lost & 0o6000) !== 0 ? `0${mode}` : mode;
}

/** Compares an owner or group by name or ID. True if none is desired. */
function sameOwner(desired: string | undefined, name: string, id: number | undefined): boolean {
  return desired === undefined || desired === name || (/^\d+$/.test(desired) && Number(desired) === id);
}

/**
 * A mode as four octal digits. Symbolic text (`u=rwX,g+r,o-w`) is applied to the current mode as Ansible does it: unlike in GNU
 * chmod, `=` also clears the setgid bit of a directory.
 */
export function resolveMode(
  desired: string,
  now: string,
  isDirectory: boolean,
  umask = DEFAULT_UMASK,
): string {
  if (/^[0-7]+$/.test(desired)) return desired.slice(-4).padStart(4, '0');
  let bits = Number.parseInt(now, 8);
  for (const clause of desired.split(',')) {
    const [, who, operations] = /^([ugoa]*)((?:[-+=][rwxXstugo]*)+)$/.exec(clause) ?? [];
    if (who === undefined || operations === undefined)
      throw new RangeError(`mode ${desired} is neither octal nor symbolic`);
    const classes = [...(who === '' || who.includes('a') ? 'ugo' : who)] as Class[];
    for (const [, operator, permissions = ''] of operations.matchAll(/([-+=])([rwxXstugo]*)/g)) {
      for (const name of classes) {
        const named = namedBits(name, permissions, bits, isDirectory, who === '' ? umask : 0);
        if (operator === '=') bits &= ~((7 << SHIFT[name]) | SPECIAL[name].bit);
        bits = operator === '-' ? bits & ~named : bits | named;
      }
    }
  }
  return octal(bits);
}

const SHIFT = { u: 6, g: 3, o: 0 } as const;
type Class = keyof typeof SHIFT;

const SPECIAL = {
  u: { letter: 's', bit: 0o4000 },
  g: { letter: 's', bit: 0o2000 },
  o: { letter: 't', bit: 0o1000 },
} as const;

/** The mode bits that permission letters select for one class (user, group or other). */
function namedBits(
  name: Class,
  permissions: string,
  now: number,
  isDirectory: boolean,
  umask: number,
): number {
  const shift = SHIFT[name];
  const bitsOf = (letter: string): number => {
    if ('rwx'.includes(letter)) return ((4 >> 'rwx'.indexOf(letter)) << shift) & ~umask;
    if (letter === 'X') return isDirectory || (now & 0o111) !== 0 ? 1 << shift : 0;
    if (letter in SHIFT) return ((now >> SHIFT[letter as Class]) & 7) << shift;
    return letter === SPECIAL[name].letter ? SPECIAL[name].bit : 0;
  };
  return [...permissions].reduce((bits, letter) => bits | bitsOf(letter), 0);
}
