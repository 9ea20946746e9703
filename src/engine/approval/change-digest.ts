import { createHash } from 'node:crypto';
import type { KeyedDigests } from '../../core/keyed-digest.ts';
import { reveal, Secret } from '../../core/secret.ts';
import type { Action } from '../action.ts';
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
 * paths of the control node do not count, because they can vary without affecting the host.
 * @returns `undefined` for a change that only writes files of the control node
 */
export function changeDigests(
  digests: KeyedDigests,
  { task, secrets = [] }: DigestedTask,
  { actions, diff = [], replaces }: AnyChange,
): ChangeDigests | undefined {
  const onHost = actions.filter((action) =>
    action.kind === 'wait'
      ? action.isPreparation !== true
      : action.kind !== 'save' && action.kind !== 'collect',
  );
  if (onHost.length === 0) return undefined;
  const contents = onHost.flatMap((action) =>
    action.kind === 'write' ? [action.comparedAs ?? action.content] : [],
  );
  const isHidden = task.noLog || task.diff === false;
  const digestWith = (nameOf: (action: Action) => unknown): string => {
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

function partsOf(value: unknown): readonly string[] {
  return value instanceof Secret ? value.parts : [];
}

function fieldsOf(action: Action): unknown {
  switch (action.kind) {
    case 'run':
      return [action.kind, action.subject ?? action.what, action.host];
    case 'write':
      return [action.kind, action.path, action.mode, action.owner, action.group];
    case 'remove':
      return [action.kind, action.path, action.recursive];
    case 'upload':
      return [action.kind, action.path];
    case 'wait':
      return [action.kind, action.what, action.deadlineMs];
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
