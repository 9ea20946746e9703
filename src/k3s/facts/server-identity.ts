import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { kubectl } from '../rules/paths.ts';
import { apiGet } from './api-get.ts';
import { byDirectories, reportIn, reportScript, type ServerReport } from './server-report.ts';

/** What the API of a server reports about its cluster. */
export interface LiveCluster {
  /** The UID of the namespace kube-system. */
  readonly cluster: string;
  /** The names of its etcd members; empty if it reports none. */
  readonly members: readonly string[];
}

export interface ServerIdentity extends ServerReport {
  /** Queried only if the record does not match the disk. */
  readonly live?: LiveCluster | undefined;
}

/** The report of a server with the results of its API, for `identifyCluster`. */
export const serverIdentity = byDirectories(
  (directories, subject): Fact<ServerIdentity> => ({
    key: `k3s:identity:${subject}`,
    sh: sh`${reportScript(directories)}
${liveScript(directories.k3sServerLocation)}`,
    parse: ({ stdout }) => {
      const [cluster] = linesOf(stdout, 'cluster');
      const live = cluster === undefined ? undefined : { cluster, members: linesOf(stdout, 'peer') };
      return { ...reportIn(stdout, directories), live };
    },
  }),
);

/** `/db/info` is k3s' list of etcd members. Source: pkg/etcd of k3s. */
function liveScript(dataFolder: string): ShellScript {
  const get = (path: string): ShellScript =>
    sh`if command -v curl > /dev/null; then ${apiGet(`${dataFolder}/server`, path)}
  else ${kubectl} get --raw ${path} --request-timeout=${scaled(5)}s 2> /dev/null; fi`;
  return sh`[ -n "$ca" ] && [ -e "$unit" ] || exit 0
if [ -n "$(field cluster)" ] && [ "$(field ca)" = "$ca" ] && { [ -z "$member" ] || [ "$(field member)" = "$member" ]; }; then exit 0; fi
uid=$(${get('/api/v1/namespaces/kube-system')} | sed -n 's/.*"uid": *"\\([^"]*\\)".*/\\1/p')
[ -n "$uid" ] || exit 0
echo "cluster $uid"
[ -z "$member" ] || ${get('/db/info')} | grep -o '"name":"[^"]*"' | sed 's/^"name":"\\(.*\\)"$/peer \\1/'
true`;
}
