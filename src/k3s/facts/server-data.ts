import type { Fact } from '../../engine/fact.ts';
import { byDirectories, type Finding, reportIn, reportScript, type ServerReport } from './server-report.ts';

export type Database = 'etcd' | 'sqlite';

interface InEveryState extends Pick<ServerReport, 'token' | 'agentToken' | 'running'> {
  /** A database or credentials are in their usual place. */
  readonly hasClusterFiles: boolean;
  /** Stamps of restores that have moved its database aside completely. */
  readonly movedAside: readonly string[];
  /** The move of its database was interrupted. */
  readonly isHalfMoved: boolean;
}

/** A setting with which a server needs no database. */
type Setting = 'datastore-endpoint' | 'disable-etcd';

/** What a server without a usable database has on its disk. */
interface Remains {
  /** Files of a database that k3s would not open by itself. */
  readonly unusedFiles: Database | undefined;
  /** A token and a CA. Without the token, the CA is one that waits for a new cluster. */
  readonly hasCredentials: boolean;
}

/**
 * - `current`: the data of the cluster, or the credentials for a database elsewhere.
 * - `stale`: a restore or a reset has superseded its data.
 * - `foreign`: its data is of another cluster, or of a generation that is neither older nor newer.
 *
 * One server alone cannot show `stale` or `foreign`: `identifyCluster` finds them by comparing the servers that have data.
 */
type StateWithData = 'current' | 'stale' | 'foreign';

interface WithDatabase {
  readonly state: StateWithData;
  /** The database that k3s would open. */
  readonly database: Database;
}

interface WithDatabaseElsewhere extends Remains {
  readonly state: StateWithData;
  readonly setting: Setting;
}

/** No database, and no record of one. A first start or a join that has failed leaves files. */
interface Empty extends Remains {
  readonly state: 'empty';
  readonly setting?: Setting;
}

/** etcd has removed its member. k3s puts the data aside at its next start. */
interface Removed {
  readonly state: 'removed';
  /** Set while only the log shows the removal: k3s opens the database until it has a tombstone. */
  readonly database?: 'etcd' | undefined;
}

/** It had a database, and only files that k3s would not start with are left. */
interface Damaged extends Remains {
  readonly state: 'damaged';
  readonly unusedFiles: Database;
}

/** It had a database, and nothing of it is left. */
interface Missing extends Pick<Remains, 'hasCredentials'> {
  readonly state: 'missing';
}

/** The disk that had its database is not mounted. */
interface Unmounted extends Remains {
  readonly state: 'unmounted';
  /** A database lies beneath the mount point. `member`, `ca` and `markers` of the report leave it out. */
  readonly hasOldCopy: boolean;
}

/** A field of another state can be read without narrowing, but never set. */
type Exclusive<State> = State extends unknown
  ? State & {
      readonly [Field in Exclude<
        keyof Remains | 'database' | 'setting' | 'hasOldCopy',
        keyof State
      >]?: undefined;
    }
  : never;

type StateOfData = Exclusive<
  WithDatabase | WithDatabaseElsewhere | Empty | Removed | Damaged | Missing | Unmounted
>;

/** What steps read, and predict, of the data of a server. */
export type ServerData = InEveryState & StateOfData;

export type DataState = ServerData['state'];

export type ClassifiedServer = ServerReport & ServerData;

/** The one judgement of a server's report. A pure function. `has_database` in probes/start-guard.sh must agree with it. */
export function classifyServer(report: ServerReport): ClassifiedServer {
  const data = stateOf(report);
  const isHalfMoved = has(report, 'db.fleet-next');
  const stamps = report.keptFolders.flatMap((path) => /\/db-before-restore-([\d-]+)$/.exec(path)?.[1] ?? []);
  return {
    ...report,
    ...(data.hasOldCopy ? { ca: undefined, markers: undefined } : {}),
    member: data.database === 'etcd' ? report.member : undefined,
    hasClusterFiles: has(report, 'write-ahead log', 'state.db', 'tls/server-ca.crt', 'cred/passwd', 'token'),
    movedAside: isHalfMoved ? [] : stamps,
    isHalfMoved,
    ...data,
  };
}

function has({ found }: ServerReport, ...findings: readonly Finding[]): boolean {
  return findings.some((one) => found.includes(one));
}

function stateOf(report: ServerReport): StateOfData {
  const { database, setting } = storageOf(report);
  const isRemoved = has(report, 'db/etcd/tombstone', 'logged removal');
  const unusedFiles = isRemoved ? undefined : kindOfFiles(report);
  const hasCredentials = !isRemoved && has(report, 'token', 'node-token') && has(report, 'tls/server-ca.crt');
  const remains = { unusedFiles, hasCredentials };
  if (setting !== undefined)
    return report.ca === undefined
      ? { state: 'empty', setting, ...remains }
      : { state: 'current', setting, ...remains };
  const hadDatabase = report.record?.server.hadDatabase === true;
  const hasOldCopy = database !== undefined && isBeneathRecordedMount(report);
  if (hadDatabase && (hasOldCopy || (database === undefined && !report.isRecordedMountPresent)))
    return { state: 'unmounted', hasOldCopy, ...remains };
  if (isRemoved) return { state: 'removed', database: database === 'etcd' ? database : undefined };
  if (database !== undefined) return { state: 'current', database };
  if (!hadDatabase) return { state: 'empty', ...remains };
  return unusedFiles === undefined
    ? { state: 'missing', hasCredentials }
    : { state: 'damaged', unusedFiles, hasCredentials };
}

/** In the order in which k3s chooses. Source: `assignManagedDriver` in pkg/cluster, `Register` and `IsInitialized` in pkg/etcd. */
function storageOf(report: ServerReport): { readonly database?: Database; readonly setting?: Setting } {
  const { found, settings } = report;
  if (found.includes('db/etcd/tombstone')) return {};
  if (found.includes('write-ahead log')) return { database: 'etcd' };
  if (settings.includes('datastore-endpoint')) return { setting: 'datastore-endpoint' };
  if (found.includes('state.db') && kindOfFiles(report) === 'sqlite') return { database: 'sqlite' };
  return settings.includes('disable-etcd') ? { setting: 'disable-etcd' } : {};
}

function kindOfFiles({ found, settings, record }: ServerReport): Database | undefined {
  if (found.includes('db/etcd/member/wal')) return 'etcd';
  // On a server that had an etcd member, state.db is from before the migration, unless a restore has just written it.
  const hadEtcd = record?.server.member !== undefined && record.operation.restore?.phase !== 'restored';
  if (found.includes('state.db')) return hadEtcd ? 'etcd' : 'sqlite';
  if (found.includes('db/etcd/member')) return 'etcd';
  if (found.includes('token') && found.includes('other file'))
    return settings.includes('etcd') ? 'etcd' : 'sqlite';
  return undefined;
}

/** Data that has moved to another path, or to a disk that is mounted further down, is not. */
function isBeneathRecordedMount({ record, realPath, mount }: ServerReport): boolean {
  const recorded = record?.server.mount ?? '/';
  return mount.length < recorded.length && `${realPath}/`.startsWith(`${recorded}/`);
}

/** The database with which k3s would start as a part of its cluster. */
export function usableDatabase(data: ServerData | undefined): Database | undefined {
  return data?.state === 'removed' ? undefined : data?.database;
}

/** Whether k3s would start as an existing etcd member. */
export function hasMemberData(data: ServerData | undefined): boolean {
  return usableDatabase(data) === 'etcd';
}

/**
 * Whether it has the files of an etcd member, usable or not. A removed member does not count, nor does the backup that k3s keeps when it
 * gets `disable-etcd`.
 */
export function hasEtcdFiles(data: ServerData | undefined): boolean {
  return hasMemberData(data) || (data?.unusedFiles === 'etcd' && data.setting === undefined);
}

/** Whether it has the files of SQLite, usable or not. They count beside `datastore-endpoint`, which may name them or be a mistake. */
export function hasSqliteFiles(data: ServerData | undefined): boolean {
  return data?.database === 'sqlite' || data?.unusedFiles === 'sqlite';
}

/**
 * Whether it has nothing that binds it to the token, the version or the settings of a cluster, so that it can join like a new host.
 * It may still have had a database, so this does not show that no cluster exists: see `hasLostDatabase`.
 */
export function isBlank(data: ServerData): boolean {
  switch (data.state) {
    case 'current':
    case 'stale':
    case 'foreign':
      // With `ca_dir`, a server of an external database has a CA before its first start.
      return data.database === undefined && !hasRemains(data);
    case 'damaged':
      return false;
    case 'removed':
      return true;
    case 'empty':
    case 'missing':
    case 'unmounted':
      return !hasRemains(data);
  }
}

function hasRemains({ unusedFiles, hasCredentials }: ServerData): boolean {
  return unusedFiles !== undefined || hasCredentials === true;
}

/** Whether it had a database, and has none that it can use. */
export function hasLostDatabase({ state }: ServerData): boolean {
  return state === 'removed' || state === 'damaged' || state === 'missing' || state === 'unmounted';
}

/** Whether it has a cluster's credentials, but no files of its database: that is elsewhere or lost, or the join was refused. */
export function hasOnlyCredentials(data: ServerData | undefined): boolean {
  return data !== undefined && !isBlank(data) && !hasEtcdFiles(data) && !hasSqliteFiles(data);
}

/** Decides whether a server begins or joins a cluster. k3s ignores etcd files without a write-ahead log. */
export function startingDatastore(data: ServerData): Database | 'external' | 'none' {
  if (hasMemberData(data)) return 'etcd';
  if (hasSqliteFiles(data)) return 'sqlite';
  return hasOnlyCredentials(data) ? 'external' : 'none';
}

/** The server after a comparison with the others. One without data keeps its state. */
export function comparedAs<Server extends ServerData>(server: Server, state: StateWithData): Server {
  const hasData = server.database !== undefined || (server.setting !== undefined && server.state !== 'empty');
  return hasData ? { ...server, state } : server;
}

/** For a plan: the server in another state, without the fields of its present one. */
export function inState(data: ServerData, next: StateOfData): ServerData {
  const { token, agentToken, running, hasClusterFiles, movedAside, isHalfMoved } = data;
  return { token, agentToken, running, hasClusterFiles, movedAside, isHalfMoved, ...next };
}

/** For a plan: the server after its database and its credentials were moved away or deleted. */
export function emptied(data: ServerData): ServerData {
  const gone = { token: undefined, agentToken: undefined, hasClusterFiles: false, isHalfMoved: false };
  return inState({ ...data, ...gone }, { state: 'empty', unusedFiles: undefined, hasCredentials: false });
}

/** The classified report of a server. It makes no API request, so steps may poll it. */
export const serverData = byDirectories(
  (directories, subject): Fact<ServerData> => ({
    key: `k3s:server-data:${subject}`,
    sh: reportScript(directories),
    parse: ({ stdout }) => classifyServer(reportIn(stdout, directories)),
  }),
);
