import { markedText } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { effectiveQuota } from '../rules/etcd-quota.ts';
import { fleetConfigPath, keptFolder } from '../rules/paths.ts';

const readSlot = sh`slot=; [ ! -r ${keptFolder}/current ] || read -r slot < ${keptFolder}/current`;

/** fleet's config file as `k3s_keep` saved it when k3s was last healthy: empty if there was none, `undefined` if nothing is saved. */
export const keptFleetConfig: Fact<string | undefined> = {
  key: 'k3s:kept-config',
  sh: sh`${readSlot}
file=${keptFolder}/$slot/files${fleetConfigPath}
[ -z "$slot" ] || { echo =; [ ! -e "$file" ] || cat "$file" 2> /dev/null; }; true`,
  parse: markedText,
};

/** The quota of etcd in the saved config, drop-ins and unit. Of several it is the highest. */
export const keptQuotaBytes: Fact<number> = {
  key: 'k3s:kept-quota',
  sh: sh`${readSlot}
[ -z "$slot" ] || grep -rhsE '^[^#]*quota-backend-bytes=' ${keptFolder}/"$slot"/files | sed 's/.*quota-backend-bytes=\\(-*[0-9]*\\).*/\\1/'; true`,
  parse: ({ stdout }) => {
    const written = stdout.trim().split('\n');
    return Math.max(...written.map((bytes) => effectiveQuota(Number(bytes))));
  },
};
