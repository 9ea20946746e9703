import { posix } from 'node:path';
import { Secret } from '../../core/secret.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Action, UploadSource } from '../../engine/action.ts';
import { backupScript } from '../../engine/actions/action-script.ts';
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

/** What must be known about a path before a file can be put there. */
export interface LandingSite {
  readonly file: FileState;
  readonly content: Content;
  readonly parent: FileState;
  readonly me: Identity;
}

/** A source that is on the host already. */
interface RemoteFile {
  readonly from: 'host';
  readonly path: string;
}

/** The file that a path should hold. */
export interface DesiredFile extends DesiredAttributes {
  readonly path: string;
  readonly content:
    | string
    | Secret
    | Uint8Array
    | { readonly upload: UploadSource | RemoteFile; readonly sha256: string };
  /** The mode of a new file if `mode` is not given. Default 0644. */
  readonly newMode?: string;
  /** `false`: new content gets the owner, group and mode of a new file, not those of the file that it replaces. */
  readonly keepsAttributes?: boolean;
  /** Writes to the target of a link instead of replacing the link. A missing target needs `makeParents`. */
  readonly follow?: boolean;
  readonly backup?: boolean;
  /** The path that the backup is named after. Default: `path`, even if that is a link. */
  readonly backupOf?: string;
  readonly unsafeWrites?: boolean;
  /** `false`: an existing file stays as it is. */
  readonly overwrite?: boolean;
  /** A command as in Ansible, with `%s` for the temporary file. */
  readonly validate?: string;
  /** Never shows the text in the diff, whatever the mode is. */
  readonly confidential?: boolean;
  /** Creates missing parent directories first, with these attributes or else those of any new directory. */
  readonly makeParents?: boolean | DesiredAttributes;
}

/** The arguments of `copy` and `template` that say how a file is written. */
export const landingArguments = {
  backup: flag('Keeps a timestamped backup of the old file in the same directory.'),
  force: flag('If false, an existing file stays as it is. Default true.'),
  follow: flag('If dest is a link, writes to its target instead of replacing the link.'),
  validate: text('A command that validates the new file before it is put in place; %s is its path.'),
};

export type LandingArgs = Given<typeof attributeArguments> & Given<typeof landingArguments>;

/** The settings in those arguments and in `attributeArguments`. */
export function landingOf(args: LandingArgs): Partial<DesiredFile> {
  const { mode, owner, group, backup, force, follow, validate, unsafe_writes: unsafeWrites } = args;
  return { mode, owner, group, backup, overwrite: force, follow, validate, unsafeWrites };
}

export type LandedPlan =
  | Unchanged
  | Refuse
  | Change<{ file: FileState; content: Content; parent?: FileState }>;

/**
 * Plans that a path holds some content with some attributes. Different content is written whole, with its final owner
 * and mode from the start. If only attributes differ, only they are changed.
 */
export function landFile(site: LandingSite, desired: DesiredFile): LandedPlan {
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
  const folder = posix.dirname(path);
  const makesFolder = file.self === undefined && site.parent.followed?.type !== 'directory';
  if (makesFolder && makeParents === false) {
    return refuse(
      `the directory ${folder} does not exist`,
      `Add a step before it: file: path=${folder} state=directory.`,
    );
  }
  const sha256 = sha256OfDesired(desired.content);
  const facts = { path, checksum_sha256: sha256 };
  const old = now?.type === 'file' ? now : undefined;
  if (old !== undefined && desired.overwrite === false) {
    return unchanged(`${path} exists and force is false`, facts);
  }
  if (old !== undefined && site.content.sha256 === sha256) {
    const mended = attributeChange(path, old, desired, site.me.umask);
    return planAttributeChange(
      path,
      mended,
      `${path} is up to date`,
      { ...facts, mode: mended.after.mode },
      {
        after: { file: withStat(file, mended.after, followLink), content: site.content },
        touches: touchesOfPath(path, 'attributes'),
      },
    );
  }
  if (validate !== undefined && validate !== '' && !validate.includes('%s')) {
    return refuse(`validate must contain %s: ${validate}`, 'Write %s where the command takes the file.');
  }
  const attributes = landedAttributes(site, desired, old);
  const text = textOf(desired.content);
  const observed = text ?? shownText(desired.content);
  const diff = diffOf(path, now, site.content, observed, attributes.mode, desired.confidential === true);
  const landing = landingAction(
    desired,
    path,
    attributes,
    site.me,
    makesFolder && desired.group === undefined,
  );
  const parents =
    typeof makeParents === 'object'
      ? directoryScript(folder, makeParents, site.me)
      : sh`mkdir -p -- ${folder}`;
  const first = makesFolder
    ? run(`make ${folder}`, parents)
    : desired.backup === true && file.followed !== undefined
      ? run(`back up ${desired.path}`, backupScript(desired.backupOf ?? desired.path))
      : undefined;
  const isUnreadable = site.me.uid !== 0 && (Number.parseInt(attributes.mode, 8) & 0o400) === 0;
  const landed = { type: 'file', ...attributes } as const;
  const isUnverifiable = isUnreadable || attributeChange(path, landed, desired, site.me.umask).repeats;
  return change(
    reasonFor(path, now, site.content, diff),
    first === undefined ? [landing] : [first, landing],
    {
      diff: diff === undefined ? undefined : [diff],
      replaces: site.content.sha256,
      touches: [
        ...touchesOfPath(path),
        ...(makesFolder ? [`file:${folder}`, ...touchesOfParents(folder)] : []),
      ],
      ...(isUnverifiable ? { imperative: true } : {}),
      result: () => ({ ...facts, dest: path, ...attributes }),
      after: {
        file: followLink ? { ...file, followed: landed } : { self: landed, followed: landed },
        content: { sha256, text },
        ...(makesFolder ? { parent: newDirectory(site.me, makeParents) } : {}),
      },
    },
  );
}

function newDirectory(me: Identity, desired: boolean | DesiredAttributes): FileState {
  const plain = { type: 'directory', mode: defaultMode(me, true), owner: me.user, group: me.group } as const;
  const { after } = attributeChange('', plain, typeof desired === 'object' ? desired : {}, me.umask);
  return { self: after, followed: after };
}

/** A file as the user creates it: in a setgid directory it has the group of the directory. */
export function newFile({ me, parent }: Pick<LandingSite, 'me' | 'parent'>, mode: string): FileStat {
  const { group, gid } = /^[2367]/.test(parent.followed?.mode ?? '') ? (parent.followed ?? me) : me;
  return { type: 'file', mode, owner: me.user, uid: me.uid, group, gid };
}

/** The owner, group and mode of new content: those asked for, else those of the old file, else those of a new one. */
export function landedAttributes(
  { me, parent }: Pick<LandingSite, 'me' | 'parent'>,
  desired: DesiredAttributes & Pick<DesiredFile, 'newMode' | 'keepsAttributes'>,
  old: FileStat | undefined,
): Required<DesiredAttributes> {
  const fresh = newFile({ me, parent }, desired.newMode ?? '0644');
  const base =
    old === undefined || desired.keepsAttributes === false
      ? fresh
      : mayChownTo(me, old, fresh)
        ? old
        : // As in Ansible, the file of another user is replaced by a private one.
          { mode: '0600', owner: me.user, group: me.group };
  const { owner = base.owner, group = base.group } = desired;
  const { after } = attributeChange('', { ...base, type: 'file' }, desired, me.umask);
  return { mode: after.mode, owner, group };
}

/** Only root can give a file to another user, or to a group that is not the user's own. */
function mayChownTo(me: Identity, { uid = me.uid, gid }: FileStat, fresh: FileStat): boolean {
  const isOwnGroup = gid === undefined || gid === fresh.gid || (me.gids?.includes(gid) ?? true);
  return me.uid === 0 || (uid === me.uid && isOwnGroup);
}

function landingAction(
  { content, validate: command, unsafeWrites, path: askedPath }: DesiredFile,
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
    const summedFor = [contentOf(askedPath), digestOf(askedPath)];
    return { kind: 'upload', source, path, ...attributes, validate, summedFor };
  }
  const script = stagedScript(
    { ...file, validate: command ? validateScript(command, sh`"$t"`) : undefined },
    sh`cat ${source.path} >"$t"`,
    sh`touch -r ${source.path} "$t"`,
  );
  return run(`copy ${source.path} to ${path}`, script);
}

/** `visudo -cf %s` with the temporary file's path for `%s`. The command comes from the playbook and is not quoted. */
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

/** Shows text only if every user of the host may read it, before and after. */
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

/** Whether every user of the host may read a file of this mode. */
export function worldReadable(mode: string): boolean {
  return (Number.parseInt(mode, 8) & 0o004) !== 0;
}

/** Whether a wanted mode keeps other users from reading the file. Its text then stays on the host. */
export function isPrivateMode(mode: string | undefined): boolean {
  return mode !== undefined && /^[0-7]+$/.test(mode) && !worldReadable(mode);
}

function sha256OfDesired(content: DesiredFile['content']): string {
  if (content instanceof Secret) return sha256Of(content.reveal());
  if (typeof content === 'object' && 'sha256' in content) return content.sha256;
  return sha256Of(content);
}

/** The text of a file with secrets in it, without them. */
function shownText(content: DesiredFile['content']): string | undefined {
  return content instanceof Secret && content.isPartial ? String(content) : undefined;
}

/** The text; `undefined` for secrets, uploads and binary content. */
function textOf(content: DesiredFile['content']): string | undefined {
  if (typeof content === 'string') return content;
  if (!(content instanceof Uint8Array)) return undefined;
  const text = Buffer.from(content).toString('utf8');
  return text.includes('\0') || !Buffer.from(text, 'utf8').equals(Buffer.from(content)) ? undefined : text;
}

/** The questions about a place for a file. `hidden`: the text of an existing file stays on the host. */
export function siteQueries(path: string, hidden = false) {
  return {
    file: ask(fileAt(path)),
    content: ask(hidden ? digestOf(path) : contentOf(path)),
    parent: { ...ask(fileAt(posix.dirname(path))), isContext: true as const },
    me: { ...ask(identity), isContext: true as const },
  };
}
