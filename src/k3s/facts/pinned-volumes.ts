import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { NodeSelectorTerm } from '../rules/selectors.ts';
import { identity, jsonAt, kubectlGet, ObjectTable, stringAt } from './kubectl-get.ts';

/** A PersistentVolume that only some nodes can mount. */
export interface PinnedVolume {
  readonly name: string;
  /** `namespace/name`; empty if it was never bound. */
  readonly claim: string;
  /** `10Gi` */
  readonly capacity: string;
  /** Its claim was deleted. */
  readonly isReleased: boolean;
  /** It is kept only by its finalizers. */
  readonly isDeleted: boolean;
  readonly terms: readonly NodeSelectorTerm[];
}

const volumes = new ObjectTable({
  name: identity.name,
  claim: stringAt('.spec.claimRef.namespace', '.spec.claimRef.name'),
  capacity: stringAt('.spec.capacity.storage'),
  isReleased: { paths: ['.status.phase'], parse: (phase) => phase === 'Released' || phase === 'Failed' },
  isDeleted: { paths: ['.metadata.deletionTimestamp'], parse: (time) => time !== '' },
  terms: jsonAt<readonly NodeSelectorTerm[]>('.spec.nodeAffinity.required.nodeSelectorTerms', []),
});

/** `undefined` if the API does not answer. */
export const pinnedVolumes: Fact<readonly PinnedVolume[] | undefined> = {
  key: 'k3s:pinned-volumes',
  sh: sh`${kubectlGet('persistentvolumes', 20)} ${volumes.output}`,
  parse: ({ stdout, code }) =>
    code === 0
      ? volumes
          .rows(stdout)
          .filter(({ terms }) => terms.length > 0)
          .map((volume) => ({ ...volume, claim: volume.claim.replace(' ', '/') }))
      : undefined,
  volatile: true,
};
