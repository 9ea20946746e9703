import { markedText } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { fleetConfigPath, keptFolder } from '../rules/paths.ts';

/** fleet's config file as `k3s_keep` saved it when k3s was last healthy: empty if there was none, `undefined` if nothing is saved. */
export const keptFleetConfig: Fact<string | undefined> = {
  key: 'k3s:kept-config',
  sh: sh`slot=; [ ! -r ${keptFolder}/current ] || read -r slot < ${keptFolder}/current
file=${keptFolder}/$slot/files${fleetConfigPath}
[ -z "$slot" ] || { echo =; [ ! -e "$file" ] || cat "$file" 2> /dev/null; }; true`,
  parse: markedText,
};
