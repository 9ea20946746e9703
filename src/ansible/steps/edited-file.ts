import { lines, sh } from '../../core/shell.ts';
import { change, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { touchesOfPath } from '../facts/file.ts';
import { TemplateError } from '../jinja/error.ts';
import { type Given, path } from './arguments.ts';
import { linkModeIgnored } from './error-codes.ts';
import { attributeArguments, attributeChange, defaultMode, setAttributes } from './file-attributes.ts';
import { attributePairs, type Result, resultDiff, withResult } from './file-result.ts';
import {
  type FileTarget,
  fileTargetQueries,
  newFile,
  planFileWrite,
  writeArguments,
  writeOptionsOf,
} from './file-write.ts';

export const editedPath = path('The file.', { aliases: ['dest', 'destfile', 'name'] });

export const editArguments = {
  ...attributeArguments,
  backup: writeArguments.backup,
  validate: writeArguments.validate,
};

type EditArgs = Given<typeof editArguments> & { readonly path: string };

export function editQueries(args: EditArgs) {
  return fileTargetQueries(args.path);
}

/** The new text of a file, and the result fields that describe the edit. */
export interface Edit {
  readonly text: string;
  readonly msg: string;
  readonly result?: Result;
}

/** The behaviour that differs between `lineinfile`, `blockinfile` and `replace`. */
interface Editor {
  /** A missing file is edited as an empty text. */
  readonly create: boolean;
  /** Creates a missing file even if the edit leaves it empty. */
  readonly createsEmpty?: true;
  readonly edit: (text: string) => Edit;
  /** The keys of the result besides `msg`. */
  readonly result: (backupFile: string | undefined, diff: readonly Result[]) => Result;
}

/** Refuses a file whose text could not be read. An edit would treat it as empty and overwrite it. */
export function unreadable(
  { file: { followed }, content }: Pick<FileTarget, 'file' | 'content'>,
  path: string,
): Refuse | undefined {
  if (followed === undefined || content.text !== undefined) return undefined;
  const fix = 'Edit it with command, or replace it with copy.';
  if (followed.type !== 'file') return refuse(`${path} is a ${followed.type}, not a file`, fix);
  return content.sha256 === undefined
    ? refuse(`${path} is not readable`, 'Use become, or change its mode.')
    : refuse(`${path} is not a text file of at most 256 KiB`, fix);
}

/** Plans an edit of a text file. A missing file is refused, or treated as empty with `create`. */
export function editFile(
  observed: FileTarget,
  args: EditArgs,
  create: boolean,
  edit: (text: string) => string,
): Plan<FileTarget> {
  const { followed } = observed.file;
  if (followed === undefined && !create) {
    const fix = 'Set create: true to create it, or add a copy or template step before this one.';
    return { ...refuse(`${args.path} does not exist`, fix), details: { rc: 257 } };
  }
  if (followed?.type === 'directory') {
    const fix = 'Give the path of a file in it.';
    return { ...refuse(`${args.path} is a directory, not a file`, fix), details: { rc: 256 } };
  }
  const refusal = unreadable(observed, args.path);
  if (refusal !== undefined) return refusal;
  let after: string;
  try {
    after = edit(observed.content.text ?? '');
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    return refuse(error.message, 'Correct the reference to a group (\\1) in the new text.');
  }
  const plan = planFileWrite(observed, {
    ...writeOptionsOf(args),
    path: args.path,
    content: after,
    newMode: defaultMode(observed.me),
    follow: true,
    makeParents: create,
  });
  // Some edits are not idempotent (replacing `a` with `aa`). They run every time and are not verified.
  return plan.verdict === 'change' && edit(after) !== after ? { ...plan, imperative: true } : plan;
}

/** Plans an edit and adds the result fields of Ansible's module. */
export function planEdit(observed: FileTarget, args: EditArgs, editor: Editor): Plan<FileTarget> {
  const { path } = args;
  const { self, followed } = observed.file;
  const link = self?.type === 'link' ? self : undefined;
  const contentArgs = link ? { ...args, owner: undefined, group: undefined, mode: undefined } : args;
  const edited = editFile(observed, contentArgs, editor.create, (text) => editor.edit(text).text);
  if (edited.verdict === 'refuse') return edited;
  const edit = editor.edit(observed.content.text ?? '');
  const staysMissing = followed === undefined && edit.text === '' && editor.createsEmpty !== true;
  const content = staysMissing ? unchanged(`${path} does not exist, and there is nothing to add`) : edited;
  const { me } = observed;
  const before = self ?? newFile(observed, defaultMode(me));
  const correction = attributeChange(path, before, staysMissing ? {} : args, me.umask);
  const plan = link ? withLinkAttributes(content, observed, args) : content;
  const attributes = correction.scripts.length > 0 ? ['ownership, perms or SE linux context changed'] : [];
  const msg = [edit.msg, ...attributes].filter((part) => part !== '').join(' and ');
  const pairs = attributes.length === 0 ? {} : attributePairs(before, correction.after);
  const diff = [textDiff(path), { ...resultDiff({}, pairs), ...diffHeaders(path, 'file attributes') }];
  return withResult(plan, undefined, ({ backupFile }) => ({
    msg,
    ...editor.result(backupFile, diff),
    ...edit.result,
  }));
}

/** As in Ansible without --diff, the result omits the file's text. */
export function textDiff(path: string): Result {
  return { before: '', after: '', ...diffHeaders(path, 'content') };
}

function diffHeaders(path: string, part: string): Result {
  return { before_header: `${path} (${part})`, after_header: `${path} (${part})` };
}

/** Ansible edits the target of a symlink, but sets owner and group on the link itself and ignores the mode. */
function withLinkAttributes(plan: Plan<FileTarget>, observed: FileTarget, args: EditArgs): Plan<FileTarget> {
  const { path } = args;
  const { self } = observed.file;
  if (plan.verdict === 'refuse' || self === undefined) return plan;
  const warning = args.mode === undefined ? undefined : linkModeIgnored({ path });
  const correction = attributeChange(path, self, args);
  const { because, scripts, after } = correction;
  if (scripts.length === 0) return { ...plan, warning };
  const action = setAttributes(path, correction, lines(sh`set -e`, ...scripts));
  if (plan.verdict === 'unchanged') {
    return change(`${path}: ${because.join(', ')}`, [action], {
      after: { file: { ...observed.file, self: after } },
      touches: touchesOfPath(path, 'attributes'),
      warning,
    });
  }
  const file = { ...(plan.after?.file ?? observed.file), self: after };
  return { ...plan, actions: [...plan.actions, action], after: { ...plan.after, file }, warning };
}

export function splitLines(text: string): { readonly lines: string[]; readonly ending: string } {
  const ending = text.includes('\r\n') ? '\r\n' : '\n';
  const lines = text.split(/\r?\n/);
  if (lines.at(-1) === '') lines.pop();
  return { lines, ending };
}

/** Ends every line with `ending`, including the last. */
export function joinLines(lines: readonly string[], ending: string): string {
  return lines.length === 0 ? '' : `${lines.join(ending)}${ending}`;
}
