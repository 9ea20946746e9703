import { asDict } from '../../../core/dict.ts';

/**
 * The objects that Traefik 2 serves and Traefik 3 does not.
 * Source: the page v2-to-v3-details of Traefik's migration guide. `ipWhiteList` is listed there, but still works in 3.6.
 */

export interface TraefikObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly annotations: Readonly<Record<string, unknown>>;
  readonly spec: Readonly<Record<string, unknown>>;
}

const removedGroup = 'traefik.containo.us';
export const ingressAnnotations = {
  class: 'kubernetes.io/ingress.class',
  syntax: 'traefik.ingress.kubernetes.io/router.rulesyntax',
} as const;

/** Options of the headers middleware that Traefik 3 ignores. */
const removedHeaderOptions: readonly string[] = [
  'sslRedirect',
  'sslTemporaryRedirect',
  'sslHost',
  'sslForceHost',
  'featurePolicy',
];

const renamedMatchers: ReadonlyMap<string, string> = new Map([
  ['headers', 'Header'],
  ['headersregexp', 'HeaderRegexp'],
  ['hostheader', 'Host'],
]);

/** `{name}` or `{name:pattern}`, but neither `{2,3}` nor `\p{L}` of a regular expression. */
const placeholder = /(?<!\\[pP]?)\{[A-Za-z_][\w-]*[:}]/;

/**
 * Each object that needs a change, with the reason. No values are quoted, because a rule can match a secret header.
 * @param defaultSyntax of rules that name none
 */
export function unservedObjects(
  objects: readonly TraefikObject[],
  defaultSyntax: 'v2' | 'v3',
): readonly string[] {
  const migrated = new Set(objects.filter((object) => groupOf(object) === 'traefik.io').map(titleOf));
  return objects.flatMap((object) => {
    const isLeftOver = groupOf(object) === removedGroup && migrated.has(titleOf(object));
    const reasons = isLeftOver ? [] : [...new Set(reasonsOf(object, defaultSyntax))];
    return reasons.length === 0 ? [] : [`${titleOf(object)} (${reasons.join(', ')})`];
  });
}

/** Equal for an object in a manifest and in the cluster. */
export function keyOf(object: TraefikObject): string {
  return `${groupOf(object)} ${titleOf(object)}`;
}

function groupOf({ apiVersion }: TraefikObject): string {
  return apiVersion.split('/')[0] ?? '';
}

function titleOf({ kind, namespace, name }: TraefikObject): string {
  return `${kind} ${namespace || 'default'}/${name}`;
}

function reasonsOf(object: TraefikObject, defaultSyntax: string): readonly string[] {
  const group = groupOf(object);
  if (group === 'networking.k8s.io' && object.kind === 'Ingress')
    return ingressReasons(object, defaultSyntax);
  if (group !== removedGroup && group !== 'traefik.io') return [];
  const { routes, headers } = object.spec;
  return [
    ...(group === removedGroup ? [`the API group ${removedGroup} is now traefik.io`] : []),
    ...itemsOf(routes).flatMap(({ match, syntax }) =>
      (syntax || defaultSyntax) === 'v2' ? [] : ruleReasons(String(match)),
    ),
    ...removedHeaderOptions
      .filter((option) => asDict(headers)[option])
      .map((option) => `headers.${option} is ignored`),
  ];
}

function ingressReasons({ annotations, spec }: TraefikObject, defaultSyntax: string): readonly string[] {
  const ingressClass = String(spec.ingressClassName || annotations[ingressAnnotations.class] || 'traefik');
  if (!ingressClass.includes('traefik') || (annotations[ingressAnnotations.syntax] || defaultSyntax) === 'v2')
    return [];
  const paths = itemsOf(spec.rules).flatMap(({ http }) => itemsOf(asDict(http).paths));
  return paths.some(({ path }) => placeholder.test(String(path)))
    ? ['a path takes no {name} placeholders']
    : [];
}

function ruleReasons(rule: string): readonly string[] {
  const calls = rule.matchAll(/\b(\w+)\s*\(((?:`[^`]*`|"(?:[^"\\]|\\.)*"|[\s,])*)\)/g);
  return [...calls].flatMap(
    ([, matcher = '', list = '']) =>
      matcherReason(matcher, list.match(/`[^`]*`|"(?:[^"\\]|\\.)*"/g) ?? []) ?? [],
  );
}

function matcherReason(matcher: string, values: readonly string[]): string | undefined {
  const name = matcher.toLowerCase();
  const renamed = renamedMatchers.get(name);
  if (renamed !== undefined) return `${matcher} is now ${renamed}`;
  if (name === 'query' && values[0]?.includes('='))
    return `${matcher} takes a key and a value instead of key=value`;
  if (/^(?:header|query)/.test(name)) return undefined;
  if (values.length > 1) return `${matcher} takes only one value`;
  return values.some((value) => placeholder.test(value))
    ? `${matcher} takes no {name} placeholders`
    : undefined;
}

function itemsOf(list: unknown): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(list) ? list.map(asDict) : [];
}
