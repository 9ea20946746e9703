import {
  Document,
  isMap,
  isScalar,
  isSeq,
  type Node,
  parse,
  parseDocument,
  Scalar,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { orElse } from '../../../core/or-else.ts';
import { isReadAsText, kubeconfigLists, kubeconfigProblem } from './kubeconfig-errors.ts';
import { asWritten, type Fields, kubeconfigDocument, wholeKubeconfig } from './whole-kubeconfig.ts';

/** One cluster in a kubeconfig; its cluster, context and user have the same name. */
export interface KubeconfigEntry {
  readonly name: string;
  readonly cluster: Readonly<Record<string, unknown>>;
  readonly user: Readonly<Record<string, unknown>>;
}

/**
 * The cluster in the kubeconfig that k3s writes (`/etc/rancher/k3s/k3s.yaml`), with a new name instead of `default` and an address
 * for the API that works from outside. `undefined` for any other text.
 */
export function entryFromK3s(text: string, name: string, server: string): KubeconfigEntry | undefined {
  const config = parsed(text);
  const cluster = onlyData(config?.clusters?.[0]?.cluster, ['certificate-authority-data']);
  const user = credentialsIn(config?.users?.[0]?.user);
  return cluster === undefined || user === undefined
    ? undefined
    : { name, cluster: { ...cluster, server }, user };
}

/** The certificate and key of a user in a server's kubeconfig. */
export function credentialsIn(user: Fields | undefined): Fields | undefined {
  return onlyData(user, ['client-certificate-data', 'client-key-data']);
}

/**
 * The named fields that hold base64; `undefined` if none does. With other fields, such as `exec`, `tokenFile` and `proxy-url`, a server
 * could make kubectl run programs and send files of the control node.
 */
function onlyData(fields: Fields | undefined, names: readonly string[]): Fields | undefined {
  const data = Object.entries(fields ?? {}).filter(
    ([name, value]) => names.includes(name) && typeof value === 'string' && /^[A-Za-z\d+/=\n]+$/.test(value),
  );
  return data.length === 0 ? undefined : Object.fromEntries(data);
}

function parsed(text: string): {
  clusters?: { name?: unknown; cluster?: Record<string, unknown> }[];
  users?: { user?: Record<string, unknown> }[];
} | null {
  return orElse(() => parse(text), null);
}

/**
 * Adds or updates one cluster in a kubeconfig. Everything else stays, also comments and order; the current context is set only if
 * there is none. Equal entries of one name, which kubectl refuses, become one.
 * @param mayBeCurrent whether the context becomes the current one if the file has none
 * @throws Error if the text is not a kubeconfig, or kubectl would refuse it also with this cluster
 */
export function mergeKubeconfig(
  existing: string | undefined,
  entry: KubeconfigEntry,
  mayBeCurrent = true,
): string {
  const document =
    existing === undefined || existing.trim() === '' ? emptyKubeconfig() : kubeconfigDocument(existing);
  for (const list of Object.keys(kubeconfigLists)) removeRepeated(document.get(list), entry.name);
  put(document, 'clusters', entry.name, entry.cluster, conflictingFields.cluster);
  put(document, 'contexts', entry.name, { cluster: entry.name, user: entry.name });
  put(document, 'users', entry.name, entry.user, conflictingFields.user);
  const current = document.get('current-context');
  if (mayBeCurrent && (typeof current !== 'string' || isYamlNull(current)))
    document.set('current-context', plainOrQuoted(entry.name));
  const problem = kubeconfigProblem(document, existing ?? '');
  if (problem !== undefined) throw new Error(problem);
  return textOf(document, existing);
}

/** Sets fields of a user, and leaves all else as it is. */
export function withUserFields(existing: string, name: string, fields: Fields): string {
  const document = kubeconfigDocument(existing);
  put(document, 'users', name, fields);
  return textOf(document, existing);
}

/** Whether a kubeconfig already has exactly this entry. */
export function describes(
  existing: string | undefined,
  entry: KubeconfigEntry,
  mayBeCurrent = true,
): boolean {
  if (existing === undefined) return false;
  if (hasEntryFast(existing, entry, mayBeCurrent)) return true;
  try {
    return mergeKubeconfig(existing, entry, mayBeCurrent) === textOf(kubeconfigDocument(existing), existing);
  } catch {
    return false;
  }
}

/** Fast path of `describes` for a valid file, which is parsed once for all clusters. */
function hasEntryFast(existing: string, entry: KubeconfigEntry, mayBeCurrent: boolean): boolean {
  const { invalidReason, current, ...lists } = wholeKubeconfig(existing);
  if (invalidReason !== undefined || (mayBeCurrent && isYamlNull(current))) return false;
  const has = (
    list: ReadonlyMap<string, Fields>,
    desired: Fields,
    unwanted: readonly string[] = [],
  ): boolean => {
    const there = list.get(entry.name);
    return (
      there !== undefined &&
      Object.entries(desired).every(
        ([field, value]) => there[field] === value && typeof value === 'string' && isReadAsText(value),
      ) &&
      !unwanted.some((field) => field in there && !(field in desired))
    );
  };
  return (
    has(lists.clusters, entry.cluster, conflictingFields.cluster) &&
    has(lists.contexts, { cluster: entry.name, user: entry.name }) &&
    has(lists.users, entry.user, conflictingFields.user)
  );
}

/** The CA of a cluster in a kubeconfig, in base64. It distinguishes clusters with the same name. */
export function authorityOf(existing: string, name: string): string | undefined {
  const authority = wholeKubeconfig(existing).clusters.get(name)?.['certificate-authority-data'];
  return typeof authority === 'string' ? authority : undefined;
}

/** Whether a kubeconfig has a cluster, context or user of this name. `false` for an invalid kubeconfig. */
export function hasEntry(existing: string, name: string): boolean {
  const { clusters, contexts, users } = wholeKubeconfig(existing);
  return [clusters, contexts, users].some((list) => list.has(name));
}

/** Removes a cluster, its context and its user; `undefined` if the file has none of them. */
export function withoutCluster(existing: string, name: string): string | undefined {
  const document = parseDocument(existing, asWritten);
  if (document.errors.length > 0 || !isMap(document.contents)) return undefined;
  let removed = false;
  for (const list of Object.keys(kubeconfigLists)) {
    const sequence = document.get(list);
    if (!isSeq(sequence)) continue;
    const kept = sequence.items.filter((item) => !(isMap(item) && item.get('name') === name));
    removed ||= kept.length < sequence.items.length;
    sequence.items = kept;
  }
  if (document.get('current-context') === name) document.set('current-context', quoted(''));
  return removed ? textOf(document, existing) : undefined;
}

function emptyKubeconfig(): Document {
  return new Document(
    { apiVersion: 'v1', kind: 'Config', clusters: [], contexts: [], users: [], 'current-context': '' },
    asWritten,
  );
}

/** Preserves the list indentation and line endings of the original. */
function textOf(document: Document, before = ''): string {
  const indentSeq = !/^(?:clusters|contexts|users):[ \t]*\r?\n(?:#.*\n)*-/m.test(before);
  const isJson = before.trimStart().startsWith('{"');
  const text = document.toString({
    lineWidth: 0,
    indentSeq,
    ...(isJson ? { defaultStringType: Scalar.QUOTE_DOUBLE } : {}),
  });
  return /\r\n/.test(before) ? text.replace(/\r?\n/g, '\r\n') : text;
}

/** Settings that kubectl refuses, or would use instead, beside the certificates and keys that k3s writes. */
const conflictingFields = {
  cluster: ['certificate-authority', 'insecure-skip-tls-verify'],
  user: [
    'client-certificate',
    'client-key',
    'token',
    'tokenFile',
    'username',
    'password',
    'exec',
    'auth-provider',
  ],
};

/** Sets only the fields of the entry, so that a namespace in the user's context stays. */
function put(
  document: Document,
  list: keyof typeof kubeconfigLists,
  name: string,
  desired: Readonly<Record<string, unknown>>,
  unwanted: readonly string[] = [],
): void {
  const sequence = listIn(document, list);
  const key = kubeconfigLists[list];
  const found = named(sequence, name)[0];
  if (found === undefined) {
    sequence.flow = false;
    sequence.add(document.createNode({ name: plainOrQuoted(name), [key]: fieldsOf(document, desired) }));
    return;
  }
  if (!isText(found.get('name', true))) found.set('name', quoted(name));
  const body = found.get(key);
  if (!isMap(body)) {
    found.set(key, fieldsOf(document, desired));
    return;
  }
  for (const field of unwanted) if (!(field in desired)) body.delete(field);
  for (const [field, value] of Object.entries(desired)) {
    if (body.get(field) !== value || !isText(body.get(field, true)))
      body.set(field, valueNode(document, value));
  }
}

/** A list of the kubeconfig; a new one if it has none. */
function listIn(document: Document, name: string): YAMLSeq {
  const there = document.get(name);
  if (isSeq(there)) return there;
  const isEmpty = isMap(there) ? there.items.length === 0 : isYamlNull(String(there ?? ''));
  if (!isEmpty) throw new Error(`${name} is not a list`);
  const added = document.createNode([]) as YAMLSeq;
  document.set(name, added);
  return added;
}

function fieldsOf(document: Document, fields: Readonly<Record<string, unknown>>): Node {
  return document.createNode(
    Object.fromEntries(Object.entries(fields).map(([field, value]) => [field, valueNode(document, value)])),
  );
}

function valueNode(document: Document, value: unknown): unknown {
  if (typeof value === 'string') return plainOrQuoted(value);
  return value !== null && typeof value === 'object' ? document.createNode(value) : new Scalar(String(value));
}

function plainOrQuoted(text: string): Scalar<string> {
  const isPlain = /^[A-Za-z](?:[\w.@:/+=-]*[\w/+=-])?$/.test(text) && isReadAsText(text);
  return isPlain ? new Scalar(text) : quoted(text);
}

function quoted(text: string): Scalar<string> {
  const scalar = new Scalar(text);
  scalar.type = Scalar.QUOTE_DOUBLE;
  return scalar;
}

function isText(node: unknown): boolean {
  return isScalar(node) && (node.type !== Scalar.PLAIN || isReadAsText(String(node.value)));
}

/** `current-context:` without a value, or with one of the values that mean none. */
export function isYamlNull(text: string): boolean {
  return ['', '~', 'null'].includes(text);
}

function named(sequence: YAMLSeq, name: string): readonly YAMLMap[] {
  return sequence.items.filter((item): item is YAMLMap => isMap(item) && item.get('name') === name);
}

/**
 * Removes duplicate entries.
 * @param own the name of the entry being rewritten, whose duplicates are removed even if they differ
 */
function removeRepeated(sequence: unknown, own: string): void {
  if (!isSeq(sequence)) return;
  const firstByName = new Map<string, string>();
  sequence.items = sequence.items.filter((item) => {
    if (!isMap(item)) return true;
    const name = String(item.get('name'));
    const content = JSON.stringify(item);
    const earlier = firstByName.get(name);
    firstByName.set(name, earlier ?? content);
    return earlier === undefined || (name !== own && earlier !== content);
  });
}
