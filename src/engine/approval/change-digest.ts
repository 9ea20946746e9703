import { createHash } from 'node:crypto';
import type { KeyedDigests } from '../../core/keyed-digest.ts';
import { reveal, Secret } from '../../core/secret.ts';
import type { Action } from '../action.ts';
import { describeAction } from '../actions/action-text.ts';
import type { AnyChange } from '../step.ts';
import type { NamedTask } from '../tasks/prepare.ts';

/**
 * A digest of a change's effect on its host, secrets included: two plans with equal digests make the same changes. Reasons, scripts and
 * paths of the control node do not count, because they can vary without affecting the host.
 * @returns `undefined` for a change that only writes files of the control node
 */
export function changeDigest(
  digests: KeyedDigests,
  { task, secrets = [] }: NamedTask,
  { actions, diff = [], replaces }: AnyChange,
): string | undefined {
  const onHost = actions.filter((action) =>
    action.kind === 'wait'
      ? action.isPreparation !== true
      : action.kind !== 'save' && action.kind !== 'collect',
  );
  if (onHost.length === 0) return undefined;
  const contents = onHost.flatMap((action) => (action.kind === 'write' ? [action.content] : []));
  const text = JSON.stringify([
    onHost.map(identityOf),
    diff.map(({ subject, before, after }) => [subject, before ?? null, after ?? null]),
    replaces ?? null,
    secrets.map(reveal),
  ]);
  const isHidden = task.noLog || task.diff === false;
  const hidden = isHidden ? [text] : [...secrets, ...contents].flatMap(partsOf);
  return digests.of(text, hidden);
}

function partsOf(value: unknown): readonly string[] {
  return value instanceof Secret ? value.parts : [];
}

function identityOf(action: Action): unknown {
  if (action.kind === 'write') return [describeAction(action), contentOf(action.content)];
  if (action.kind !== 'upload') return describeAction(action);
  const { source } = action;
  return [describeAction(action), source.from === 'file' ? source.sha256 : source.url];
}

function contentOf(content: Extract<Action, { kind: 'write' }>['content']): string {
  if (content instanceof Uint8Array) return createHash('sha256').update(content).digest('hex');
  return typeof content === 'object' && 'fact' in content ? content.fact.key : reveal(content);
}
