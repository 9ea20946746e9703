import type { Member } from '../../src/clusters/member.ts';

/** Clusters by name, with their labels. */
export function membersWith(labels: Readonly<Record<string, Readonly<Record<string, string>>>>): Member[] {
  return Object.entries(labels).map(([name, own]) => ({
    name,
    labels: own,
    inventory: `clusters/${name}.yml`,
    otherNames: [`context-${name}`, 'server'],
    where: { file: `clusters/${name}.yml` },
    inputs: `inputs of ${name}`,
    errors: [],
  }));
}

/** `shop-1` to `shop-N`. */
export function shops(amount: number): Member[] {
  return membersWith(Object.fromEntries(Array.from({ length: amount }, (_, at) => [`shop-${at + 1}`, {}])));
}
