import { parseAllDocuments } from 'yaml';
import type { Diff } from '../../engine/step.ts';
import type { KubernetesObject, ObjectsDiff, ObjectsQuery } from './facts/kubernetes.ts';
import type { KnownObjects } from './objects-wait.ts';

/** The unified diff of kubectl without its command line. kubectl hides the data of Secrets. */
export function diffOf(text: string): { readonly diff?: readonly [Diff] } {
  const rows = text.split('\n').filter((row) => !/^(?:diff |---|\+\+\+|@@)/.test(row));
  const side = (skip: string): string =>
    rows.flatMap((row) => (row.startsWith(skip) || row === '' ? [] : [row.slice(1)])).join('\n');
  if (text.trim() === '') return {};
  return { diff: [{ subject: 'objects', before: `${side('+')}\n`, after: `${side('-')}\n` }] };
}

/** Fallback for an API without dry run: checks that the live objects contain all desired fields. */
export function compareLocally(diff: ObjectsDiff, now: KnownObjects, { objects }: ObjectsQuery): ObjectsDiff {
  if (diff.kind !== 'error' || !/support dry-run/.test(diff.message) || !('text' in objects)) return diff;
  const desired = parseAllDocuments(objects.text).map((document) =>
    withData(document.toJS() as KubernetesObject),
  );
  const isThere = (one: KubernetesObject): boolean =>
    now.objects.some(
      (found) => found.kind === one.kind && found.metadata?.name === one.metadata?.name && holds(found, one),
    );
  return desired.every(isThere) ? { kind: 'same' } : { kind: 'different', diff: '' };
}

/** Converts `stringData` to base64 `data`, as the API stores a Secret. */
function withData(object: KubernetesObject): KubernetesObject {
  const { stringData, ...rest } = object as KubernetesObject & {
    readonly stringData?: Readonly<Record<string, unknown>>;
    readonly data?: object;
  };
  if (stringData === undefined) return object;
  const data = Object.entries(stringData).map(([key, text]) => [
    key,
    Buffer.from(String(text)).toString('base64'),
  ]);
  return { ...rest, data: { ...rest.data, ...Object.fromEntries(data) } } as KubernetesObject;
}

/** Whether a value contains all keys and items of another one. */
function holds(there: unknown, desired: unknown): boolean {
  if (Array.isArray(desired))
    return (
      Array.isArray(there) &&
      there.length === desired.length &&
      desired.every((item, index) => holds(there[index], item))
    );
  if (desired === null || typeof desired !== 'object') return there === desired;
  if (there === null || typeof there !== 'object') return false;
  return Object.entries(desired).every(([key, item]) => holds((there as Record<string, unknown>)[key], item));
}
