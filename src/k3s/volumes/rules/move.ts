import { posix } from 'node:path';
import { nameList } from '../../../core/wording.ts';

/** What a move of local volumes is, and where it keeps their data. */

export interface MoveEnd {
  /** The inventory name. */
  readonly host: string;
  readonly node: string;
}

export interface MovedVolume {
  /** Of the PersistentVolume. */
  readonly name: string;
  /** `namespace/name`; empty for a retained volume without a claim. */
  readonly claim: string;
  /** The same on both nodes. */
  readonly path: string;
}

/** Volumes that go together, because pods use them together. */
export interface MovedVolumes {
  readonly from: MoveEnd;
  readonly to: MoveEnd;
  readonly volumes: readonly MovedVolume[];
}

export interface PlannedMove extends MovedVolumes {
  readonly volumes: readonly (MovedVolume & { readonly capacity: string; readonly usedBytes: number })[];
  /** Those that have pods: `StatefulSet shop/db`. */
  readonly workloads: readonly string[];
  /** The hosts of the move whose `tar` is not GNU's. */
  readonly withPlainTar: readonly string[];
}

/**
 * The copy on the new node, until it is verified and no pod can start on the old one. The old copy is renamed first, so at most one node
 * has the directory of a volume. Both names match `pvc-*`, which no uninstallation deletes unasked.
 */
export function newCopyPath({ name, path }: MovedVolume): string {
  return `${posix.dirname(path)}/${name}.fleet-new`;
}

export function oldCopyPath({ name, path }: MovedVolume): string {
  return `${posix.dirname(path)}/${name}.fleet-old`;
}

export function claimText({ name, claim }: Pick<MovedVolume, 'name' | 'claim'>): string {
  return claim === '' ? `the volume ${name}` : `the claim ${claim}`;
}

export function claimsText(volumes: readonly Pick<MovedVolume, 'name' | 'claim'>[]): string {
  const claims = volumes.map(({ claim }) => claim);
  return claims.length > 1 && !claims.includes('')
    ? `the claims ${nameList(claims, 12)}`
    : nameList(volumes.map(claimText), 12);
}

export function moveText({ volumes, from, to }: MovedVolumes): string {
  return `${claimsText(volumes)} from ${from.host} to ${to.host}`;
}

/** For the reference of errors. */
export const exampleMove: MovedVolumes = {
  from: { host: 'agent1', node: 'agent1' },
  to: { host: 'agent2', node: 'agent2' },
  volumes: [
    {
      name: 'pvc-1f0c',
      claim: 'shop/data-db-0',
      path: '/var/lib/rancher/k3s/storage/pvc-1f0c_shop_data-db-0',
    },
  ],
};
