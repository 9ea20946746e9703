import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { changedMeanwhile } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';

/** Whether the host has the password with which it joined. Without it, the cluster refuses a node with the same name. */
export const hasNodePassword: Fact<boolean> = {
  key: 'k3s:node-password',
  sh: raw('[ -s /etc/rancher/node/password ] && echo yes; true'),
  parse: ({ stdout }) => stdout.trim() === 'yes',
};

/**
 * Exits the script if the host has joined a cluster since its facts were gathered. k3s writes the node password, and a server its
 * database, before the Node exists, so a Node observed before this check belongs to an earlier installation.
 * @param dataFolder set for a server that has a node password from a rejected join
 * @param joinsEtcd it would not use a state.db, which may be left from before its migration to etcd
 */
export function notJoinedYet(dataFolder?: string, joinsEtcd = false): ShellScript {
  return dataFolder === undefined
    ? sh`[ ! -s /etc/rancher/node/password ] || exit ${changedMeanwhile}`
    : sh`cd ${dataFolder}/server/db 2> /dev/null || exit 0
set -- etcd/member/wal/*.wal
if [ ! -e etcd/tombstone ] && { [ -e "$1" ] || ${joinsEtcd ? sh`false` : sh`[ -s state.db ]`}; }; then exit ${changedMeanwhile}; fi`;
}
