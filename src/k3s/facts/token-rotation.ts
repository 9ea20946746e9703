import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** The state of a token rotation from this server: `begun`, then `rotated` once k3s has generated the new token. */
export type TokenRotation = 'none' | 'begun' | 'rotated';

/** A file with the path of the old token, and a second line `rotated` once k3s has generated the new one. */
export function rotationMarker(dataFolder: string): string {
  return `${dataFolder}/server/fleet-token-rotation`;
}

export function tokenRotation(dataFolder: string): Fact<TokenRotation> {
  return {
    key: `k3s:token-rotation:${dataFolder}`,
    sh: sh`if [ ! -e ${rotationMarker(dataFolder)} ]; then echo none
elif grep -qx rotated ${rotationMarker(dataFolder)}; then echo rotated
else echo begun; fi`,
    parse: ({ stdout }) => {
      const word = stdout.trim();
      return word === 'begun' || word === 'rotated' ? word : 'none';
    },
  };
}
