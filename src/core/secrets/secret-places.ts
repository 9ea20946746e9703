import { isAlias, isMap, isNode, isPair, isScalar, isSeq, type Node, parseAllDocuments, visit } from 'yaml';
import { cacheByString } from '../once-per.ts';

/** The text that replaces a secret. */
export const MASK = '[secret]';

/** The last words of names whose values are secret: of variables, keys, flags, headers and environment variables. */
const secretEnd =
  /(?:^|_)(?:[a-z\d]*(?:token|passwd|password|passphrase|passcode|pwd|secret|credential|apikey|authkey)|pass|psk|pw|(?:access|account|api|auth|encryption|master|secret|shared)_key|access_key_id|key_data|authorization|cookie|datastore_endpoint|vpn_auth)s?(?:_hash)?(?:_?\d+)?$/;
/** Keys such as `existingSecret` hold the name of a Kubernetes object, not a secret. */
const namesObject = /(?:^|_)\w*(?:config|existing|pull)_?secrets?$/;
/** The entries of /etc/passwd, from the step `getent`. */
const ACCOUNTS_FACT = 'getent_passwd';

/** Whether the name of a variable, key, flag or header marks its value as secret: `db_password`, `--agent-token`, `apiKey`. */
export const isSecretName = cacheByString(hasSecretEnd);

function hasSecretEnd(name: string): boolean {
  const words = name
    .replace(/([a-z\d])([A-Z])/g, '$1_$2')
    .replace(/[^A-Za-z\d]+/g, '_')
    .replace(/_$/, '')
    .toLowerCase();
  return secretEnd.test(words) && !namesObject.test(words) && words !== ACCOUNTS_FACT;
}

/** Whether the value of a key is secret. `auth` in registries.yaml is a mapping, or user and password as base64. */
export function isSecretKey(key: string, value: unknown): boolean {
  if (isSecretName(key)) return true;
  return typeof value === 'string' && (key === 'auth' || (/_auth$/i.test(key) && isLogin(value)));
}

/** `user:password`, also as base64; not `basic` or a URL. */
function isLogin(text: string): boolean {
  const login = /^[\x21-\x2e\x30-\x39\x3b-\x7e]+:(?!\/\/)[\x21-\x7e]+$/;
  if (login.test(text)) return true;
  return /^[A-Za-z\d+/]{6,}={0,2}$/.test(text) && login.test(Buffer.from(text, 'base64').toString('latin1'));
}

/** A range of offsets in a string; `to` is exclusive. */
export type Span = readonly [from: number, to: number];

/** Fast path: skip strings without these markers. */
const markers =
  /token|pass|pwd|secret|credential|key|auth|cookie|endpoint|bearer|basic|curl|mysql|_proxy|:\/\/[^\s/]*@|::/i;

/** Secrets that are recognizable by their format: private keys, k3s tokens, credentials in a URL, in a header or for sshpass. */
const secretPatterns: readonly RegExp[] = [
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/dg,
  /\bK10[0-9a-f]{64}::[^\s"']+/dg,
  // A password may contain an unescaped "@" or "/", so it ends at the last "@".
  /:\/\/[^\s:@/]{0,200}:([^\s"']{1,1000}|\S{1,1000})@/dg,
  /:\/\/([^\s:@/]{20,})@/dg,
  // Go accepts a proxy without a scheme.
  /_proxy=["']?[^\s:@/]{1,200}:(?!\/\/)([^\s"']{1,1000})@/dgi,
  /\b(?:Basic|Bearer)\s+((?=\S*[\d=])[\w+/=.~-]{8,})/dgi,
  /\bcurl\s(?:[^\n|;&]{0,300}\s)?(?:-u\s*|--user[\s=]+)["']?[^\s:"']+:([^\s"']+)/dg,
  /\bmysql\w*\s(?:[^\n|;&]{0,300}\s)?-p([^\s"']+)/dg,
  /\bsshpass\s+-p\s*("[^"]*"?|'[^']*'?|\S+)/dg,
];

/** Finds the secrets in a text: a config file, arguments, environment variables or a URL. Sorted, without overlaps. */
export function secretSpans(text: string): readonly Span[] {
  return markers.test(text) ? spansOf(text) : [];
}

const spansOf = cacheByString((text): readonly Span[] =>
  mergeSpans(text, [
    ...secretPatterns.flatMap((pattern) =>
      Array.from(text.matchAll(pattern), ({ indices }): Span => indices?.[1] ?? indices?.[0] ?? [0, 0]),
    ),
    ...inArguments(text),
    ...inAssignments(text),
    ...inPairs(text),
  ]),
);

function mergeSpans(text: string, spans: Span[]): readonly Span[] {
  const kept: [number, number][] = [];
  for (const [from, to] of spans.sort(([a], [b]) => a - b)) {
    const last = kept.at(-1);
    const isDone = from >= to || text.slice(from - 1, to + 1) === MASK || text.slice(from, to) === MASK;
    if (isDone || isReference(text.slice(from, to))) continue;
    if (last !== undefined && from <= last[1]) last[1] = Math.max(last[1], to);
    else kept.push([from, to]);
  }
  return kept;
}

/** The secret values after the names that a pattern matches. A value is not searched for further names. */
function valuesAfterNames(
  text: string,
  pattern: RegExp,
  secretOf: (found: RegExpExecArray) => Span | undefined,
): Span[] {
  const names = new RegExp(pattern, 'g');
  const spans: Span[] = [];
  for (let found = names.exec(text); found !== null; found = names.exec(text)) {
    const span = secretOf(found);
    if (span === undefined) continue;
    if (!text.startsWith(MASK, span[0])) spans.push(span);
    names.lastIndex = Math.max(names.lastIndex, span[1]);
  }
  return spans;
}

/** A flag that is the subject of a sentence, or its last word: `--token is required`. */
const sentenceAfterFlag = /^(?:is|was|must|cannot|requires|and|or|\(?likely:) \S/;

/** `--token VALUE`, `--token=VALUE`, and `"--token", "VALUE"` in a list. */
function inArguments(text: string): Span[] {
  const flag = /(?<![\w-])--?([A-Za-z][\w-]*)(?:=|["']?(,?)\s+)/;
  return valuesAfterNames(text, flag, ({ 0: { length }, 1: name = '', 2: comma = '', index }) => {
    if (!isSecretName(name)) return undefined;
    const start = index + length;
    if (/\s/.test(text.charAt(start - 1)) && sentenceAfterFlag.test(text.slice(start, start + 20)))
      return undefined;
    const quote = text.charAt(start);
    const isItem = comma !== '' && /["']/.test(quote);
    return [
      start,
      isItem ? Math.min(quoteEnd(text, start + 1, quote) + 1, text.length) : wordEnd(text, start),
    ];
  });
}

/** `NAME=VALUE`. At the beginning of a line, as in environment files, the value is the rest of the line. */
function inAssignments(text: string): Span[] {
  const assignment = /(?<![\w.-])([A-Za-z_][\w.-]*)[ \t]*=(?!=)[ \t]*/;
  return valuesAfterNames(text, assignment, ({ 0: { length }, 1: name = '', index }) => {
    if (!isSecretName(name)) return undefined;
    const start = index + length;
    const before = text.charAt(index - 1);
    if (before === '"' || before === "'") return [start, quoteEnd(text, start, before)];
    const isLine = /(?:^|\n)[ \t]*(?:-[ \t]+|export[ \t]+)?$/.test(
      text.slice(Math.max(0, index - 200), index),
    );
    const isQuoted = /["']/.test(text.charAt(start));
    return [start, isLine && !isQuoted ? lineEnd(text, start) : wordEnd(text, start)];
  });
}

const secretPair = /(?<![\w.-])(["']?)([A-Za-z_][\w.-]*)\+?\1[ \t]*:(?=\s|["'[{]|$)/g;

/** `name: VALUE` in YAML and JSON. */
function inPairs(text: string): Span[] {
  const isPossible = Array.from(text.matchAll(secretPair)).some(
    ([, , name = '']) => isSecretKey(name, '') || name === 'name' || name === 'kind',
  );
  if (!isPossible) return [];
  const inComments = Array.from(text.matchAll(/(?<=^|\s)#.*/g)).flatMap(({ 0: comment, index }) =>
    inLines(comment).map(([from, to]): Span => [from + index, to + index]),
  );
  return [...withoutErrorMessages(text, inDocuments(text) ?? inLines(text)), ...inComments];
}

/** The line up to the colon, if it reports a failure and is not a key: `Failed to migrate node-password secrets: `. */
const failureBeforeColon =
  /\b(?:fail(?:ed|ure|s)?|unable|cannot|could not|error|invalid|missing|wrong|waiting)\b[^\n]*? [\w.-]+:[ \t]+$/i;
/** The first words of the errors that Go programs, Kubernetes and libc put after a colon. */
const errorMessageStart =
  /^(?:(?:failed|unable|cannot|could|error|invalid|unexpected|timed|no|not|the|is|must|permission|access|connection|context|dial|open|read|rpc|too|secrets?|nodes?|namespaces?|resource|operation|internal|get|put|post|patch|delete) ["\w/]|(?:etcdserver|x509|tls|unauthorized|forbidden|timeout|eof)(?::|$))/i;

/**
 * Programs chain errors with colons, so a message can look like a pair with a secret key. The value stays readable if both sides of
 * the colon read like an error; it is then searched for further pairs.
 */
function withoutErrorMessages(text: string, spans: readonly Span[]): Span[] {
  return spans.flatMap(([from, to]): Span[] => {
    const before = text.slice(Math.max(text.lastIndexOf('\n', from - 1) + 1, from - 300), from);
    const value = text.slice(from, to);
    const firstLine = value.slice(0, lineEnd(value, 0));
    // Kubernetes Secrets, in the plural, are objects and no value.
    const isMessage =
      errorMessageStart.test(firstLine) || (/ secrets:\s+$/i.test(before) && /^\S+ \S+ \S/.test(firstLine));
    if (!isMessage || !failureBeforeColon.test(before)) return [[from, to]];
    return withoutErrorMessages(
      text,
      inLines(value).map(([start, end]): Span => [from + start, from + end]),
    );
  });
}

/** Fallback for invalid YAML: after each secret key, the rest of the line and the more indented lines below it. */
function inLines(text: string): Span[] {
  return valuesAfterNames(text, secretPair, ({ 0: { length }, 2: name = '', index }) => {
    const start = index + length;
    const rest = text.slice(start, lineEnd(text, start));
    if (!isSecretKey(name, /^\s*(?:\{.*)?$/.test(rest) ? undefined : rest)) return undefined;
    const indent = indentOf(text.slice(text.lastIndexOf('\n', index) + 1));
    let to = lineEnd(text, index);
    while (to < text.length) {
      const next = text.slice(to + 1, lineEnd(text, to + 1));
      if (next.trim() !== '' && indentOf(next) <= indent) break;
      to = to + 1 + next.length;
    }
    const value = text.slice(start, to);
    const from = start + value.length - value.trimStart().length;
    return [from, from + value.trim().length];
  });
}

function indentOf(line: string): number {
  return /^[ \t]*/.exec(line)?.[0].length ?? 0;
}

/** `undefined` if the text is not YAML. */
function inDocuments(text: string): Span[] | undefined {
  const spans: Span[] = [];
  const hide = (node: unknown, anchors: ReadonlyMap<string, Node>, key?: Node): void => {
    const anchored = isAlias(node) ? anchors.get(node.source) : undefined;
    if (anchored !== undefined) hide(anchored, new Map());
    else if (isMap(node)) for (const { value } of node.items) hide(value, anchors);
    else if (isSeq(node)) for (const item of node.items) hide(item, anchors);
    else {
      // Text that parses as a tag or a comment may be the beginning of an unquoted password.
      const start = key?.range
        ? key.range[1] + (/^["']?\s*:[ \t]*/.exec(text.slice(key.range[1]))?.[0].length ?? 0)
        : 0;
      const [from, end] = isNode(node) && node.range ? node.range : [start, start];
      const to = end > from ? end : lineEnd(text, from);
      spans.push([key === undefined ? from : start, from + text.slice(from, to).trimEnd().length]);
    }
  };
  try {
    const documents = parseAllDocuments(text, {
      schema: 'failsafe',
      uniqueKeys: false,
      logLevel: 'silent',
      prettyErrors: false,
    });
    if (!Array.isArray(documents) || documents.some(({ errors }) => errors.length > 0)) return undefined;
    for (const document of documents) {
      const anchors = new Map<string, Node>();
      visit(document, {
        Node: (_key, node) => {
          if (isNode(node) && !isAlias(node) && node.anchor !== undefined) anchors.set(node.anchor, node);
        },
      });
      visit(document, {
        Pair: (_key, { key, value }) => {
          const name = isScalar(key) ? String(key.value) : '';
          if (isSecretKey(name, isScalar(value) ? '' : undefined))
            hide(value, anchors, isNode(key) ? key : undefined);
        },
        Map: (_key, { items }) => {
          const textOf = (keyName: string): string => {
            const found = items.find(
              (pair) => isPair(pair) && isScalar(pair.key) && pair.key.value === keyName,
            );
            return isScalar(found?.value) ? String(found.value.value) : '';
          };
          const hidden = secretKeysOf({ kind: textOf('kind'), name: textOf('name') });
          for (const { key, value } of items)
            if (isScalar(key) && hidden.includes(String(key.value))) hide(value, anchors, key);
        },
        Scalar: (key, { range }) => {
          // An embedded file, such as the data of a ConfigMap.
          if (!range || key === 'key') return;
          const inner = text.slice(range[0], range[1]);
          spans.push(...inLines(inner).map(([from, to]): Span => [from + range[0], to + range[0]]));
        },
      });
    }
  } catch {
    // The parser recurses, so very deep nesting exhausts the stack.
    return undefined;
  }
  return spans;
}

/** The keys that are secret because of their sibling keys: the data of a Secret, and the value beside `name: DB_PASSWORD`. */
export function secretKeysOf({
  kind,
  name,
}: {
  readonly kind?: unknown;
  readonly name?: unknown;
}): readonly string[] {
  if (kind === 'Secret') return ['data', 'stringData'];
  return typeof name === 'string' && isSecretName(name) ? ['value'] : [];
}

/** Cuts an excerpt of unparsable text at the first secret, because the end of the secret is unknown. */
export function beforeSecret(text: string, part = text): string {
  const start = secretSpans(text)[0]?.[0] ?? text.length;
  const at = text.lastIndexOf(part);
  return at + part.length <= start ? part : `${part.slice(0, Math.max(0, start - at))}[secret]`;
}

function lineEnd(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end < 0 ? text.length : end;
}

function quoteEnd(text: string, from: number, quote: string): number {
  for (let at = from; at < text.length; at += 1) {
    if (text[at] === '\\') at += 1;
    else if (text[at] === quote) return at;
  }
  return text.length;
}

/** The end of a shell word. A quote that is never closed reaches to the end of the text, and a template is one word. */
function wordEnd(text: string, from: number): number {
  let quote = '';
  let at = from;
  for (; at < text.length; at += 1) {
    const character = text.charAt(at);
    const closes = text.startsWith('{{', at) ? text.indexOf('}}', at) : -1;
    if (closes > 0) at = closes + 1;
    else if (character === '\\' && quote !== "'") at += 1;
    else if (character === quote) quote = '';
    else if (quote !== '') continue;
    else if (character === '"' || character === "'") quote = character;
    else if (/\s/.test(character)) break;
  }
  return Math.min(at, text.length);
}

/**
 * Whether a value is only a reference to a secret: `{{ vault_token }}`, `{{ lookup('env', 'K3S_TOKEN') }}`. A
 * name must contain an underscore or look like a secret's name, because `{{hunter2}}` may be a password.
 */
export function isReference(text: string): boolean {
  const [, inner = ''] = /^["']?\s*\{\{-?([^{}]*)-?\}\}\s*["']?$/.exec(text) ?? [];
  const [, name, isLookup] =
    /^\s*(?:([A-Za-z_]\w*)(?:\.[A-Za-z_]\w*|\[["']?[\w.-]+["']?\])*|(lookup)\(\s*["'][\w.]*(?:env|file|unvault|vars)["']\s*,\s*["'][\w./~-]+["']\s*\))(?:\s*\|\s*[a-z_\d]+)*\s*$/.exec(
      inner,
    ) ?? [];
  return isLookup !== undefined || (name !== undefined && (/[a-z]_[a-z]/i.test(name) || isSecretName(name)));
}
