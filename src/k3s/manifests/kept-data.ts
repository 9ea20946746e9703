import { type DangerSubject, dangerSubject } from '../../engine/danger.ts';
import type { OwnedObject, RemovedAddons } from './facts/removed-addons.ts';

/** An object that is not deleted, because a user's data would go with it. */
export interface KeptObject {
  readonly object: OwnedObject;
  /** For example `has other content (Secret db)`. */
  readonly because: string;
}

/** Kinds whose deletion can delete data that is not in the manifest. */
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
 * The objects whose deletion would delete data: volumes and claims, owners of claims (a StatefulSet, a database or a Helm release),
 * namespaces with other content, and CRDs with other custom resources.
 * @param objects the candidates for deletion
 */
export function objectsWithData(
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
    if (its.length > 0) keep(object, `its volume would be deleted too (${objectNames(its)})`);
  }
  const goes = new Set(objects.map(({ uid }) => uid));
  const stays = (object: OwnedObject): boolean => !goes.has(object.uid) || kept.has(object.uid);
  for (const object of objects.filter(({ kind }) => kind === 'CustomResourceDefinition')) {
    const others = (instances.get(object.name) ?? []).filter(stays);
    if (others.length > 0) keep(object, `defines other custom resources (${objectNames(others)})`);
  }
  for (const object of objects.filter(({ kind }) => kind === 'Namespace')) {
    const others = (contents.get(object.name) ?? []).filter(
      (one) =>
        stays(one) &&
        // An owned object is kept or deleted with its owner.
        (one.owners.length === 0 || one.kind === 'PersistentVolumeClaim') &&
        !kindsMadeByKubernetes.has(one.kind) &&
        !madeByKubernetes.has(`${one.kind}/${one.name}`),
    );
    if (others.length > 0) keep(object, `has other content (${objectNames(others)})`);
  }
  return [...kept.values()];
}

export type NamedObject = Pick<OwnedObject, 'kind' | 'namespace' | 'name'>;

/** `ConfigMap shop/settings`, at most three. */
export function objectNames(objects: readonly NamedObject[]): string {
  const names = objects.map(
    ({ kind, namespace, name }) => `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`,
  );
  return `${names.slice(0, 3).join(', ')}${names.length > 3 ? ` and ${names.length - 3} more` : ''}`;
}

/** Unlike `objectNames`, it has all objects, and does not depend on their order. */
export function objectsSubject(type: string, objects: readonly NamedObject[]): DangerSubject {
  return dangerSubject(
    type,
    ...objects.map(({ kind, namespace, name }) => `${kind}/${namespace}/${name}`).sort(),
  );
}
