import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, type HostView, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { ControlEntry, ControlFile } from '../facts/control-file.ts';
import { ancestorsOf, type FileStat, type FileState, touchesOfPath } from '../facts/file.ts';
import { ChangeParts } from './change-parts.ts';
import { hashOf } from './copied-file.ts';
import type { CopyArgs, ObservedCopy } from './copy-arguments.ts';
import { directoryScript } from './directory-script.ts';
import { attributeChange, chown, defaultMode, planAttributeChange } from './file-attributes.ts';
import { pathInfo, withResult } from './file-result.ts';
import { pathIn } from './file-state.ts';
import { type FileWritePlan, planFileWrite, writeOptionsOf } from './file-write.ts';
import { decryptedVault } from './local-source.ts';
import { run } from './run-action.ts';

/** Copies a local directory to `root`. Only missing and changed files are transferred. */
export function planDirectoryCopy(
  observed: ObservedCopy,
  args: CopyArgs,
  source: Extract<ControlFile, { kind: 'directory' }>,
  root: string,
  host: HostView,
): Plan<ObservedCopy> {
  const { tree, me } = observed;
  const entries = args.local_follow === false ? withoutFollowing(source.entries) : source.entries;
  const attributes = { owner: args.owner, group: args.group, mode: args.directory_mode };
  const parts = new ChangeParts<ObservedCopy>();
  const makeDirectory = (path: string): void =>
    parts.add(
      `the directory ${path} is missing`,
      run(`make ${path}`, directoryScript(path, attributes, me), dangerSubject('directory', path)),
    );
  if (tree === undefined && entries.length > 0) makeDirectory(root);
  for (const entry of entries) {
    const path = pathIn(root, entry.name);
    const now = tree?.get(entry.name);
    if (entry.file !== undefined) parts.join(planFile(observed, args, root, entry.name, entry.file, host));
    else if (entry.type === 'link') parts.join(planLink(observed, args, path, entry));
    else if (now === undefined) makeDirectory(path);
    else if (now.type === 'directory')
      parts.join(planAttributeChange(path, attributeChange(path, now, attributes, me.umask), '', {}, {}));
    else if (now.type !== 'link')
      return refuse(`${path} is a ${now.type}, not a directory`, 'Remove it first, with state: absent.');
  }
  const more = parts.because.splice(3).length;
  if (more > 0) parts.because.push(`and ${more} more`);
  // The tree does not descend into symlinks, so files below one are written on every run.
  const isBehindLink = entries.some(
    ({ name, type }) => type === 'directory' && tree?.get(name)?.type === 'link',
  );
  const plan = parts.plan(unchanged(`${root} has all files of ${args.src}`), {
    touches: touchesOfPath(root, 'below'),
    imperative: isBehindLink ? true : undefined,
  });
  // If there is exactly one file, Ansible returns that file's result.
  const [only, ...others] = entries.filter(({ file }) => file !== undefined);
  const src = `${source.path}${args.src?.endsWith('/') && !source.path.endsWith('/') ? '/' : ''}`;
  if (only?.file === undefined || others.length > 0)
    return withResult(plan, undefined, () => ({ dest: pathIn(args.dest, ''), src }));
  const dest = pathIn(root, only.name);
  const checksum = hashOf('sha1', only.file.bytes);
  const subject = { path: dest, now: withoutLink(tree?.get(only.name)) };
  return withResult(plan, subject, ({ file }) => ({ dest, src, checksum, ...pathInfo(file) }));
}

function withoutLink(stat: FileStat | undefined): FileState {
  return { self: stat, followed: stat };
}

/** Keeps symlinks as symlinks and drops the entries below them. */
function withoutFollowing(entries: readonly ControlEntry[]): readonly ControlEntry[] {
  const links = new Set(entries.flatMap(({ name, linkTarget }) => (linkTarget === undefined ? [] : [name])));
  return entries
    .filter(({ name }) => !ancestorsOf(name).some((parent) => links.has(parent)))
    .map((entry) => (links.has(entry.name) ? { ...entry, type: 'link', file: undefined } : entry));
}

function planFile(
  { tree, me }: ObservedCopy,
  args: CopyArgs,
  root: string,
  name: string,
  source: Extract<ControlFile, { kind: 'file' }>,
  host: HostView,
): FileWritePlan {
  const { path, sha256, bytes, mode } = source;
  const now = tree?.get(name);
  if (now !== undefined && args.force === false) return unchanged('force is false');
  const parent = tree?.get(posix.dirname(name));
  const site = {
    me,
    file: withoutLink(now),
    content: { sha256: now?.sha256 },
    parent: withoutLink(
      parent?.type === 'directory'
        ? parent
        : { type: 'directory', mode: defaultMode(me, true), owner: me.user, group: me.group },
    ),
  };
  const opened = args.decrypt === false ? undefined : decryptedVault(source, host);
  const content = opened ?? bytes ?? { upload: { from: 'file', path, sha256 } as const, sha256 };
  const dest = pathIn(root, name);
  const plan = planFileWrite(site, {
    ...writeOptionsOf(args),
    path: dest,
    content,
    follow: false,
    mode: args.mode === 'preserve' ? mode : args.mode,
    newMode: defaultMode(me),
  });
  if (plan.verdict !== 'change' || parent?.type === 'directory' || args.group !== undefined) return plan;
  const [first] = plan.actions;
  return first.kind === 'write' ? { ...plan, actions: [{ ...first, inheritsGroup: true }] } : plan;
}

function planLink(
  { tree }: ObservedCopy,
  args: CopyArgs,
  path: string,
  entry: ControlEntry,
): Plan<ObservedCopy> {
  const { name, linkTarget = '' } = entry;
  const now = tree?.get(name);
  if (now?.linkTarget === linkTarget) {
    return planAttributeChange(path, attributeChange(path, now, args), '', {}, {});
  }
  const script = lines(
    sh`set -e`,
    ...(now?.type === 'directory' ? [sh`rmdir -- ${path}`] : []),
    sh`ln -sfn -- ${linkTarget} ${path}`,
    ...chown(args, path, ['-h']),
  );
  return change(`${path} is not a link to ${linkTarget}`, [
    run(`link ${path} to ${linkTarget}`, script, dangerSubject('symlink', path, linkTarget)),
  ]);
}
