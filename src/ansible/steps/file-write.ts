import { posix } from 'node:path';
import { Secret } from '../../core/secrets/secret.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Action, UploadSource } from '../../engine/action.ts';
import { backupScript } from '../../engine/actions/action-script.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import {
  type Change,
  change,
  type Diff,
  type Refuse,
  refuse,
  type Unchanged,
  unchanged,
} from '../../engine/step.ts';
import {
  type Content,
  contentOf,
  digestOf,
  type FileStat,
  type FileState,
  fileAt,
  sha256Of,
  touchesOfPath,
} from '../facts/file.ts';
import { type Identity, identity } from '../facts/identity.ts';
import { flag, type Given, text } from './arguments.ts';
import { directoryScript, touchesOfParents } from './directory-script.ts';
import {
  type attributeArguments,
  attributeChange,
  type DesiredAttributes,
  defaultMode,
  planAttributeChange,
} from './file-attributes.ts';
import { followedPath, withStat } from './file-state.ts';
import { run } from './run-action.ts';
import { stagedScript } from './staged-file.ts';

/** The observed state needed to plan writing a file to a path. */
export interface FileTarget {
  readonly file: FileState;
  readonly content: Content;
  readonly parent: FileState;
  readonly me: Identity;
}

interface RemoteFile {
  readonly from: 'host';
  readonly path: string;
}

export interface DesiredFile extends DesiredAttributes {
  readonly path: string;
  readonly content:
    | string
    | Secret
    | Uint8Array
    | { readonly upload: UploadSource | RemoteFile; readonly sha256: string };
  /** The mode of a new file if `mode` is not given. Default 0644. */
  readonly newMode?: string;
  /** `false`: use the owner, group and mode of a new file instead of inheriting them from the replaced file. */
  readonly keepsAttributes?: boolean;
  /** Writes to the target of a link instead of replacing the link. A missing target needs `makeParents`. */
  readonly follow?: boolean;
  readonly backup?: boolean;
  /** The path that the backup is named after. Default: `path`, even if that is a link. */
  readonly backupOf?: string;
  readonly unsafeWrites?: boolean;
  /** `false`: leave an existing file unchanged. */
  readonly overwrite?: boolean;
  /** A command as in Ansible, with `%s` for the temporary file. */
  readonly validate?: string;
  /** Omits the text from the diff, regardless of the mode. */
  readonly confidential?: boolean;
  /** Creates missing parent directories first, with these attributes or the defaults. */
  readonly makeParents?: boolean | DesiredAttributes;
}

/** The arguments of `copy` and `template` that control how the file is written. */
export const writeArguments = {
  backup: flag('Keeps a timestamped backup of the old file in the same directory.'),
  force: flag('If false, an existing file stays as it is. Default true.'),
  follow: flag('If dest is a link, writes to its target instead of replacing the link.'),
  validate: text('A command that validates the new file before it is put in place; %s is its path.'),
};

export type WriteArgs = Given<typeof attributeArguments> & Given<typeof writeArguments>;

export function writeOptionsOf(args: WriteArgs): Partial<DesiredFile> {
  const { mode, owner, group, backup, force, follow, validate, unsafe_writes: unsafeWrites } = args;
  return { mode, owner, group, backup, overwrite: force, follow, validate, unsafeWrites };
}

export type FileWritePlan =
  | Unchanged
  | Refuse
  | Change<{ file: FileState; content: Content; parent?: FileState }>;

/**
 * Plans a file's content and attributes. Changed content is written in full, with its final owner and mode from the start. If
 * only attributes differ, the file is not rewritten.
 */
export function planFileWrite(site: FileTarget, desired: DesiredFile): FileWritePlan {
  const { file } = site;
  const { makeParents = false, validate } = desired;
  const followLink = desired.follow === true && file.self?.type === 'link';
  if (followLink && file.followed === undefined && makeParents === false) {
    return refuse(
      `${desired.path} is a broken link to ${file.linkTarget}`,
      'Remove the link or set follow: false.',
    );
  }
  const path = followLink ? followedPath(desired.path, file) : desired.path;
  const now = followLink ? file.followed : file.self;
  if (file.followed?.type === 'directory') {
    return refuse(`${path} is a directory`, `Give the path of a file in it, or remove the directory first.`);
  }
  const directory = posix.dirname(path);
  const createsParent = file.self === undefined && site.parent.followed?.type !== 'directory';
  if (createsParent && makeParents === false) {
    return refuse(
      `the directory ${directory} does not exist`,
      `Add a step before it: file: path=${directory} state=directory.`,
    );
  }
  const sha256 = sha256OfDesired(desired.content);
  const facts = { path, checksum_sha256: sha256 };
  const old = now?.type === 'file' ? now : undefined;
  if (old !== undefined && desired.overwrite === false) {
    return unchanged(`${path} exists and force is false`, facts);
  }
  if (old !== undefined && site.content.sha256 === sha256) {
    const correction = attributeChange(path, old, desired, site.me.umask);
    return planAttributeChange(
      path,
      correction,
      `${path} is up to date`,
      { ...facts, mode: correction.after.mode },
      {
        after: { file: withStat(file, correction.after, followLink), content: site.content },
        touches: touchesOfPath(path, 'attributes'),
      },
    );
  }
  if (validate !== undefined && validate !== '' && !validate.includes('%s')) {
    return refuse(`validate must contain %s: ${validate}`, 'Write %s where the command takes the file.');
  }
  const attributes = finalAttributes(site, desired, old);
  const text = textOf(desired.content);
  const diffText = text ?? maskedText(desired.content);
  const diff = diffOf(path, now, site.content, diffText, attributes.mode, desired.confidential === true);
  const write = writeAction(desired, path, attributes, site.me, createsParent && desired.group === undefined);
  const parents =
    typeof makeParents === 'object'
      ? directoryScript(directory, makeParents, site.me)
      : sh`mkdir -p -- ${directory}`;
  const first = createsParent
    ? run(`make ${directory}`, parents, dangerSubject('directory', directory))
    : desired.backup === true && file.followed !== undefined
      ? run(
          `back up ${desired.path}`,
          backupScript(desired.backupOf ?? desired.path),
          dangerSubject('file-backup', desired.path),
        )
      : undefined;
  const isUnreadable = site.me.uid !== 0 && (Number.parseInt(attributes.mode, 8) & 0o400) === 0;
  const newStat = { type: 'file', ...attributes } as const;
  const isUnverifiable = isUnreadable || attributeChange(path, newStat, desired, site.me.umask).repeats;
  return change(reasonFor(path, now, site.content, diff), first === undefined ? [write] : [first, write], {
    diff: diff === undefined ? undefined : [diff],
    replaces: site.content.sha256,
    touches: [
      ...touchesOfPath(path),
      ...(createsParent ? [`file:${directory}`, ...touchesOfParents(directory)] : []),
    ],
    ...(isUnverifiable ? { imperative: true } : {}),
    result: () => ({ ...facts, dest: path, ...attributes }),
    after: {
      file: followLink ? { ...file, followed: newStat } : { self: newStat, followed: newStat },
      content: { sha256, text },
      ...(createsParent ? { parent: newDirectory(site.me, makeParents) } : {}),
    },
  });
}

function newDirectory(me: Identity, desired: boolean | DesiredAttributes): FileState {
  const plain = { type: 'directory', mode: defaultMode(me, true), owner: me.user, group: me.group } as const;
  const { after } = attributeChange('', plain, typeof desired === 'object' ? desired : {}, me.umask);
  return { self: after, followed: after };
}

/** The attributes of a newly created file. In a setgid directory it inherits the directory's group. */
export function newFile({ me, parent }: Pick<FileTarget, 'me' | 'parent'>, mode: string): FileStat {
  const { group, gid } = /^[2367]/.test(parent.followed?.mode ?? '') ? (parent.followed ?? me) : me;
  return { type: 'file', mode, owner: me.user, uid: me.uid, group, gid };
}

/** The owner, group and mode for new content. Precedence: requested, existing file, defaults. */
export function finalAttributes(
  { me, parent }: Pick<FileTarget, 'me' | 'parent'>,
  desired: DesiredAttributes & Pick<DesiredFile, 'newMode' | 'keepsAttributes'>,
  old: FileStat | undefined,
): Required<DesiredAttributes> {
  const defaults = newFile({ me, parent }, desired.newMode ?? '0644');
  const base =
    old === undefined || desired.keepsAttributes === false
      ? defaults
      : mayChownTo(me, old, defaults)
        ? old
        : // As in Ansible, another user's file is replaced with a private one.
          { mode: '0600', owner: me.user, group: me.group };
  const { owner = base.owner, group = base.group } = desired;
  const { after } = attributeChange('', { ...base, type: 'file' }, desired, me.umask);
  return { mode: after.mode, owner, group };
}

/** Only root can chown a file to another user, or to a group that the user is not a member of. */
function mayChownTo(me: Identity, { uid = me.uid, gid }: FileStat, defaults: FileStat): boolean {
  const isGroupMember = gid === undefined || gid === defaults.gid || (me.gids?.includes(gid) ?? true);
  return me.uid === 0 || (uid === me.uid && isGroupMember);
}

function writeAction(
  { content, validate: command, unsafeWrites, path: requestedPath }: DesiredFile,
  path: string,
  attributes: Required<DesiredAttributes>,
  me: Identity,
  inheritsGroup: boolean,
): Action {
  const validate = command ? (temporary: string) => validateScript(command, sh`${temporary}`) : undefined;
  const file = { path, ...attributes, ...(inheritsGroup ? { inheritsGroup } : {}), unsafeWrites };
  if (typeof content !== 'object' || !('upload' in content)) {
    const isUsersOwn = (attributes.owner === me.user && attributes.group === me.group) || undefined;
    return { kind: 'write', ...file, isUsersOwn, content, validate };
  }
  const source = content.upload;
  if (source.from !== 'host') {
    const summedFor = [contentOf(requestedPath), digestOf(requestedPath)];
    return { kind: 'upload', source, path, ...attributes, validate, summedFor };
  }
  const script = stagedScript(
    { ...file, validate: command ? validateScript(command, sh`"$t"`) : undefined },
    sh`cat ${source.path} >"$t"`,
    sh`touch -r ${source.path} "$t"`,
  );
  return run(`copy ${source.path} to ${path}`, script, dangerSubject('file-copy', source.path, path));
}

/** Substitutes the temporary file for `%s`, as in `visudo -cf %s`. The command comes from the playbook and is not quoted. */
function validateScript(command: string, temporaryPath: ShellScript): ShellScript {
  return raw(command.replace(/%[%s]/g, (found) => (found === '%%' ? '%' : temporaryPath.text)));
}

function reasonFor(
  path: string,
  now: FileStat | undefined,
  content: Content,
  diff: Diff | undefined,
): string {
  if (now === undefined) return `${path} does not exist`;
  if (now.type !== 'file') return `${path} is a ${now.type}, not a file`;
  if (content.sha256 === undefined) return `${path} cannot be read`;
  return diff === undefined ? `the content of ${path} differs (not shown)` : `the content of ${path} differs`;
}

/** Shows the text only if the file is world-readable both before and after. */
function diffOf(
  path: string,
  now: FileStat | undefined,
  content: Content,
  text: string | undefined,
  mode: string,
  confidential: boolean,
): Diff | undefined {
  if (confidential || text === undefined || !worldReadable(mode)) return undefined;
  if (now === undefined) return { subject: path, before: undefined, after: text };
  if (now.type !== 'file' || !worldReadable(now.mode) || content.text === undefined) return undefined;
  return { subject: path, before: content.text, after: text };
}

export function worldReadable(mode: string): boolean {
  return (Number.parseInt(mode, 8) & 0o004) !== 0;
}

/** Whether a desired mode denies other users read access. The text of such a file is never fetched from the host. */
export function isPrivateMode(mode: string | undefined): boolean {
  return mode !== undefined && /^[0-7]+$/.test(mode) && !worldReadable(mode);
}

function sha256OfDesired(content: DesiredFile['content']): string {
  if (content instanceof Secret) return sha256Of(content.reveal());
  if (typeof content === 'object' && 'sha256' in content) return content.sha256;
  return sha256Of(content);
}

/** The text with its secrets masked. */
function maskedText(content: DesiredFile['content']): string | undefined {
  return content instanceof Secret && content.isPartial ? String(content) : undefined;
}

/** The text; `undefined` for secrets, uploads and binary content. */
function textOf(content: DesiredFile['content']): string | undefined {
  if (typeof content === 'string') return content;
  if (!(content instanceof Uint8Array)) return undefined;
  const text = Buffer.from(content).toString('utf8');
  return text.includes('\0') || !Buffer.from(text, 'utf8').equals(Buffer.from(content)) ? undefined : text;
}

/** With `hidden`, only the hash of an existing file is fetched, not its text. */
export function fileTargetQueries(path: string, hidden = false) {
  return {
    file: ask(fileAt(path)),
    content: ask(hidden ? digestOf(path) : contentOf(path)),
    parent: { ...ask(fileAt(posix.dirname(path))), isContext: true as const },
    me: { ...ask(identity), isContext: true as const },
  };
}
