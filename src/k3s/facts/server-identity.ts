import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath, parseJson } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { adminKubeconfig } from '../../kubernetes/relay-script.ts';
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

/** Every command would wait this long for a server without a quorum. */
const deadlineMs = 3000;

/** The report of a server with the results of its API, for `identifyCluster`. */
export const serverIdentity = byDirectories((directories, subject): ApiFact<ServerIdentity> => {
  const onDisk: Fact<{ readonly report: ServerReport; readonly asksApi: boolean }> = {
    key: `k3s:identity:disk:${subject}`,
    sh: sh`${reportScript(directories)}
${whetherToAsk}`,
    parse: ({ stdout }) => ({
      report: reportIn(stdout, directories),
      asksApi: linesOf(stdout, 'ask').length > 0,
    }),
  };
  return {
    key: `k3s:identity:${subject}`,
    volatile: undefined,
    read: async (api, onHost) => {
      const { report, asksApi } = await onHost(onDisk);
      return { ...report, live: asksApi ? await liveCluster(api, report) : undefined };
    },
    // `liveCluster` bears every failure, because the report must not be lost with it.
    unavailable: (failure) => {
      throw failure;
    },
  };
});

/** Only if the record does not match the disk, and the port of the API is open: a connection costs round trips. 0A is LISTEN. */
const whetherToAsk = sh`[ -n "$ca" ] && [ -e "$unit" ] || exit 0
if [ -n "$(field cluster)" ] && [ "$(field ca)" = "$ca" ] && { [ -z "$member" ] || [ "$(field member)" = "$member" ]; }; then exit 0; fi
port=$(sed -n 's/^ *server: .*:\\([0-9][0-9]*\\)$/\\1/p' ${adminKubeconfig} 2> /dev/null | head -n 1)
! grep -Eqs ":$(printf %04X "\${port:-443}") [0-9A-F]+:0000 0A " /proc/net/tcp6 /proc/net/tcp || echo 'ask api'`;

/** `/db/info` is k3s' list of etcd members. Source: pkg/etcd of k3s. */
async function liveCluster(api: Api, { member }: ServerReport): Promise<LiveCluster | undefined> {
  const get = async <Value>(path: string): Promise<Partial<Value>> => {
    try {
      return parseJson(await api.text(path, deadlineMs), {});
    } catch (error) {
      if (error instanceof ApiFailure) return {};
      throw error;
    }
  };
  const [{ metadata }, etcd] = await Promise.all([
    get<ApiObject>(apiPath('v1', 'namespaces', { name: 'kube-system' })),
    member === undefined ? undefined : get<{ members: readonly { name?: string }[] }>('/db/info'),
  ]);
  return (
    metadata && { cluster: metadata.uid, members: (etcd?.members ?? []).flatMap(({ name }) => name || []) }
  );
}
