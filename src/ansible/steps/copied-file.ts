import { createHash, getFips } from 'node:crypto';
import { basename } from 'node:path';
import { reveal } from '../../core/secrets/secret.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type Content, contentOf, digestOf, type FileState, fileAt, noContent } from '../facts/file.ts';
import type { StepTarget } from './extended-attributes.ts';
import { defaultMode } from './file-attributes.ts';
import { attributePairs, pathInfo, type Result, resultDiff, withResult } from './file-result.ts';
import { followedPath, pathIn, stateOf } from './file-state.ts';
import {
  type DesiredFile,
  type FileTarget,
  fileTargetQueries,
  planFileWrite,
  type WriteArgs,
  writeOptionsOf,
} from './file-write.ts';

/** The observed state of the `dest` of `copy` or `template`. */
export interface CopyTarget extends FileTarget {
  /** The state of `dest/NAME`, which is the target if dest is a directory. */
  readonly inner?: FileState;
  readonly innerContent?: Content;
}

interface CopiedArgs extends WriteArgs {
  readonly dest: string;
  readonly directory_mode?: string;
  readonly checksum?: string;
}

/** The source of a copy. */
interface CopiedFile {
  /** The name of the copy if dest is a directory. */
  readonly name?: string;
  readonly path?: string;
  readonly content: DesiredFile['content'];
  /** For `mode: preserve`. */
  readonly mode: string;
  /** For content that is not in memory. */
  readonly sha1?: string;
  readonly md5?: string;
}

/**
 * @param name the name of the source file
 * @param hidden fetch only the hash of an existing file, not its text
 */
export function copyQueries(dest: string, name: string | undefined, hidden: boolean): Queries<CopyTarget> {
  if (name === undefined) return fileTargetQueries(dest.replace(/(.)\/+$/, '$1'), hidden);
  const inner = pathIn(dest, name);
  if (dest.endsWith('/')) return fileTargetQueries(inner, hidden);
  return {
    ...fileTargetQueries(dest, hidden),
    inner: ask(fileAt(inner)),
    innerContent: ask((hidden ? digestOf : contentOf)(inner)),
  };
}

/** The copy of `src`, for `withExtendedAttributes`. */
export function copiedTarget({ dest, force }: CopiedArgs, src: string | undefined): StepTarget {
  return {
    path: dest,
    name: src && basename(src),
    follow: true,
    recurse: false,
    onlyWhenWritten: force === false,
  };
}

/** Plans one file with the behaviour and result of Ansible's `copy`. */
export function planCopiedFile(observed: CopyTarget, args: CopiedArgs, source: CopiedFile): Plan<CopyTarget> {
  const { dest } = args;
  const { name } = source;
  if (name === undefined) return planAt(observed, dest, args, source);
  if (dest.endsWith('/')) return planAt(observed, pathIn(dest, name), args, source);
  if (observed.inner === undefined || observed.file.followed?.type !== 'directory')
    return planAt(observed, dest, args, source);
  // For `force`, a link to a directory counts as an existing file.
  const isLink = observed.file.self?.type === 'link' && args.follow !== true;
  if (isLink && args.force === false && !isOnHost(source)) return planAt(observed, dest, args, source);
  const site = {
    me: observed.me,
    file: observed.inner,
    content: observed.innerContent ?? noContent,
    parent: observed.file,
  };
  const plan = planAt(site, pathIn(dest, name), args, source);
  if (plan.verdict !== 'change') return plan;
  return { ...plan, after: { inner: plan.after?.file, innerContent: plan.after?.content } };
}

function planAt(
  site: FileTarget,
  requestedPath: string,
  args: CopiedArgs,
  source: CopiedFile,
): Plan<FileTarget> {
  const { content, path: src } = source;
  const isRemote = isOnHost(source);
  // Ansible replaces a broken link even with `follow`.
  const follow = args.follow === true && site.file.followed !== undefined;
  const dest = follow ? followedPath(requestedPath, site.file) : requestedPath;
  const described = ({ self, followed }: FileState): FileState => ({
    self: follow ? followed : self,
    followed,
  });
  const now = described(site.file);
  const kept = isRemote || args.follow === true ? now.followed : now.self;
  if (args.force === false && kept !== undefined && kept.type !== 'directory') {
    const result = isRemote ? { msg: 'file already exists', dest, ...pathInfo(now) } : { dest: args.dest };
    return unchanged(`${dest} exists and force is false`, { ...result, src });
  }
  const replacesRemotely = isRemote && now.self !== undefined;
  const { owner, group, directory_mode } = args;
  const plan = planFileWrite(site, {
    ...writeOptionsOf(args),
    path: requestedPath,
    content,
    follow,
    backupOf: dest,
    mode: args.mode === 'preserve' ? source.mode : args.mode,
    newMode: replacesRemotely ? source.mode : defaultMode(site.me),
    keepsAttributes: !isRemote,
    makeParents: args.dest.endsWith('/') && { owner, group, mode: directory_mode },
  });
  const after = plan.verdict === 'change' ? plan.after : undefined;
  const writes = after !== undefined && after.content !== site.content;
  const bytes = bytesOf(content);
  const checksum = source.sha1 ?? hashOf('sha1', bytes);
  if (args.checksum && args.checksum !== checksum && (writes || isRemote)) {
    const because = `the source has the SHA-1 ${checksum}, expected ${args.checksum}`;
    const details = { checksum, expected_checksum: args.checksum };
    return { ...refuse(because, 'Correct checksum or the source.'), details };
  }
  const planned = after?.file && described(after.file);
  const expected = writes && planned ? withIdsAndSize(planned, site, bytes?.length) : planned;
  return withResult<FileTarget>(plan, { path: dest, now, expected }, ({ file, backupFile }): Result => {
    const common = { dest, checksum, ...pathInfo(file) };
    if (!writes && !isRemote) {
      const pairs = { state: [stateOf(now.self), 'file'], ...attributePairs(now.self, file.self) } as const;
      const md5sum = hashOf('md5', bytes) ?? null;
      return { ...common, md5sum, diff: resultDiff({ path: dest }, pairs) };
    }
    return {
      ...common,
      src: src ?? dest,
      md5sum: source.md5 ?? hashOf('md5', bytes) ?? null,
      ...(isRemote ? {} : { diff: [] }),
      ...(backupFile === undefined ? {} : { backup_file: backupFile }),
    };
  });
}

function isOnHost({ content }: CopiedFile): boolean {
  return typeof content === 'object' && 'upload' in content && content.upload.from === 'host';
}

/** Adds the size, UID and GID of a new file where they are known, which saves a `stat` on the host. */
function withIdsAndSize(
  file: FileState,
  { me, parent, file: old }: FileTarget,
  sizeBytes?: number,
): FileState {
  const { self } = file;
  // A parent that is yet to be created may inherit a setgid bit, and so a different group.
  if (self === undefined || parent.followed === undefined) return file;
  const known = [
    { owner: me.user, group: me.group, uid: me.uid, gid: me.gid },
    parent.followed,
    old.followed,
  ];
  const uid = known.find((stat) => stat?.owner === self.owner)?.uid;
  const gid = known.find((stat) => stat?.group === self.group)?.gid;
  const stat = { ...self, uid, gid, sizeBytes };
  return { self: stat, followed: stat };
}

function bytesOf(content: DesiredFile['content']): Uint8Array | undefined {
  if (content instanceof Uint8Array) return content;
  return typeof content === 'object' && 'sha256' in content ? undefined : Buffer.from(reveal(content));
}

export function hashOf(algorithm: 'sha1' | 'md5', bytes: Uint8Array | undefined): string | undefined {
  // Node in FIPS mode has no MD5.
  if (bytes === undefined || (algorithm === 'md5' && getFips() === 1)) return undefined;
  return createHash(algorithm).update(bytes).digest('hex');
}
