import { type Document, isAlias, isMap, isNode, isScalar, isSeq, type Node, parse, Scalar } from 'yaml';

/** The lists of a kubeconfig, and the field in which each item has its settings. */
export const kubeconfigLists = { clusters: 'cluster', contexts: 'context', users: 'user' } as const;

/** Fields that must be strings. Source: `Cluster`, `Context` and `AuthInfo` in tools/clientcmd/api/v1 of client-go. */
const stringFields: Readonly<Record<string, readonly string[]>> = {
  clusters: ['server', 'tls-server-name', 'certificate-authority', 'proxy-url'],
  contexts: ['cluster', 'user', 'namespace'],
  users: ['client-certificate', 'client-key', 'token', 'tokenFile', 'username', 'password', 'as', 'as-uid'],
};
const encoded: readonly string[] = [
  'certificate-authority-data',
  'client-certificate-data',
  'client-key-data',
];

/**
 * Why kubectl rejects a kubeconfig, with line numbers; `undefined` if it is valid. Names entries and fields, never values.
 * @param document parsed from `text`; nodes added since then are assumed valid
 */
export function kubeconfigProblem(document: Document, text: string): string | undefined {
  const line = (node: unknown): string =>
    isNode(node) && node.range ? `line ${text.slice(0, node.range[0]).split('\n').length}` : 'a new line';
  for (const [field, only] of [
    ['apiVersion', 'v1'],
    ['kind', 'Config'],
  ] as const) {
    const value = document.get(field);
    if (typeof value === 'string' && !['', only].includes(value))
      return `its ${field} is ${JSON.stringify(value)}, not ${only}`;
  }
  for (const [list, field] of Object.entries(kubeconfigLists)) {
    const items = document.get(list);
    if (!isSeq(items)) {
      if (isNode(items)) return `${list} is not a list (${line(items)})`;
      continue;
    }
    const before = new Map<string, Node>();
    for (const item of items.items) {
      if (!isMap(item)) return `${list} has an item that is not a mapping (${line(item)})`;
      const name = String(item.get('name') ?? '');
      const isWrong = (node: unknown): boolean => isScalar(node) && !isText(node);
      if (isWrong(item.get('name', true)))
        return `the name ${name} in ${list} is read as a number, a date, true or false: put it in quotes (${line(item.get('name', true))})`;
      const earlier = before.get(name);
      if (earlier !== undefined)
        return `${list} has the name ${JSON.stringify(name)} twice, with different settings (${line(earlier)} and ${line(item)}): remove or rename one of them`;
      before.set(name, item);
      const body = item.get(field);
      if (!isMap(body)) {
        if (isNode(body) && !isAlias(body)) return `${field} of ${name} is not a mapping (${line(body)})`;
        continue;
      }
      const wrong = stringFields[list]?.find((one) => isWrong(body.get(one, true)));
      if (wrong !== undefined)
        return `${wrong} of ${name} in ${list} is read as a number, a date, true or false: put it in quotes (${line(body.get(wrong, true))})`;
      const broken = encoded.find((one) => !isBase64(body.get(one)));
      if (broken !== undefined)
        return `${broken} of ${name} in ${list} is not base64 (${line(body.get(broken, true))})`;
    }
  }
  return undefined;
}

function isText(scalar: Scalar): boolean {
  const plain = String(scalar.value);
  return scalar.type !== Scalar.PLAIN || ['', '~', 'null'].includes(plain) || isReadAsText(plain);
}

function isBase64(value: unknown): boolean {
  if (typeof value !== 'string') return true;
  const digits = value.replace(/[\r\n]/g, '');
  return digits.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(digits);
}

/**
 * Whether kubectl parses an unquoted value as a string. It uses YAML 1.1, where `no` is false and `1_000` is a number, but dates and
 * times stay strings.
 */
export function isReadAsText(plain: string): boolean {
  // Fast path for most names and addresses: parsing each one is slow with hundreds of clusters.
  if (/^[A-Za-z](?:[\w.:/@-]*[\w/])?$/.test(plain) && !/^(?:y|n|yes|no|on|off|true|false|null)$/i.test(plain))
    return true;
  const value: unknown = parse(plain, { version: '1.1' });
  return typeof value === 'string'
    ? !/^[-+]?0o[0-7]+$/.test(plain)
    : value instanceof Date || /\d:\d/.test(plain);
}
