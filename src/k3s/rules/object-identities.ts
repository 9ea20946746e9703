import { parseAllDocuments } from 'yaml';

/** The objects in a manifest, including those in Lists. Invalid YAML is skipped, since k3s reports it. */
export function objectsIn(manifest: string): readonly {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}[] {
  const found = parseAllDocuments(manifest, { logLevel: 'silent' });
  return [found].flat().flatMap((document) => {
    const value: unknown = document.errors.length === 0 ? document.toJS() : undefined;
    return itemsOf(value).map(({ apiVersion, kind, metadata }) => ({
      apiVersion: String(apiVersion),
      kind: String(kind),
      namespace: String((metadata as { namespace?: unknown } | undefined)?.namespace ?? ''),
      name: String((metadata as { name?: unknown } | undefined)?.name ?? ''),
    }));
  });
}

function itemsOf(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  if (value === null || typeof value !== 'object') return [];
  const object = value as Readonly<Record<string, unknown>>;
  return object.kind === 'List' && Array.isArray(object.items) ? object.items.flatMap(itemsOf) : [object];
}
