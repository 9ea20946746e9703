import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { checksumOf } from '../facts/checksum.ts';
import { ancestorsOf, digestOf, fileAt, noFile, touchesOfPath } from '../facts/file.ts';
import { type Tree, treeOf } from '../facts/file-tree.ts';
import { planCopiedFile } from './copied-file.ts';
import type { CopyArgs, ObservedCopy, RemoteSource } from './copy-arguments.ts';
import { directoryScript } from './directory-script.ts';
import { attributeChange, chown, defaultMode, resolveMode } from './file-attributes.ts';
import { pathInfo, withResult } from './file-result.ts';
import { pathIn } from './file-state.ts';
import { run } from './run-action.ts';
import { treeChange } from './tree-attributes.ts';

export function remoteSourceQueries(src: string, follow: boolean): Queries<RemoteSource> {
  return {
    remote: ask(fileAt(src)),
    remoteDigest: ask(digestOf(src)),
    remoteSha1: ask(checksumOf(src, 'sha1')),
    remoteMd5: ask(checksumOf(src, 'md5')),
    remoteTree: ask(treeOf(src, follow)),
  };
}

/**
 * Copies a file or directory within the host (`remote_src`).
 * @param root the destination directory, for a directory copy
 */
export function planCopyOnHost(
  observed: ObservedCopy,
  args: CopyArgs,
  src: string,
  root: string,
): Plan<ObservedCopy> {
  const source = observed.remote?.followed;
  if (source === undefined)
    return refuse(`${src} does not exist on the host`, 'Create it first, or remove remote_src.');
  if (observed.remoteTree !== undefined) return planDirectory(observed, args, src, observed.remoteTree, root);
  const sha256 = observed.remoteDigest?.sha256;
  if (sha256 === undefined) return refuse(`${src} is not a readable file`, 'Correct src, or use become.');
  return planCopiedFile(observed, args, {
    name: posix.basename(src),
    path: src,
    content: { upload: { from: 'host', path: src }, sha256 },
    mode: source.mode,
    sha1: observed.remoteSha1,
    md5: observed.remoteMd5,
  });
}

/** As in Ansible, owner and group apply to everything in `root`, but mode only to the directory itself. */
function planDirectory(
  observed: ObservedCopy,
  args: CopyArgs,
  src: string,
  from: Tree,
  root: string,
): Plan<ObservedCopy> {
  const { tree, me } = observed;
  const { owner, group } = args;
  const isContent = src.endsWith('/');
  const hasSlash = args.dest.endsWith('/');
  const makesDest = !hasSlash && observed.file.followed === undefined;
  const dest = isContent
    ? pathIn(root, '').slice(0, makesDest ? -1 : undefined)
    : makesDest
      ? args.dest
      : root;
  const now = isContent || hasSlash ? observed.file : (observed.inner ?? noFile);
  const subject = { path: dest, now: { self: now.followed, followed: now.followed } };
  if (args.force === false && tree !== undefined) {
    const result = { msg: 'file already exists', src, dest, ...pathInfo(subject.now) };
    return unchanged(`${root} exists and force is false`, result);
  }
  if (
    tree === undefined &&
    (now.self !== undefined || (!hasSlash && observed.file.followed?.type === 'file'))
  )
    return refuse(`${now.self === undefined ? args.dest : root} is not a directory`, 'Remove it first.');
  const mode = args.mode === 'preserve' ? from.get('.')?.mode : args.mode;
  const top = tree?.get('.');
  const copiesRoot = isContent ? !hasSlash : !makesDest;
  const copies = copyScripts(src, from, root, tree, args.local_follow === true, copiesRoot);
  const rootChange = top && attributeChange(`${root}/.`, top, { owner, group, mode }, me.umask);
  const below = treeChange(root, tree, { owner, group }, me.umask);
  const newMode = copiesRoot ? from.get('.')?.mode : undefined;
  const script = lines(
    sh`set -e`,
    ...(top === undefined && hasSlash
      ? [directoryScript(args.dest, { owner, group, mode: args.directory_mode }, me)]
      : []),
    ...(top === undefined ? [sh`mkdir -p -- ${root}`] : []),
    // BusyBox's cp cannot preserve timestamps without also preserving the owner.
    sh`times=; if cp --version >/dev/null 2>&1; then times=--preserve=timestamps; fi`,
    ...copies,
    ...(top === undefined && newMode !== undefined ? [sh`chmod ${`0${newMode}`} ${root}`] : []),
    ...(top === undefined || copies.length > 0 ? chown(args, `${root}/.`, ['-h', '-R']) : below.scripts),
    ...(rootChange?.scripts ?? chown(args, dest)),
    ...(top === undefined && mode !== undefined
      ? [sh`chmod ${`0${resolveMode(mode, newMode ?? defaultMode(me, true), true, me.umask)}`} ${dest}`]
      : []),
  );
  const because =
    top === undefined
      ? `${root} does not exist`
      : copies.length > 0
        ? `the content of ${root} differs from ${src}`
        : below.names.length + (rootChange?.scripts.length ?? 0) > 0
          ? `attributes in ${root} differ`
          : undefined;
  const plan: Plan<ObservedCopy> =
    because === undefined
      ? unchanged(`${root} has all files of ${src}`)
      : change(because, [run(`copy ${src} to ${root}`, script, dangerSubject('file-copy', src, root))], {
          touches: touchesOfPath(root, 'below'),
          // The first run sets the mode of dest; only the second sets the mode of the copy inside. Copying into src changes src.
          imperative: (makesDest && !isContent) || root.startsWith(pathIn(src, '')) ? true : undefined,
        });
  return withResult(plan, subject, ({ file }) => ({
    dest,
    src,
    md5sum: null,
    checksum: null,
    ...pathInfo(file),
  }));
}

/**
 * Copies missing entries and overwrites files that differ. Entries of a different type are left unchanged.
 * @param copiesRoot treat a missing root as a copied directory: as in Ansible, only files in copied directories keep their
 * timestamps
 */
function copyScripts(
  src: string,
  from: Tree,
  root: string,
  to: Tree | undefined,
  follow: boolean,
  copiesRoot: boolean,
): readonly ShellScript[] {
  return [...from].flatMap(([name, entry]) => {
    if (name === '.') return [];
    const [source, target] = [pathIn(src, name), pathIn(root, name)];
    const now = to?.get(name);
    const chmod = sh`chmod ${`0${entry.mode}`} ${target}`;
    if (now !== undefined) {
      const differs = now.type === 'file' && entry.type === 'file' && now.sha256 !== entry.sha256;
      return differs ? [sh`cat ${source} > ${target}`, chmod] : [];
    }
    const parents = ancestorsOf(name);
    if (parents.some((parent) => (to?.get(parent)?.type ?? 'directory') !== 'directory')) return [];
    const comesWithParent = parents.some((parent) => to?.has(parent) !== true);
    // Without -p, cp keeps the permissions but neither the owner nor setuid, setgid and sticky bits.
    const times = entry.type === 'directory' || (to === undefined && copiesRoot) ? sh`$times` : sh``;
    const copy = sh`(umask 0; cp -R ${times} ${follow ? '-L' : '-P'} -- ${source} ${target})`;
    const setsMode = !entry.mode.startsWith('0') || entry.type === 'directory';
    return [...(comesWithParent ? [] : [copy]), ...(setsMode ? [chmod] : [])];
  });
}
