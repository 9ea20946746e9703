import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** The phase of a CA rotation started from this server: the new CAs are `made`, then `loaded` into the datastore. */
export type CaRotation = 'none' | 'made' | 'loaded';

/** Holds the new CAs and the rotation state until every node has them. Only root can read it. */
export function caRotationFolder(dataFolder: string): string {
  return `${dataFolder}/server/fleet-ca-rotation`;
}

export function caRotation(dataFolder: string): Fact<CaRotation> {
  const folder = caRotationFolder(dataFolder);
  return {
    key: `k3s:ca-rotation:${dataFolder}`,
    sh: sh`if [ -e ${`${folder}/loaded`} ]; then echo loaded
elif [ -e ${`${folder}/made`} ]; then echo made
else echo none; fi`,
    parse: ({ stdout }) => {
      const word = stdout.trim();
      return word === 'made' || word === 'loaded' ? word : 'none';
    },
  };
}
