import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { clusterRecordPath, kubectl } from '../rules/paths.ts';
import { restoreAdvice } from '../rules/recovery-advice.ts';
import { saveSqlite } from './save-sqlite.ts';

/** A timer catches up at boot, before k3s has started. It waits for the API until the host has been up for this long. */
const bootS = 300;
/** Not scaled by FLEET_TIMEOUT_FACTOR: the script is a file on the node, which would then differ between runs. */
const requestS = 30;

/**
 * Sets `$cluster` to the UID of the running cluster, or leaves it empty, and `$recorded` to the UID in the cluster record. They differ
 * if k3s has made a new cluster of an emptied database.
 */
const identifyCluster: ShellScript = sh`get() { ${kubectl} get --request-timeout=${requestS}s --raw "$1" 2> /dev/null; }
while :; do
  cluster=$(get /readyz > /dev/null && get /api/v1/namespaces/kube-system | sed -n 's/.*"uid": *"\\([^"]*\\)".*/\\1/p')
  [ -z "$cluster" ] && [ "$(cut -d . -f 1 /proc/uptime)" -lt ${bootS} ] || break
  sleep 5
done
recorded=$(sed -n 's/^ *"cluster": "\\(.*\\)",*$/\\1/p' ${clusterRecordPath} 2> /dev/null)
if [ -n "$cluster" ] && [ "\${recorded:-$cluster}" != "$cluster" ]; then
  echo ${`k3s runs another cluster than before, so the snapshots of the earlier one are kept. To go back to it, restore one of them. To accept the new one, delete ${clusterRecordPath} and run fleet up`} >&2; exit 1
fi`;

/**
 * The script of the timer or cron job. Only an intact snapshot of the running cluster replaces an older one. While the API is down,
 * snapshots are named `NAME-api-down-TIME`, and the first and the last of them stay until it is back.
 * @param name of the snapshots, without the time
 * @param keep 0 keeps all
 */
export function scheduleScript(node: K3sNodeView, name: string, keep: number): string {
  // The names end with the time, so that the shell lists the oldest first.
  const time = raw('[0-9]'.repeat(10));
  const prune = sh`# After the clock was set back, the new snapshot is not the last.
prune() { surplus=$(($# - 1 - $1)); shift; for old; do [ "$surplus" -le 0 ] || [ "$old" = "$saved" ] || { rm -f "$old"; surplus=$((surplus - 1)); }; done; }
if [ -n "$cluster" ]; then prune ${keep} "$folder/$name"-${time}.sqlite.tar*; rm -f "$folder/$name-api-down"-${time}.sqlite.tar*
else set -- "$folder/$name"-${time}.sqlite.tar*; shift; prune 1 "$@"; fi`;
  return `${
    lines(
      raw('#!/bin/sh\n# Written by fleet.'),
      sh`[ -e ${`${node.settings.k3sServerLocation}/server/db/state.db`} ] || exit 0`,
      identifyCluster,
      sh`name=${name}; [ -n "$cluster" ] || name=$name-api-down`,
      saveSqlite(node, raw('"$name"'), `To repair it, ${restoreAdvice}`),
      ...(keep > 0 ? [prune] : []),
    ).text
  }\n`;
}
