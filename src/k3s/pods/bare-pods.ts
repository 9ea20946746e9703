import type { ApiFact } from '../../engine/fact.ts';
import { podsIn } from './listed-pod.ts';

/** A pod that no controller recreates after deletion. */
export interface BarePod {
  readonly node: string;
  /** `namespace/name` */
  readonly name: string;
}

/** Running pods without a controller; `undefined` if the API does not answer. Static pods belong to their Node. */
export const barePods: ApiFact<readonly BarePod[] | undefined> = {
  key: 'k3s:bare-pods',
  read: async (api) =>
    (await api.list(podsIn({ fieldSelector: 'status.phase=Running' })))
      .filter(({ owner }) => owner.kind === '')
      .map(({ node, namespace, name }) => ({ node, name: `${namespace}/${name}` })),
  unavailable: () => undefined,
  volatile: true,
};
