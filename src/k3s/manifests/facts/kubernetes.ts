import { sha256Of } from '../../../ansible/facts/file.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { lastError } from '../../facts/last-error.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';
import { kubectl } from '../../rules/paths.ts';

/** Inline YAML, or a file on the server. */
type DesiredObjects = { readonly text: string } | { readonly path: string };

/** Objects for `kubectl`, and the namespace for those without one. */
export interface ObjectsQuery {
  readonly objects: DesiredObjects;
  readonly namespace?: string | undefined;
}

/** Passes the text by a pipe, never as an argument, because it can contain secrets. */
export function kubectlOnObjects(words: readonly string[], query: ObjectsQuery): ShellScript {
  const namespace = query.namespace === undefined ? [] : ['-n', query.namespace];
  const { objects } = query;
  if ('path' in objects) return sh`${kubectl} ${words} ${namespace} -f ${objects.path}`;
  return sh`printf %s ${objects.text} | ${kubectl} ${words} ${namespace} -f -`;
}

function keyOf(query: ObjectsQuery): string {
  const { objects } = query;
  const subject = 'path' in objects ? `path ${objects.path}` : sha256Of(objects.text);
  return `${query.namespace ?? ''} ${subject}`;
}

/** The diff between desired and live objects, computed by the API server with its defaults applied. */
export type ObjectsDiff =
  | { readonly kind: 'same' }
  | { readonly kind: 'different'; readonly diff: string }
  | { readonly kind: 'error'; readonly message: string };

/** Source: `kubectl diff`, a dry run on the server, which hides the data of Secrets. */
export function objectsDiff(query: ObjectsQuery): Fact<ObjectsDiff> {
  return {
    key: `kubernetes:diff ${keyOf(query)}`,
    sh: kubectlOnObjects(['diff'], query),
    parse: parseObjectsDiff,
    volatile: true,
  };
}

/** Exit code 1 means "different", and in some kubectl versions also "no such namespace". */
export function parseObjectsDiff(answer: Answer): ObjectsDiff {
  const { code, stdout, stderr } = answer;
  if (code === 0) return { kind: 'same' };
  const stderrText = stderr.trim();
  // The manifest itself creates the namespace, so its objects do not exist yet.
  if (/namespaces "[^"]*" not found/.test(stderrText)) return { kind: 'different', diff: stdout };
  if (code === 1 && (stdout.trim() !== '' || stderrText === '')) return { kind: 'different', diff: stdout };
  return { kind: 'error', message: lastError(answer) };
}

export interface KubernetesObject extends ObjectWithStatus {
  readonly apiVersion?: string;
}

export type FoundObjects =
  | { readonly objects: readonly KubernetesObject[] }
  | { readonly unavailable: string };

/** The live state of the desired objects; missing objects are omitted. Source: `kubectl get -o json`. */
export function objectsNow(query: ObjectsQuery): Fact<FoundObjects> {
  return {
    key: `kubernetes:now ${keyOf(query)}`,
    sh: kubectlOnObjects(['get', '--ignore-not-found', '-o', 'json'], query),
    parse: parseObjects,
    volatile: true,
  };
}

/** Objects by kind, name and labels. Source: `kubectl get -o json`. */
export function objectsFound(words: readonly string[]): Fact<FoundObjects> {
  return {
    key: `kubernetes:get ${words.join(' ')}`,
    sh: sh`${kubectl} get --ignore-not-found -o json ${words}`,
    parse: parseObjects,
    volatile: true,
  };
}

/** The parser of `kubectl get -o json`, which prints nothing, one object or a List. */
export function parseObjects(answer: Answer): FoundObjects {
  const { code, stdout } = answer;
  if (code !== 0) {
    const stderrText = lastError(answer);
    return /namespaces "[^"]*" not found|NotFound/.test(stderrText)
      ? { objects: [] }
      : { unavailable: stderrText };
  }
  if (stdout.trim() === '') return { objects: [] };
  const parsed = JSON.parse(stdout) as KubernetesObject & { readonly items?: readonly KubernetesObject[] };
  return { objects: parsed.items ?? [parsed] };
}
