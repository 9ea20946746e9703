/** Data that is deleted with a chart. `volumes`: its release declares some, but has no claim in the cluster. `object`: another object that has data or deletes some, with its kind. */
export type Holding =
  | { readonly kind: 'claim' | 'object'; readonly name: string; readonly size?: string }
  | { readonly kind: 'volumes' | 'crds'; readonly name?: undefined };

export function holdingsText(holdings: readonly Holding[]): string {
  return holdings.map(holdingText).join(', ');
}

function holdingText({ kind, name }: Holding): string {
  if (kind === 'claim') return `PersistentVolumeClaim ${name}`;
  if (kind === 'object') return name;
  return kind === 'crds' ? 'definitions of custom resources' : 'volumes';
}
