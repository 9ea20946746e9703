import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { isDict } from '../../core/dict.ts';
import { cacheByString } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import { clusterRecordPath, configFolder, configPath } from '../rules/paths.ts';
import { type ClusterRecord, clusterRecordFormat, clusterRecordSchema } from './cluster-record.ts';
import { type EarlierMarkers, markersIn, printMarkers } from './earlier-markers.ts';
import { kubeletListens } from './late-agent.ts';
import { searchedLines } from './log-endings.ts';
import { printRemovals } from './removed-nodes.ts';
import { schemaProblem } from './schema-problem.ts';
import { hasGuard } from './start-guard.ts';

/** The one script that reports what a server has. `classifyServer` says what that means. */

export interface ServerDirectories {
  readonly k3sServerLocation: string;
  readonly systemdDir: string;
}

/** Below the directory `server`. */
const reportedPaths = [
  'db/etcd/tombstone',
  'db/etcd/member',
  'db/etcd/member/wal',
  'db.fleet-next',
  'tls/server-ca.crt',
  'cred/passwd',
  'token',
  'node-token',
] as const;

/**
 * A path that exists, or:
 * - `write-ahead log`: a `*.wal` file in `member/wal`.
 * - `state.db`: it is not empty.
 * - `other file`: any file in `db`, apart from backups. Looked for only without those two.
 */
export type Finding =
  | (typeof reportedPaths)[number]
  | 'write-ahead log'
  | 'state.db'
  | 'other file'
  | 'logged removal';

export interface ServerReport {
  readonly directories: ServerDirectories;
  readonly isInstalled: boolean;
  readonly running: boolean;
  readonly hasGuard: boolean;
  readonly record: ClusterRecord | undefined;
  /** Why the file of the record is of no use. A number is a newer format. */
  readonly unreadable?: 'damaged' | number | undefined;
  readonly markers?: EarlierMarkers | undefined;
  /** The entries of the Nodes that this server has deleted: see `noteRemoval`. */
  readonly removed?: readonly string[];
  readonly found: readonly Finding[];
  /** `etcd` stands for `cluster-init` or `server`. Not read beside a write-ahead log, which k3s prefers to them. */
  readonly settings: readonly ('datastore-endpoint' | 'disable-etcd' | 'etcd')[];
  /** The name of the etcd member that has the write-ahead log. */
  readonly member: string | undefined;
  /** k3s has not started since `--cluster-reset`, which may have failed. */
  readonly isJustReset?: boolean;
  /** The sha256 of the server CA. */
  readonly ca: string | undefined;
  /** In full form: `K10<sha256 of the CA>::server:<password>`. */
  readonly token: Secret | undefined;
  /** The separate token for agents (`agent-token`), if the cluster has one. */
  readonly agentToken?: Secret | undefined;
  /** Directories with databases from before a restore, kept by fleet or by k3s. */
  readonly keptFolders: readonly string[];
  /** The directory of the database, or its nearest parent that exists, without symlinks. */
  readonly realPath?: string | undefined;
  /** The mount point of the file system that has that directory. */
  readonly mount: string;
  readonly isRecordedMountPresent: boolean;
}

/** The message in etcd's log. */
const removalMessage = '"the member has been permanently removed from the cluster"';

/**
 * Whether etcd reported during k3s startup that this member was removed. A running k3s then writes a `tombstone` file; a starting
 * k3s usually misses the message and waits for etcd forever.
 * Source: `StartETCD` in pkg/executor/embed/etcd of k3s, `ErrMemberRemoved` in etcd.
 */
export const loggedRemoval: ShellScript = sh`if ${kubeletListens}; then false
elif [ -d /run/systemd/units ]; then
  start=$(readlink /run/systemd/units/invocation:k3s.service) &&
    journalctl "_SYSTEMD_INVOCATION_ID=$start" -o cat --no-pager 2> /dev/null | head -n ${searchedLines} | grep -q ${removalMessage}
else
  tail -n ${searchedLines} /var/log/k3s.log 2> /dev/null |
    awk ${`/ msg="Starting k3s /{heard=0} /${removalMessage}/{heard=1} END{exit !heard}`}
fi`;

/** A record has about 600 bytes, 20 more for each restore, and 45 for each removed node. */
const maxRecordBytes = 256 * 1024;

/**
 * Sets `$unit`, `$member` and `$ca`, and defines `field NAME`, which prints a string of the record: fleet writes one field a line.
 * A join and a reset give `etcd/name` a new value. k3s writes `etcd/config` anew at each start, but deletes `reset-flag` only later.
 * Source: pkg/etcd of k3s.
 * @see https://docs.k3s.io/datastore and https://docs.k3s.io/cli/token
 */
export function reportScript({ k3sServerLocation, systemdDir }: ServerDirectories): ShellScript {
  return sh`data=${k3sServerLocation}/server text= member= ca=
if [ -d /run/systemd/system ]; then unit=${`${systemdDir}/k3s.service`}; else unit=/etc/init.d/k3s; fi
[ ! -e "$unit" ] || echo 'installed yes'
if [ -e ${clusterRecordPath} ]; then text=$(head -c ${maxRecordBytes} ${clusterRecordPath} | tr -d '\\000'); printf '%s\\n' "\${text:-empty}" | sed 's/^/record /'; fi
field() { [ -z "$text" ] || printf '%s\\n' "$text" | sed -n 's/^ *"'"$1"'": "\\(.*\\)",*$/\\1/p'; }
if ${hasGuard(systemdDir)}; then echo 'guard yes'; fi
${printMarkers(k3sServerLocation)}
${printRemovals}
for path in ${[...reportedPaths]}; do [ ! -e "$data/$path" ] || echo "found $path"; done
[ ! -s "$data/db/state.db" ] || echo 'found state.db'
has_setting() { cat ${configPath} ${configFolder}/config.yaml.d/*.y*ml "$unit" "$unit.env" ${configFolder}/k3s.env 2> /dev/null | grep -Ei "$1" | grep -qv 'etcd.*false'; }
set -- "$data"/db/etcd/member/wal/*.wal
if [ -e "$1" ]; then
  read -r member 2> /dev/null < "$data/db/etcd/name"; printf 'found write-ahead log\\nmember %s\\n' "$member"
  ! grep -qsx 'force-new-cluster: true' "$data/db/etcd/config" || echo 'reset yes'
  if ${loggedRemoval}; then echo 'found logged removal'; fi
elif [ -d "$data" ] || [ -n "$text" ]; then
  ! has_setting '^[^#]*datastore[-_]endpoint' || echo 'setting datastore-endpoint'
  ! has_setting '^[^#]*disable-etcd' || echo 'setting disable-etcd'
  if [ ! -s "$data/db/state.db" ] && [ -n "$(find -L "$data/db" \\( -name snapshots -o -name 'etcd-old-*' -o -name reset-flag \\) -prune -o -type f -print 2> /dev/null)" ]; then
    echo 'found other file'
    ! has_setting '^(cluster-init|server):' || echo 'setting etcd'
  fi
fi
if [ -s "$data/tls/server-ca.crt" ]; then ca=$(sha256sum < "$data/tls/server-ca.crt"); ca=\${ca%% *}; echo "ca $ca"; fi
for name in token node-token agent-token; do
  value=; read -r value 2> /dev/null < "$data/$name"; printf '%s %s\\n' "$name" "$value"
done
for folder in "$data"/db-before-restore-* "$data"/db-discarded-* "$data"/db/etcd-old-*; do
  [ ! -d "$folder" ] || printf 'kept %s\\n' "$folder"
done
path=$data/db/etcd; until cd -P "\${path:-/}" 2> /dev/null; do path=\${path%/*}; done
printf 'path %s\\n' "$PWD"
recorded=$(field mount)
cut -d ' ' -f 5 /proc/self/mountinfo | sed '\\|/kubelet/|d; \\|^/run/k3s/|d; s/\\\\040/ /g' | while IFS= read -r point; do
  case $PWD/ in "\${point%/}"/*) printf 'mount %s\\n' "$point" ;; esac
  [ "$point" != "$recorded" ] || echo 'mounted yes'
done
cd /
if [ -d /run/systemd/units ] && [ ! -L /run/systemd/units/invocation:k3s.service ]; then echo 'service stopped'
elif systemctl is-active --quiet k3s 2> /dev/null || rc-service k3s status > /dev/null 2>&1; then echo 'service running'
else echo 'service stopped'; fi`;
}

/** @throws Error for output without its last line, which must not pass for a server without data */
export function reportIn(stdout: string, directories: ServerDirectories): ServerReport {
  const first = (word: string): string | undefined => linesOf(stdout, word)[0]?.trim() || undefined;
  const secretOf = (text: string | undefined): Secret | undefined =>
    text === undefined ? undefined : new Secret(text);
  if (first('service') === undefined) throw new Error('the report of the datastore is incomplete');
  const token = first('token') ?? first('node-token');
  const isJustReset = first('reset') !== undefined;
  return {
    directories,
    isInstalled: first('installed') !== undefined,
    running: first('service') === 'running',
    hasGuard: first('guard') !== undefined,
    ...recordIn(linesOf(stdout, 'record')),
    markers: markersIn(stdout, isJustReset),
    removed: linesOf(stdout, 'removed'),
    found: linesOf(stdout, 'found') as ServerReport['found'],
    settings: linesOf(stdout, 'setting') as ServerReport['settings'],
    member: first('member'),
    isJustReset,
    ca: first('ca'),
    token: secretOf(token),
    // Without a separate one, the file is a link to `token`.
    agentToken: first('agent-token') === token ? undefined : secretOf(first('agent-token')),
    keptFolders: linesOf(stdout, 'kept'),
    realPath: linesOf(stdout, 'path')[0],
    mount: linesOf(stdout, 'mount').toSorted((a, b) => b.length - a.length)[0] ?? '/',
    isRecordedMountPresent: first('mounted') !== undefined,
  };
}

function recordIn(lines: readonly string[]): Pick<ServerReport, 'record' | 'unreadable'> {
  if (lines.length === 0) return { record: undefined };
  const file = parseJson<unknown>(lines.join('\n'), undefined);
  if (isDict(file) && typeof file.format === 'number' && file.format > clusterRecordFormat)
    return { record: undefined, unreadable: file.format };
  return file !== undefined && schemaProblem(clusterRecordSchema, file) === undefined
    ? { record: file as ClusterRecord }
    : { record: undefined, unreadable: 'damaged' };
}

/** Makes a fact once for each pair of directories. */
export function byDirectories<Value>(
  make: (directories: ServerDirectories, subject: string) => Value,
): (directories: ServerDirectories) => Value {
  const made = cacheByString((json): Value => make(JSON.parse(json) as ServerDirectories, json));
  return ({ k3sServerLocation, systemdDir }) => made(JSON.stringify({ k3sServerLocation, systemdDir }));
}
