import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { configPartsFolder } from './kept.ts';

/** A file in `config.yaml.d`, which k3s reads after config.yaml. */
export interface ConfigPart {
  readonly name: string;
  readonly text: string;
}

const mark = '--- fleet: part ';

/**
 * The files in `config.yaml.d` in the order in which k3s reads them. All but fleet's drop-in belong to the user.
 * @see https://docs.k3s.io/installation/configuration#multiple-config-files
 */
export const configParts: Fact<readonly ConfigPart[]> = {
  // In check mode, a change of a file touches the facts about the trees above it.
  key: `tree:${configPartsFolder}#k3s`,
  sh: sh`cd ${configPartsFolder} 2> /dev/null || exit 0
for part in *; do
  case $part in *.[yY][aA][mM][lL]|*.[yY][mM][lL]) [ ! -f "$part" ] || { echo ${mark}"$part"; cat "$part"; echo; } ;; esac
done`,
  parse: ({ stdout }) =>
    stdout
      .split(new RegExp(`^${mark}`, 'm'))
      .slice(1)
      .map((part) => {
        const end = part.indexOf('\n');
        return { name: part.slice(0, end), text: part.slice(end + 1) };
      })
      // Byte order, as in Go, regardless of the host's locale.
      .sort((one, other) => (one.name < other.name ? -1 : 1)),
};
