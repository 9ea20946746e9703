import { apiPath } from '../../../src/kubernetes/api-object.ts';
import { groupOf } from '../../../src/kubernetes/discovery.ts';
import type { Served } from '../../kubernetes/api-with.ts';

export interface TestObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid: string };
}

/** Fields of `metadata`, and `spec` and `status`. */
export type Fields = Readonly<Record<string, unknown>>;

/** By default `shop/a`, with its kind as its uid. */
export function object(apiVersion: string, kind: string, { spec, status, ...more }: Fields = {}): TestObject {
  const whole = {
    apiVersion,
    kind,
    metadata: { namespace: 'shop', name: 'a', uid: kind, ...more },
    spec,
    status,
  };
  return whole;
}

export const pluralOf = (kind: string): string => `${kind.toLowerCase()}s`;

export function definitionOf({ apiVersion, kind }: TestObject, more: Fields = {}): TestObject {
  const name = `${pluralOf(kind)}.${groupOf(apiVersion)}`;
  const fields = { namespace: undefined, name, uid: name, ...more };
  return object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', fields);
}

const clusterKinds = ['PersistentVolume', 'Namespace', 'CustomResourceDefinition'];
const builtIn = Object.entries({
  v1: ['PersistentVolumeClaim', 'PersistentVolume', 'Namespace', 'Service', 'ConfigMap', 'Secret'],
  'apps/v1': ['Deployment', 'DaemonSet', 'StatefulSet'],
  'apiextensions.k8s.io/v1': ['CustomResourceDefinition'],
  'k3s.cattle.io/v1': ['Addon'],
}).flatMap(([apiVersion, kinds]) => kinds.map((kind) => ({ apiVersion, kind })));

/** The discovery and the lists of a cluster with these objects. No selector is applied. */
export function clusterWith(objects: readonly TestObject[]): Served {
  const served: Record<string, unknown> = {};
  const groups = [];
  const known = [...builtIn, ...objects];
  for (const apiVersion of new Set(known.map((one) => one.apiVersion))) {
    const types = known.filter((one) => one.apiVersion === apiVersion);
    const kinds = [...new Set(types.map(({ kind }) => kind))];
    const resources = kinds.map((kind) => ({
      name: pluralOf(kind),
      kind,
      namespaced: !clusterKinds.includes(kind),
      verbs: ['list'],
    }));
    served[apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`] = { resources };
    if (apiVersion !== 'v1')
      groups.push({ name: groupOf(apiVersion), versions: [{ groupVersion: apiVersion }] });
    for (const kind of kinds) {
      for (const namespace of [undefined, 'shop', 'kube-system']) {
        served[apiPath(apiVersion, pluralOf(kind), { namespace })] = objects.filter(
          (one) =>
            one.apiVersion === apiVersion &&
            one.kind === kind &&
            (namespace === undefined || one.metadata.namespace === namespace),
        );
      }
    }
  }
  return { ...served, '/apis': { groups } };
}

/** @param kinds as k3s records them: `apps/v1, Kind=Deployment` */
export function addon(name: string, ...kinds: readonly string[]): TestObject {
  const annotations = { 'addon.k3s.cattle.io/gvks': kinds.join(';') };
  return object('k3s.cattle.io/v1', 'Addon', {
    namespace: 'kube-system',
    name,
    uid: `addon ${name}`,
    annotations,
  });
}

export function ofAddon(name: string): Fields {
  const annotations = {
    'objectset.rio.cattle.io/owner-gvk': 'k3s.cattle.io/v1, Kind=Addon',
    'objectset.rio.cattle.io/owner-name': name,
  };
  return { annotations };
}
