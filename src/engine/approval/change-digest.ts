import { createHash } from 'node:crypto';
import { maskSecretArguments } from '../../core/secrets/given-secrets.ts';
import type { Digests } from '../../core/secrets/keyed-digest.ts';
import { reveal, Secret, withHiddenParts } from '../../core/secrets/secret.ts';
import { type Action, isPreparation } from '../action.ts';
import { describeAction } from '../actions/action-text.ts';
import type { Task } from '../play.ts';
import type { AnyChange } from '../step.ts';

/** Two digests of a change. They differ in how an action counts. */
export interface ChangeDigests {
  /** By its description. Drift reports and saved plans of format 1 have only this one. */
  readonly digest: string;
  /** By its fields, and a script by its subject, so that a reworded danger is the same change. */
  readonly identity: string;
}

interface DigestedTask {
  readonly task: Pick<Task, 'noLog' | 'diff'>;
  /** The secrets in its arguments. */
  readonly secrets?: readonly Secret[];
}

/**
 * Digests of a change's effect on its host, secrets included: two plans with equal digests make the same changes. Reasons, scripts and
 * paths of the control node do not count, because they can vary without affecting the host. Without a key, secrets do not count either.
 * @returns `undefined` for a change that only writes files of the control node
 */
export function changeDigests(
  digests: Digests,
  { task, secrets = [] }: DigestedTask,
  { actions, diff = [], replaces }: AnyChange,
): ChangeDigests | undefined {
  const onHost = actions.filter(
    (action) => !isPreparation(action) && action.kind !== 'save' && action.kind !== 'collect',
  );
  if (onHost.length === 0) return undefined;
  const contents = onHost.flatMap((action) =>
    action.kind === 'write' ? [action.comparedAs ?? action.content] : [],
  );
  const isHidden = task.noLog || task.diff === false;
  const { mask } = digests;
  const digestWith = (nameOf: (action: Action) => unknown): string => {
    if (mask !== undefined) {
      const hide = (text: string): string =>
        mask(String(withHiddenParts(maskSecretArguments(text, secrets, 'outside'))));
      // A step that has a diff leaves out of it what must not be seen.
      const texts =
        diff.length > 0
          ? diff.flatMap(({ subject, before = '', after = '' }) => [subject, before, after])
          : onHost.map(publicContentOf);
      const shown = isHidden ? [] : [JSON.stringify(onHost.map(nameOf)), ...texts];
      return digests.of(JSON.stringify(shown.map(hide)), []);
    }
    const text = JSON.stringify([
      onHost.map((action) => withContent(action, nameOf(action))),
      diff.map(({ subject, before, after }) => [subject, before ?? null, after ?? null]),
      replaces ?? null,
      secrets.map(reveal),
    ]);
    return digests.of(text, isHidden ? [text] : [...secrets, ...contents].flatMap(partsOf));
  };
  return { digest: digestWith(describeAction), identity: digestWith(fieldsOf) };
}

/** Without the checksums of files, which may contain secrets: the lines of `sha256sum`, and that of a private upload. */
function publicContentOf(action: Action): string {
  if (action.kind === 'upload') {
    const { source, mode } = action;
    if (source.from === 'release') return source.url;
    return (Number.parseInt(mode, 8) & 0o004) === 0 ? '' : (source.sha256 ?? '');
  }
  if (action.kind !== 'write') return '';
  const content = action.comparedAs ?? action.content;
  if (content instanceof Uint8Array) return '';
  if (typeof content === 'object' && 'fact' in content) return content.fact.key;
  return String(content).replace(/^[0-9a-f]{64} {2}/gm, '');
}

function partsOf(value: unknown): readonly string[] {
  return value instanceof Secret ? value.parts : [];
}

function fieldsOf(action: Action): unknown {
  switch (action.kind) {
    // Saved plans have `run` for both.
    case 'run':
    case 'request':
      return ['run', action.subject ?? action.what, action.host];
    case 'write':
      return [action.kind, action.path, action.mode, action.owner, action.group];
    case 'remove':
      return [action.kind, action.path, action.recursive];
    case 'upload':
      return [action.kind, action.path];
    case 'wait':
      if (action.does !== undefined) return ['run', action.does, action.host];
      return [action.kind, action.what, action.deadlineMs];
    case 'pipe':
      return [action.kind, 'host' in action.from && action.from.host, action.to.host];
    case 'pause':
      return [action.kind, action.prompt === undefined && action.durationMs];
    default:
      return [action.kind];
  }
}

function withContent(action: Action, name: unknown): unknown {
  if (action.kind === 'write') return [name, contentOf(action.comparedAs ?? action.content)];
  if (action.kind !== 'upload') return name;
  const { source } = action;
  return [name, source.from === 'release' ? source.url : source.sha256];
}

function contentOf(content: Extract<Action, { kind: 'write' }>['content']): string {
  if (content instanceof Uint8Array) return createHash('sha256').update(content).digest('hex');
  return typeof content === 'object' && 'fact' in content ? content.fact.key : reveal(content);
}
