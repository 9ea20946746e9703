import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';

/** A pod that no controller recreates after deletion. */
export interface BarePod {
  readonly node: string;
  /** `namespace/name` */
  readonly name: string;
}

/** Running pods without a controller; `undefined` if the API does not answer. Static pods belong to their Node. */
export const barePods: ApiFact<readonly BarePod[] | undefined> = {
  key: 'k3s:bare-pods',
  read: (api) =>
    api.list({ path: apiPath('v1', 'pods', { fieldSelector: 'status.phase=Running' }), pick: barePodOf }),
  unavailable: () => undefined,
  volatile: true,
};

function barePodOf({ metadata, spec }: ApiObject<{ readonly nodeName?: string }>): BarePod | undefined {
  const { namespace, name, ownerReferences = [] } = metadata;
  return ownerReferences.length > 0
    ? undefined
    : { node: spec?.nodeName ?? '', name: `${namespace}/${name}` };
}
