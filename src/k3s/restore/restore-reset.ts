import { posix } from 'node:path';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import { change, type HostView, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { asideFolder, credentialFiles, sharedBootstrapFiles } from '../facts/aside-folders.ts';
import { disarmSpaceAlarms, etcdFunctions } from '../facts/etcd-requests.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import { hasEtcdFiles, inState, type ServerData } from '../facts/server-data.ts';
import type { Finding } from '../facts/server-report.ts';
import { askIdentities, ownRecordScript, writeRecords } from '../node/record-writes.ts';
import { copyCredentialsBack, emptyServer, serverDataFunctions } from '../node/set-aside.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation, askServersData, askService } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { unpackedSnapshot } from '../rules/file-layout.ts';
import { binaryPath } from '../rules/paths.ts';
import { snapshotFolderOf, usesObjectStore } from '../snapshots/snapshot-folder.ts';
import { laterChangesLost } from './begin-snapshot.ts';
import { restoreStep } from './restore-step.ts';
import { refuseUnlessStopped } from './restore-stopped.ts';
import { continuedFrom } from './rules/recovery-decision.ts';

/** The restore path for k3s, with the setup and cleanup scripts that it needs. */
interface SnapshotPath {
  /** An absolute path, or the name in the object store. */
  readonly path?: string;
  readonly before: ShellScript;
  readonly after: ShellScript;
}

/**
 * Before its commit 4cc440f2c (March 2026), k3s unpacks into its working directory, under the name inside the zip file. In one that
 * k3s has not written, that is any name, so the magic number of bbolt counts too.
 */
const removeCopyInServer = sh`for copy in "$server"/*; do
  if [ ! -f "$copy" ] || [ -L "$copy" ] || [ "$(stat -c %Y "$copy")" -lt "$started" ]; then continue; fi
  if [ -n "$(find "$copy" -name ${unpackedSnapshot})" ] || od -An -tx4 -j16 -N4 "$copy" 2> /dev/null | grep -q ed0cdaed; then rm -f "$copy"; fi
done`;

/**
 * k3s looks for a compressed snapshot below its snapshot directory even if the path is absolute, and unpacks it there. As a
 * workaround, a temporary symlink there points to the path's top-level directory, and the snapshot gets an alias so that no other file
 * is overwritten. Source: `Restore` and `decompressSnapshot` in pkg/etcd of k3s.
 */
function snapshotPath(snapshot: string, stored: boolean, folder: string): SnapshotPath {
  const path = stored ? snapshot : posix.join(folder, snapshot);
  if (!snapshot.endsWith('.zip')) return { path, before: sh`:`, after: sh`:` };
  const top = folder.split('/')[1] ?? '';
  const link = posix.join(folder, top);
  const unpacked = posix.join(folder, stored ? snapshot.slice(0, -'.zip'.length) : '.fleet-restore');
  const alias = `${unpacked}.zip`;
  return {
    path: stored ? path : alias,
    // The clock of file times lags behind that of `date`.
    before: sh`started=$(($(date +%s) - 1)); mkdir -p ${folder}; ln -sfn ${`/${top}`} ${link}
${stored ? sh`[ ! -e ${unpacked} ] || keep=yes` : sh`ln -sfn ${snapshot} ${alias}`}`,
    after: sh`rm -f ${link}
${removeCopyInServer}
${stored ? sh`[ "\${keep-}" = yes ] || rm -f ${unpacked}` : sh`rm -f ${alias} ${unpacked}`}`,
  };
}

/**
 * Without a snapshot k3s writes into the database in place, so hard links would be no copy. It makes an empty cluster if the write-ahead
 * log is missing, and refuses after an earlier reset. Source: `Reset` in pkg/etcd of k3s.
 */
const ownData: SnapshotPath = {
  before: sh`real_copies=yes; copy_own database "$aside" "$server/db"; rm -f "$server/db/reset-flag"; sync
[ -n "$(ls -A "$server/db/etcd/member/wal")" ] || { echo "$aside has no write-ahead log of etcd" >&2; exit 1; }`,
  after: sh`:`,
};

/**
 * The alarm NOSPACE of a former member fails the first write of k3s, which then stops etcd within 0.1 s: with a panic or with exit code
 * 0, depending on its version. So unless the reset has clearly worked, etcd runs once at an address where k3s does not find it, for as
 * long as it takes to list and disarm the alarms. Without a write-ahead log that run would make an empty cluster.
 */
function repeatWithoutAlarms(dataFolder: string): ShellScript {
  return sh`${etcdFunctions(dataFolder)}
had_alarm() {
  if [ "$code" = 0 ] && grep -q 'membership has been reset' "$log"; then return 1; fi
  [ -n "$(ls -A "$server/db/etcd/member/wal" 2> /dev/null)" ] || return 1
  rm -f "$server/db/reset-flag"
  (exec_reset --etcd-arg=listen-client-urls=https://127.0.0.2:2379) > /dev/null 2>&1 & waiting=$!
  disarmed=
  until disarmed=$disarmed$( ${disarmSpaceAlarms} ); do sleep 1; kill -0 "$waiting" 2> /dev/null || break; done
  kill "$waiting" 2> /dev/null; wait "$waiting"
  [ -n "$disarmed" ]
}
if had_alarm; then
  rm -f "$server/db/reset-flag"
  (exec_reset) > "$log" 2>&1; code=$?
  if had_alarm; then code=1; echo 'This data exceeds the quota of etcd: raise quota-backend-bytes in etcd-arg.' >> "$log"; fi
fi`;
}

interface Reset {
  readonly stamp: string;
  /** A recovery has none, and resets a copy of the server's own data. */
  readonly snapshot?: string;
  readonly isStored?: boolean;
  readonly loss: KnownDanger;
}

interface Observed {
  readonly identities: ObservedIdentities;
  readonly there: Installation;
  readonly service: InUse;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
}

/** With some wrong settings k3s waits for ever, and only its log says why. It would exit with 0 after SIGTERM. */
const resetLimitS = 900;
/** Includes the copy of the database, and four runs of k3s. */
const resetDeadlineMs = 5 * resetLimitS * 1000;

export const k3sRestoreResetStep = restoreStep<Reset, Observed>({
  name: 'k3s_restore_reset',
  nodeEffect: 'restart',
  summary:
    'The etcd of this server contains the data of the snapshot, with this server as its only member. The old database is kept as server/db-before-restore-STAMP, with its CAs, credentials and token.',
  does: ({ snapshot }) => (snapshot ? `restore etcd from ${snapshot}` : 'reset etcd to one member'),
  part({ source, stamp }) {
    if (source.data === 'member') return { stamp, loss: continuedFrom(source.decision) };
    if (source.data !== 'snapshot' || source.isSqlite) return undefined;
    return { stamp, snapshot: source.name, isStored: source.isStored, loss: laterChangesLost(source.name) };
  },
  look(_reset, host) {
    const node = k3sNode(host);
    return {
      identities: askIdentities(node),
      there: askInstallation(node),
      service: askService(node),
      servers: askServersData(node),
    };
  },
  plan(observed, reset, host): Plan<Observed> {
    const identity = identifyCluster(observed.identities);
    const { restore } = identity.shared.operation;
    if (restore?.stamp !== reset.stamp || restore.on !== host.name) {
      return refuse('this restore has not begun here', 'Run the same command again.');
    }
    const { snapshot, loss } = reset;
    if (restore.phase !== 'begun') return unchanged('its database is restored');
    const done = withOperation(identity, { restore: { ...restore, phase: 'restored' } });
    const running = refuseUnlessStopped(observed.service);
    if (running !== undefined) return running;
    const others = [...observed.servers].filter(([name, data]) => name !== host.name && hasEtcdFiles(data));
    if (others.length > 0) {
      return refuse(
        `${others.map(([name]) => name).join(', ')} still has the old database: there would be two clusters`,
        'Run the same command again.',
      );
    }
    return change(
      `etcd is reset to ${snapshot ?? 'a copy of its own data'}`,
      [
        {
          kind: 'run',
          what: `reset etcd to ${snapshot === undefined ? 'a copy of its own data' : `the snapshot ${snapshot}`}`,
          danger: 'none',
          survives: true,
          deadlineMs: resetDeadlineMs,
          script: resetScript(observed, reset, host, ownRecordScript(done, host.name)),
        },
      ],
      {
        dangers: [loss],
        touches: [
          'k3s:server-data:*',
          'k3s:snapshots:*',
          'k3s:old-tokens:*',
          'k3s:ca-rotation:*',
          'file:*',
          'content:*',
        ],
        after: {
          identities: withDatabase(writeRecords(done, host.name).identities, host.name, 'etcd'),
          servers: new Map(
            [...observed.servers].map(([name, data]) => [name, restored(data, name === host.name)]),
          ),
        },
      },
    );
  },
});

/** For a plan: the servers after this one has got a database. */
export function withDatabase(
  identities: ObservedIdentities,
  host: string,
  database: 'etcd' | 'sqlite',
): ObservedIdentities {
  const own = identities.get(host);
  const found: readonly Finding[] =
    database === 'etcd' ? ['db/etcd/member/wal', 'write-ahead log'] : ['state.db'];
  return new Map(identities).set(host, own && { ...own, found });
}

function restored(data: ServerData | undefined, isOwn: boolean): ServerData | undefined {
  return isOwn && data !== undefined
    ? inState({ ...data, hasClusterFiles: true }, { state: 'current', database: 'etcd' })
    : data;
}

/**
 * k3s reads the same config files as in the service, and the token from the environment file.
 * Each attempt begins without a database, and with the credentials from before the restore.
 * @param recordSuccess is part of the job, which may outlive the run
 */
function resetScript(
  observed: Observed,
  reset: Reset,
  host: HostView,
  recordSuccess: ShellScript,
): ShellScript {
  const node = k3sNode(host);
  const folder = node.settings.k3sServerLocation;
  const { path, before, after } =
    reset.snapshot === undefined
      ? ownData
      : snapshotPath(reset.snapshot, reset.isStored === true, snapshotFolderOf(node));
  const otherwise =
    path === undefined
      ? 'correct the cause and run the same command again, name another source with --from, or restore a snapshot'
      : 'restore another snapshot, or go back with: fleet snapshot restore --back';
  const words = [
    ...(observed.there.args ?? ['server']),
    // This server will be the first member, so it must not join another one, whichever setting or variable names it.
    '--server=',
    '--cluster-reset',
    ...(reset.isStored !== true && usesObjectStore(node) ? ['--etcd-s3=false'] : []),
  ];
  return sh`${serverDataFunctions}
set -e; umask 077; aside=${asideFolder(folder, reset.stamp)}
${emptyServer(folder)}
${copyCredentialsBack(folder, path === undefined ? sharedBootstrapFiles : credentialFiles)}
sync; set +e
log=/run/fleet/k3s-restore.log; mkdir -p /run/fleet
${before}
exec_reset() {
  if [ -r ${observed.there.envPath} ]; then set -a; . ${observed.there.envPath}; set +a; fi
  exec timeout -s KILL ${scaled(resetLimitS)} ${binaryPath} ${words} "$@"
}
(exec_reset ${path === undefined ? [] : [`--cluster-reset-restore-path=${path}`]}) > "$log" 2>&1; code=$?
${after}
${repeatWithoutAlarms(folder)}
# k3s renames the directory in which it has just put the name of the new member.
for renamed in ${folder}/server/db/etcd-old-*; do
  if [ ! -L "$renamed" ] && [ "$(ls -A "$renamed" 2> /dev/null)" = name ]; then rm -r "$renamed"; fi
done
if [ "$code" != 0 ]; then
  tail -n 8 "$log" >&2; rm -f "$log"
  echo ${`Nothing is lost: ${otherwise}`} >&2
  exit "$code"
fi
rm -f "$log"; sync
${recordSuccess}`;
}
