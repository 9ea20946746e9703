import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';

const group = 'gateway.networking.k8s.io';

/** Missing annotations are empty. */
export interface GatewayCrd {
  readonly name: string;
  readonly release: string;
  readonly releaseNamespace: string;
  readonly addon: string;
  readonly channel: string;
}

export type GatewayCrds = readonly GatewayCrd[] | { readonly unavailable: string };

const path = apiPath('apiextensions.k8s.io/v1', 'customresourcedefinitions');

export const gatewayCrds: ApiFact<GatewayCrds> = {
  key: 'k3s:gateway-crds',
  read: (api) => api.list({ path, pick: gatewayCrdOf, onlyMetadata: true }),
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

function gatewayCrdOf({ metadata: { name, annotations = {} } }: ApiObject): GatewayCrd | undefined {
  if (!name.endsWith(`.${group}`)) return undefined;
  return {
    name,
    release: annotations['meta.helm.sh/release-name'] ?? '',
    releaseNamespace: annotations['meta.helm.sh/release-namespace'] ?? '',
    addon: annotations['objectset.rio.cattle.io/owner-name'] ?? '',
    channel: annotations[`${group}/channel`] ?? '',
  };
}
