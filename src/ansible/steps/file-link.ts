import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Plan, refuse } from '../../engine/step.ts';
import { type FileStat, type FileState, noFile, touchesOfPath } from '../facts/file.ts';
import { danglingLinkAttributesIgnored } from './error-codes.ts';
import type { FileArgs, ObservedFile } from './file-arguments.ts';
import { chown } from './file-attributes.ts';
import { created, planFileChange } from './file-change.ts';
import { followedPath, pathIn, stateOf } from './file-state.ts';

const FORCE_FIX = 'Remove it first, or set force: true to replace it.';

export function planLink(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { path, force = false, follow = true } = args;
  const { self, linkTarget } = observed.file;
  const src = args.src ?? linkTarget;
  if (src === undefined) return refuse('a link needs src', 'Add the target: src: /target.');
  const source = observed.source ?? observed.file;
  if (!force && args.src !== undefined && source.followed === undefined) {
    return refuse(
      `the target ${targetPath(src, path)} does not exist`,
      'Create it first, correct src, or set force: true to make the link anyway.',
    );
  }
  if (self !== undefined && self.type !== 'link' && !force) {
    return refuse(`${path} is a ${self.type}, not a link`, FORCE_FIX);
  }
  const setsAttributes = [args.mode, args.owner, args.group].some((value) => value !== undefined);
  const warning =
    follow && setsAttributes && source.followed === undefined
      ? danglingLinkAttributesIgnored({ path })
      : undefined;
  const common = {
    names: { dest: path, src: args.src ?? (follow && source.followed !== undefined ? src : null) },
    pairs: { state: [stateOf(self), 'link'], src: [linkTarget ?? src, src] },
  } as const;
  if (linkTarget === src) {
    return planFileChange(observed, args, { ...common, idle: `${path} points to ${src}`, more: { warning } });
  }
  const realPath = followedPath(targetPath(src, path), source);
  const script = lines(
    ...(self?.type === 'directory' ? [sh`rmdir -- ${path}`] : []),
    linkScript(sh`ln -s -- ${src}`, path, observed.file),
    // In a setgid directory, a new link gets the directory's group instead of the user's.
    ...(follow ? [] : chown(args, path, ['-h'])),
  );
  return planFileChange(observed, args, {
    ...common,
    work: {
      because:
        self === undefined
          ? `${path} does not exist`
          : self.type === 'link'
            ? `${path} points to ${linkTarget}`
            : `${path} is a ${self.type}`,
      what: `link ${path} to ${src}`,
      subject: dangerSubject('symlink', path, src),
      script,
      danger: replaced(self),
      leaves: {
        self: created('link', '0777', observed),
        followed: source.followed,
        linkTarget: src,
        realPath,
      },
      setsAttributes: !follow || undefined,
    },
    more: {
      diff: [{ subject: path, before: linkTarget, after: src }],
      touches: [...touchesOfPath(path), ...(setsAttributes ? touchesOfPath(realPath, 'attributes') : [])],
      warning,
    },
  });
}

export function planHardLink(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { path, src, force = false, follow = true } = args;
  const { self, linkTarget } = observed.file;
  const state = stateOf(self);
  const common = { names: { dest: path, src: src ?? null }, pairs: { state: [state, 'hard'] } } as const;
  if (src === undefined) {
    return state === 'hard'
      ? planFileChange(observed, args, common)
      : refuse('a hard link needs src', 'Add the existing file: src: /file.');
  }
  const source = observed.source ?? noFile;
  if (source.followed === undefined)
    return { ...refuse(`${src} does not exist`, 'Create it first.'), details: common.names };
  const isSame = isSameFile(self, source.followed) || isSameFile(self, source.self);
  // Ansible keeps a symlink to src, and requires force for a file with one link before it compares inodes.
  if (linkTarget === src || (isSame && (state !== 'file' || force))) {
    return planFileChange(observed, args, { ...common, idle: `${path} is the same file as ${src}` });
  }
  const other = `${path} is ${isSame ? 'not a hard link' : 'a different file'}`;
  if (state === 'directory') return refuse(`${path} is a directory`, 'Remove it first, with state: absent.');
  if (state !== 'absent' && state !== 'link' && !force) return refuse(other, FORCE_FIX);
  const follows = follow && self === undefined;
  // Ansible resolves a relative target against its working directory, and fails.
  if (follows && source.linkTarget?.startsWith('/') === false)
    return refuse(`${src} is a relative symbolic link`, 'Set src to its target, or set follow: false.');
  const from = follows ? followedPath(targetPath(src, path), source) : targetPath(src, path);
  return planFileChange(observed, args, {
    ...common,
    pairs: { ...common.pairs, src: [linkTarget ?? src, src] },
    work: {
      because: self === undefined ? `${path} does not exist` : other,
      what: `hard link ${path} to ${src}`,
      subject: dangerSubject('hard-link', path, src),
      script: linkScript(sh`ln -- ${from}`, path, observed.file),
      danger: replaced(self),
      leaves: follows ? { self: source.followed, followed: source.followed } : source,
    },
    more: { touches: [...touchesOfPath(path), ...touchesOfPath(from, 'attributes')] },
  });
}

/** Runs `ln` for a path. An existing file is replaced by a rename. */
function linkScript(ln: ShellScript, path: string, { self, followed }: FileState): ShellScript {
  if (self === undefined || self.type === 'directory') return sh`${ln} ${path}`;
  const temporary = pathIn(posix.dirname(path), `.${posix.basename(path)}.fleet-link`);
  return lines(
    sh`rm -f -- ${temporary}`,
    sh`${ln} ${temporary}`,
    // `mv` would move the new link into the directory that the old one points to.
    ...(followed?.type === 'directory' ? [sh`rm -f -- ${path}`] : []),
    // GNU mv fails if the new link points to the file that it replaces.
    sh`mv -f -- ${temporary} ${path} || { rm -f -- ${path} && mv -f -- ${temporary} ${path}; } || { rm -f -- ${temporary}; exit 1; }`,
  );
}

function isSameFile(one: FileStat | undefined, other: FileStat | undefined): boolean {
  return one?.inode !== undefined && one.inode === other?.inode && one.device === other.device;
}

/** Replacing a file loses data; replacing a symlink does not. */
function replaced(self: FileStat | undefined): 'removes' | 'none' {
  return self === undefined || self.type === 'link' ? 'none' : 'removes';
}

/** A relative target is resolved against the directory of the link. */
export function targetPath(target: string, linkPath: string): string {
  return target.startsWith('/') ? target : pathIn(posix.dirname(linkPath), target);
}
