/** The parts that all objects of the API share, and their paths. */

export type StringMap = Readonly<Record<string, string>>;

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
}

/** @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management */
export interface ManagedFields {
  readonly manager?: string;
  readonly operation?: string;
  readonly subresource?: string;
  readonly time?: string;
  readonly fieldsV1?: Readonly<Record<string, object>>;
}

export interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation?: number;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly labels?: StringMap;
  readonly annotations?: StringMap;
  readonly ownerReferences?: readonly OwnerReference[];
  readonly finalizers?: readonly string[];
  readonly managedFields?: readonly ManagedFields[];
}

/** The items of a list have no `kind`. Each reader declares the fields of `spec` and `status` that it uses. */
export interface ApiObject<Spec = unknown, Status = unknown> {
  readonly metadata: Metadata;
  readonly spec?: Spec;
  readonly status?: Status;
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
  readonly lastHeartbeatTime?: string;
}

export interface Selection {
  /** Default: all namespaces. */
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  readonly subresource?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

/** The path of objects: `apiPath('apps/v1', 'deployments', { namespace })`. */
export function apiPath(apiVersion: string, resource: string, selection: Selection = {}): string {
  const { namespace, name, subresource, ...selectors } = selection;
  const parts = [...(namespace === undefined ? [] : ['namespaces', namespace]), resource, name, subresource];
  // Without its name, the path of one object would be that of all.
  if (parts.includes('')) throw new RangeError(`an empty name in a path of ${resource}`);
  const path = parts.flatMap((part) => (part === undefined ? [] : encodeURIComponent(part))).join('/');
  return withQuery(`/${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}/${path}`, selectors);
}

export function withQuery(path: string, query: Readonly<Record<string, string | undefined>>): string {
  const pairs = Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined);
  if (pairs.length === 0) return path;
  return `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams(pairs)}`;
}

/** All fields are empty for an object without one. */
export type Owner = Pick<OwnerReference, 'kind' | 'name' | 'uid'>;

export const noOwner: Owner = { kind: '', name: '', uid: '' };

export function controllerOf({ ownerReferences }: Metadata): Owner {
  return ownerReferences?.find(({ controller }) => controller === true) ?? noOwner;
}

export function conditionOf(
  conditions: readonly Condition[] | undefined,
  type: string,
): Condition | undefined {
  return conditions?.find((one) => one.type === type);
}

/** A timestamp of the API in seconds since 1970. */
export function secondsOf(time: string | null | undefined): number | undefined {
  const ms = Date.parse(time ?? '');
  return Number.isNaN(ms) ? undefined : ms / 1000;
}

/** When an object or its status was last changed, in seconds since 1970. */
export function lastWriteS({ creationTimestamp, managedFields = [] }: Metadata): number {
  return Math.max(
    ...[creationTimestamp, ...managedFields.map(({ time }) => time)].map((time) => secondsOf(time) ?? 0),
  );
}

/** Reads JSON in an annotation or another text field. @param otherwise for null, and for a string that is not JSON */
export function parseJson<Value>(text: string | undefined, otherwise: Value): Value {
  if (!text) return otherwise;
  try {
    return (JSON.parse(text) as Value | null) ?? otherwise;
  } catch {
    return otherwise;
  }
}
