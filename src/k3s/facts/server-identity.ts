import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { isDict } from '../../core/dict.ts';
import { cacheByString } from '../../core/once-per.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { clusterRecordPath, configFolder, configPath, kubectl } from '../rules/paths.ts';
import { apiGet } from './api-get.ts';
import { type ClusterRecord, clusterRecordFormat, clusterRecordSchema } from './cluster-record.ts';
import { type EarlierMarkers, markersIn, printMarkers } from './earlier-markers.ts';
import { parseJson } from './kubectl-get.ts';
import { schemaProblem } from './schema-problem.ts';
import { hasGuard } from './start-guard.ts';

/** What the API of a server reports about its cluster. */
export interface LiveCluster {
  /** The UID of the namespace kube-system. */
  readonly cluster: string;
  /** The names of its etcd members; empty if it reports none. */
  readonly members: readonly string[];
}

interface ServerDirectories {
  readonly k3sServerLocation: string;
  readonly systemdDir: string;
}

/** The record of a server, and what its disk and its API show. */
export interface ServerIdentity {
  readonly directories: ServerDirectories;
  readonly isInstalled: boolean;
  readonly hasGuard: boolean;
  readonly record: ClusterRecord | undefined;
  /** Why the file of the record is of no use. A number is a newer format. */
  readonly unreadable?: 'damaged' | number | undefined;
  readonly markers?: EarlierMarkers | undefined;
  /** The database with which k3s would start. */
  readonly database: 'etcd' | 'sqlite' | undefined;
  /** The setting because of which it has none. */
  readonly setting?: 'datastore-endpoint' | 'disable-etcd' | undefined;
  readonly member: string | undefined;
  /** k3s has not started since `--cluster-reset`, which may have failed. */
  readonly isJustReset?: boolean;
  readonly ca: string | undefined;
  /** The directory of the database, or its nearest parent that exists, without symlinks. */
  readonly realPath?: string | undefined;
  /** The mount point of the file system that has that directory. */
  readonly mount: string;
  readonly isRecordedMountPresent: boolean;
  /** Queried only if the record does not match the disk. */
  readonly live?: LiveCluster | undefined;
}

/** A record has about 600 bytes, and 20 more for each restore. */
const maxRecordBytes = 256 * 1024;

export function serverIdentity({ k3sServerLocation, systemdDir }: ServerDirectories): Fact<ServerIdentity> {
  return factByDirectories(JSON.stringify({ k3sServerLocation, systemdDir }));
}

const factByDirectories = cacheByString((json): Fact<ServerIdentity> => {
  const directories = JSON.parse(json) as ServerDirectories;
  return {
    key: `k3s:identity:${json}`,
    sh: identityScript(directories),
    parse: ({ stdout }) => {
      const first = (word: string): string | undefined => linesOf(stdout, word)[0] || undefined;
      const cluster = first('cluster');
      const isJustReset = first('reset') !== undefined;
      return {
        directories,
        isInstalled: first('installed') !== undefined,
        hasGuard: first('guard') !== undefined,
        ...recordIn(linesOf(stdout, 'record')),
        markers: markersIn(stdout, isJustReset),
        database: first('database') as ServerIdentity['database'],
        setting: first('setting') as ServerIdentity['setting'],
        member: first('member'),
        isJustReset,
        ca: first('ca'),
        realPath: first('path'),
        mount: linesOf(stdout, 'mount').toSorted((a, b) => b.length - a.length)[0] ?? '/',
        isRecordedMountPresent: first('mounted') !== undefined,
        live: cluster === undefined ? undefined : { cluster, members: linesOf(stdout, 'peer') },
      };
    },
  };
});

function recordIn(lines: readonly string[]): Pick<ServerIdentity, 'record' | 'unreadable'> {
  if (lines.length === 0) return { record: undefined };
  const file = parseJson<unknown>(lines.join('\n'), undefined);
  if (isDict(file) && typeof file.format === 'number' && file.format > clusterRecordFormat)
    return { record: undefined, unreadable: file.format };
  return file !== undefined && schemaProblem(clusterRecordSchema, file) === undefined
    ? { record: file as ClusterRecord }
    : { record: undefined, unreadable: 'damaged' };
}

/**
 * A join and a reset give `etcd/name` a new value. k3s writes `etcd/config` anew at each start, but deletes `reset-flag` only later.
 * `/db/info` is k3s' list of etcd members. Source: pkg/etcd of k3s.
 */
function identityScript({ k3sServerLocation, systemdDir }: ServerDirectories): ShellScript {
  const get = (path: string): ShellScript =>
    sh`if command -v curl > /dev/null; then ${apiGet(`${k3sServerLocation}/server`, path)}
  else ${kubectl} get --raw ${path} --request-timeout=${scaled(5)}s 2> /dev/null; fi`;
  return sh`data=${k3sServerLocation}/server text= member= ca=
if [ -d /run/systemd/system ]; then unit=${`${systemdDir}/k3s.service`}; else unit=/etc/init.d/k3s; fi
[ ! -e "$unit" ] || echo 'installed yes'
if [ -e ${clusterRecordPath} ]; then text=$(head -c ${maxRecordBytes} ${clusterRecordPath} | tr -d '\\000'); printf '%s\\n' "\${text:-empty}" | sed 's/^/record /'; fi
if ${hasGuard(systemdDir)}; then echo 'guard yes'; fi
${printMarkers(k3sServerLocation)}
has_setting() { cat ${configPath} ${configFolder}/config.yaml.d/*.y*ml "$unit" "$unit.env" ${configFolder}/k3s.env 2> /dev/null | grep -Ei "^[^#]*$1" | grep -qv 'etcd.*false'; }
if [ -e "$data/db/etcd/tombstone" ]; then :
elif [ -n "$(ls -A "$data/db/etcd/member/wal" 2> /dev/null)" ]; then
  member=$(cat "$data/db/etcd/name" 2> /dev/null); printf 'database etcd\\nmember %s\\n' "$member"
  ! grep -qsx 'force-new-cluster: true' "$data/db/etcd/config" || echo 'reset yes'
elif has_setting 'datastore[-_]endpoint'; then echo 'setting datastore-endpoint'
elif [ -s "$data/db/state.db" ]; then echo 'database sqlite'
elif has_setting disable-etcd; then echo 'setting disable-etcd'; fi
if [ -s "$data/tls/server-ca.crt" ]; then ca=$(sha256sum < "$data/tls/server-ca.crt"); ca=\${ca%% *}; echo "ca $ca"; fi
path=$data/db/etcd; until cd -P "\${path:-/}" 2> /dev/null; do path=\${path%/*}; done
printf 'path %s\\n' "$PWD"
cut -d ' ' -f 5 /proc/self/mountinfo | sed '\\|/kubelet/|d; \\|^/run/k3s/|d; s/\\\\040/ /g' | while IFS= read -r point; do
  case $PWD/ in "\${point%/}"/*) printf 'mount %s\\n' "$point" ;; esac
  case $text in *"\\"mount\\": \\"$point\\""*) echo 'mounted yes' ;; esac
done
cd /
[ -n "$ca" ] && [ -e "$unit" ] || exit 0
case $text in *'"cluster": '*"\${member:+\\"member\\": \\"$member\\"}"*"\\"ca\\": \\"$ca\\""*) exit 0 ;; esac
uid=$(${get('/api/v1/namespaces/kube-system')} | sed -n 's/.*"uid": *"\\([^"]*\\)".*/\\1/p')
[ -n "$uid" ] || exit 0
echo "cluster $uid"
[ -z "$member" ] || ${get('/db/info')} | grep -o '"name":"[^"]*"' | sed 's/^"name":"\\(.*\\)"$/peer \\1/'
true`;
}
