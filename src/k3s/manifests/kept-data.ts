import type { OwnedObject, RemovedAddons } from './facts/removed-addons.ts';

/** An object that is not deleted, because a user's data would go with it. */
export interface KeptObject {
  readonly object: OwnedObject;
  /** What it holds: `has content of others (Secret db)`. */
  readonly because: string;
}

/** Objects whose deletion can delete data of others. */
export const dataKinds = [
  'persistentvolumeclaims',
  'persistentvolumes',
  'namespaces',
  'customresourcedefinitions',
];

/** Made by Kubernetes itself in every namespace or for every Service. */
const madeByKubernetes = new Set(['ConfigMap/kube-root-ca.crt', 'ServiceAccount/default']);
const kindsMadeByKubernetes = new Set(['Endpoints', 'EndpointSlice', 'Event', 'Lease']);

/**
 * The objects whose deletion would delete data: volumes and their claims, what owns claims (a StatefulSet or database that deletes them
 * with itself, a Helm release that has installed them), namespaces with other content, and definitions with objects of others.
 * @param objects those that would be deleted
 */
export function keptOf(
  objects: readonly OwnedObject[],
  { claims, contents, instances }: Pick<RemovedAddons, 'claims' | 'contents' | 'instances'>,
): readonly KeptObject[] {
  const kept = new Map<string, KeptObject>();
  const keep = (object: OwnedObject, because: string): void => {
    kept.set(object.uid, { object, because });
  };
  for (const object of objects) {
    if (object.kind === 'PersistentVolumeClaim' || object.kind === 'PersistentVolume') {
      keep(object, 'holds data');
      continue;
    }
    const its = claims.filter(
      ({ owners, release }) =>
        owners.includes(object.uid) || (object.kind === 'HelmChart' && release === object.name),
    );
    if (its.length > 0) keep(object, `its volume would be deleted too (${shown(its)})`);
  }
  const goes = new Set(objects.map(({ uid }) => uid));
  const stays = (object: OwnedObject): boolean => !goes.has(object.uid) || kept.has(object.uid);
  for (const object of objects.filter(({ kind }) => kind === 'CustomResourceDefinition')) {
    const others = (instances.get(object.name) ?? []).filter(stays);
    if (others.length > 0) keep(object, `defines other custom resources (${shown(others)})`);
  }
  for (const object of objects.filter(({ kind }) => kind === 'Namespace')) {
    const others = (contents.get(object.name) ?? []).filter(
      (one) =>
        stays(one) &&
        // What belongs to another object goes or stays with it.
        (one.owners.length === 0 || one.kind === 'PersistentVolumeClaim') &&
        !kindsMadeByKubernetes.has(one.kind) &&
        !madeByKubernetes.has(`${one.kind}/${one.name}`),
    );
    if (others.length > 0) keep(object, `has other content (${shown(others)})`);
  }
  return [...kept.values()];
}

/** `ConfigMap shop/settings`, at most three. */
export function shown(objects: readonly OwnedObject[]): string {
  const names = objects.map(
    ({ kind, namespace, name }) => `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`,
  );
  return `${names.slice(0, 3).join(', ')}${names.length > 3 ? ` and ${names.length - 3} more` : ''}`;
}
