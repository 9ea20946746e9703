import type { Fact } from '../../engine/fact.ts';
import { byDirectories, type Finding, reportIn, reportScript, type ServerReport } from './server-report.ts';

/**
 * - `empty`: no database, and no record of one.
 * - `current`: the data of the cluster, or the credentials for a database elsewhere.
 * - `stale`: a restore or a reset has superseded its data.
 * - `foreign`: its data is of another cluster, or of a generation that is neither older nor newer.
 * - `removed`: etcd has removed its member. k3s puts the data aside at its next start.
 * - `damaged`: it had a database, and only files that k3s would not start with are left.
 * - `missing`: it had a database, and nothing of it is left.
 * - `unmounted`: the disk that had its database is not mounted.
 *
 * One server alone cannot show `stale` or `foreign`: `identifyCluster` finds them by comparing the servers that have data.
 */
export type DataState =
  | 'empty'
  | 'current'
  | 'stale'
  | 'foreign'
  | 'removed'
  | 'damaged'
  | 'missing'
  | 'unmounted';

/** What steps read, and predict, of the data of a server. */
export interface ServerData extends Pick<ServerReport, 'token' | 'agentToken' | 'running'> {
  readonly state: DataState;
  /**
   * The kind of its files, usable or not. `none` may have CAs for a new cluster, or the data of a removed member. `external` has
   * certificates and a token, but no database.
   */
  readonly datastore: 'none' | 'sqlite' | 'etcd' | 'external';
  /** A database or credentials are in their usual place. */
  readonly hasClusterFiles: boolean;
  /** Stamps of restores that have moved its database aside completely. */
  readonly movedAside: readonly string[];
  /** The move of its database was interrupted. */
  readonly isHalfMoved: boolean;
}

export interface ClassifiedServer extends ServerReport, ServerData {
  /** The database that k3s would open. */
  readonly database: 'etcd' | 'sqlite' | undefined;
  /** The setting because of which it needs none. */
  readonly setting?: 'datastore-endpoint' | 'disable-etcd' | undefined;
  /** A database lies beneath the mount point of its missing disk. `database`, `member`, `ca` and `markers` leave it out. */
  readonly hasOldCopy?: true;
}

/** The one judgement of a server's report. A pure function. `has_database` in probes/start-guard.sh must agree with it. */
export function classifyServer(report: ServerReport): ClassifiedServer {
  const has = (...findings: readonly Finding[]): boolean =>
    findings.some((one) => report.found.includes(one));
  const { database, setting } = storageOf(report);
  const isRemoved = has('db/etcd/tombstone', 'logged removal');
  const datastore = isRemoved ? 'none' : datastoreOf(report);
  const isHalfMoved = has('db.fleet-next');
  const stamps = report.keptFolders.flatMap((path) => /\/db-before-restore-([\d-]+)$/.exec(path)?.[1] ?? []);
  const server = {
    ...report,
    datastore,
    database,
    setting,
    member: database === 'etcd' ? report.member : undefined,
    hasClusterFiles: has('write-ahead log', 'state.db', 'tls/server-ca.crt', 'cred/passwd', 'token'),
    movedAside: isHalfMoved ? [] : stamps,
    isHalfMoved,
  };
  const hadDatabase = report.record?.server.hadDatabase === true;
  if (setting !== undefined) {
    const state = report.ca === undefined ? 'empty' : 'current';
    // k3s keeps a backup of its member when it gets `disable-etcd`.
    return { ...server, state, datastore: datastore === 'etcd' ? 'external' : datastore };
  }
  if (hadDatabase && database !== undefined && isBeneathRecordedMount(report)) {
    const unread = { database: undefined, member: undefined, ca: undefined, markers: undefined };
    return { ...server, ...unread, hasOldCopy: true, state: 'unmounted' };
  }
  if (hadDatabase && database === undefined && !report.isRecordedMountPresent)
    return { ...server, state: 'unmounted' };
  if (isRemoved) return { ...server, state: 'removed' };
  if (database !== undefined) return { ...server, state: 'current' };
  if (!hadDatabase) return { ...server, state: 'empty' };
  return { ...server, state: datastore === 'etcd' || datastore === 'sqlite' ? 'damaged' : 'missing' };
}

/** In the order in which k3s chooses. Source: `assignManagedDriver` in pkg/cluster, `Register` and `IsInitialized` in pkg/etcd. */
function storageOf(report: ServerReport): Pick<ClassifiedServer, 'database' | 'setting'> {
  const { found, settings } = report;
  if (found.includes('db/etcd/tombstone')) return { database: undefined };
  if (found.includes('write-ahead log')) return { database: 'etcd' };
  if (settings.includes('datastore-endpoint')) return { database: undefined, setting: 'datastore-endpoint' };
  if (found.includes('state.db') && datastoreOf(report) === 'sqlite') return { database: 'sqlite' };
  return { database: undefined, setting: settings.includes('disable-etcd') ? 'disable-etcd' : undefined };
}

function datastoreOf({ found, settings, record }: ServerReport): ServerData['datastore'] {
  if (found.includes('db/etcd/member/wal')) return 'etcd';
  // On a server that had an etcd member, state.db is from before the migration, unless a restore has just written it.
  const hadEtcd = record?.server.member !== undefined && record.operation.restore?.phase !== 'restored';
  if (found.includes('state.db')) return hadEtcd ? 'etcd' : 'sqlite';
  if (found.includes('db/etcd/member')) return 'etcd';
  if (found.includes('token') && found.includes('other file'))
    return settings.includes('etcd') ? 'etcd' : 'sqlite';
  const hasToken = found.includes('token') || found.includes('node-token');
  return hasToken && found.includes('tls/server-ca.crt') ? 'external' : 'none';
}

/** Data that has moved to another path, or to a disk that is mounted further down, is not. */
function isBeneathRecordedMount({ record, realPath, mount }: ServerReport): boolean {
  const recorded = record?.server.mount ?? '/';
  return mount.length < recorded.length && `${realPath}/`.startsWith(`${recorded}/`);
}

/** Whether k3s would start as an existing etcd member. */
export function hasMemberData(data: ServerData | undefined): boolean {
  return data?.datastore === 'etcd' && ['current', 'stale', 'foreign'].includes(data.state);
}

/** Decides whether a server begins or joins a cluster. k3s ignores etcd files without a write-ahead log. */
export function startingDatastore(data: ServerData): ServerData['datastore'] {
  return data.datastore === 'etcd' && !hasMemberData(data) ? 'none' : data.datastore;
}

/** For a plan: the server after its database and its credentials were moved away or deleted. */
export function emptied(data: ServerData): ServerData {
  const gone = { token: undefined, agentToken: undefined, hasClusterFiles: false, isHalfMoved: false };
  return { ...data, ...gone, state: 'empty', datastore: 'none' };
}

/** The classified report of a server. It makes no API request, so steps may poll it. */
export const serverData = byDirectories(
  (directories, subject): Fact<ServerData> => ({
    key: `k3s:server-data:${subject}`,
    sh: reportScript(directories),
    parse: ({ stdout }) => classifyServer(reportIn(stdout, directories)),
  }),
);
