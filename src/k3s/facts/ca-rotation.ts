import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** Holds the new CAs until every node has them. Only root can read it. */
export function caRotationFolder(dataFolder: string): string {
  return `${dataFolder}/server/fleet-ca-rotation`;
}

/** The files of a CA rotation on this server. `made`: it has created all CAs. `other`: they are incomplete, or the user's. */
export type StagedCas = 'none' | 'made' | 'other';

export function stagedCas(dataFolder: string): Fact<StagedCas> {
  const folder = caRotationFolder(dataFolder);
  return {
    key: `k3s:ca-rotation:${dataFolder}`,
    sh: sh`if [ -e ${`${folder}/made`} ]; then echo made; elif [ -e ${folder} ]; then echo other; fi`,
    parse: ({ stdout }) => (stdout.trim() || 'none') as StagedCas,
  };
}
