import { type DangerSubject, dangerSubject } from '../../engine/danger.ts';
import type { DataReason } from '../facts/deletion-evidence.ts';
import type { ContainedObject, OwnedObject, RemovedAddons } from './facts/removed-addons.ts';

/** An object that is not deleted, because a user's data would go with it. */
export interface KeptObject {
  readonly object: OwnedObject;
  /** For example `has other content (Secret db)`. */
  readonly because: string;
}

const reasonTexts: Readonly<Record<Exclude<DataReason, '' | 'definition'>, (dataObject: string) => string>> =
  {
    volume: () => 'holds data',
    retention: () => 'would delete its claims (whenDeleted: Delete)',
    controller: () => 'has a controller that may delete data with it',
    owner: (dataObject) => `would take data with it (${dataObject})`,
    unknown: () => 'may own data: the API did not list all related objects',
  };

/** Made by Kubernetes itself in every namespace or for every Service. */
const madeByKubernetes = new Set(['ConfigMap/kube-root-ca.crt', 'ServiceAccount/default']);
const kindsMadeByKubernetes = new Set(['Endpoints', 'EndpointSlice', 'Event', 'Lease']);

/**
 * The objects whose deletion would or may delete data: those with a `dataReason`, namespaces with other content, and CRDs with other
 * custom resources.
 * @param objects the candidates for deletion
 */
export function objectsWithData(
  objects: readonly OwnedObject[],
  { contents, instances }: Pick<RemovedAddons, 'contents' | 'instances'>,
): readonly KeptObject[] {
  const kept = new Map<string, KeptObject>();
  const keep = (object: OwnedObject, because: string): void => {
    kept.set(object.uid, { object, because });
  };
  for (const object of objects) {
    const { dataReason, dataObject } = object;
    if (dataReason !== '' && dataReason !== 'definition') keep(object, reasonTexts[dataReason](dataObject));
  }
  const goes = new Set(objects.map(({ uid }) => uid));
  const stays = (object: ContainedObject): boolean => !goes.has(object.uid) || kept.has(object.uid);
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
