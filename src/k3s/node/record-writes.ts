import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { askEach, type EachQuery } from '../../engine/fact.ts';
import { type ClusterRecord, holdsServers } from '../facts/cluster-record.ts';
import { markerPaths } from '../facts/earlier-markers.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { guardPath, installGuard, removeGuard, replaceFileFunction } from '../facts/start-guard.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { ClusterIdentity, ObservedIdentities } from '../planner/cluster-identity.ts';
import { desiredRecord, type RecordChanges, recordChanges } from '../planner/desired-records.ts';
import { clusterRecordPath } from '../rules/paths.ts';

/** The query and the actions with which steps read and write the cluster record. */

export function askIdentities({
  servers,
  peer,
}: Pick<K3sNodeView, 'servers' | 'peer'>): EachQuery<ObservedIdentities> {
  return askEach(servers, (server) => serverIdentity(peer(server).settings));
}

export function recordOf(identity: ClusterIdentity, host: string): ClusterRecord | undefined {
  const server = identity.servers.find((one) => one.host === host);
  return server && desiredRecord(identity, server);
}

/** Gives a server this record with its guard, or takes both away. The script exits on failure. */
function recordScript(
  { observed }: ClusterIdentity,
  host: string,
  record: ClusterRecord | undefined,
): ShellScript {
  const server = observed.get(host);
  if (server === undefined) return sh`:`;
  const { k3sServerLocation, systemdDir } = server.directories;
  if (record === undefined)
    return sh`rm -f ${clusterRecordPath} ${guardPath} || exit 1
${removeGuard(systemdDir)}`;
  return lines(
    replaceFileFunction,
    ...(server.hasGuard ? [] : [installGuard(systemdDir)]),
    sh`printf '%s\\n' ${JSON.stringify(record, undefined, 2)} | replace_file ${clusterRecordPath} 0600 || exit 1`,
    ...(server.markers === undefined ? [] : [sh`rm -f ${[...markerPaths(k3sServerLocation)]} || exit 1`]),
  );
}

export function recordAction(
  identity: ClusterIdentity,
  host: string,
  record: ClusterRecord | undefined,
): Run {
  return {
    kind: 'run',
    what: `write the cluster record on ${host}`,
    danger: 'none',
    script: recordScript(identity, host, record),
  };
}

/** The actions of a step that write records, and its `after` for `askIdentities`. */
export interface RecordWrites {
  readonly actions: readonly Run[];
  readonly identities: ObservedIdentities;
}

/** @param own the host of the step, whose record is written first */
export function writeRecords(
  identity: ClusterIdentity,
  own: string,
  changes: RecordChanges = recordChanges(identity),
): RecordWrites {
  const actions = [...changes]
    .sort(([a], [b]) => Number(b === own) - Number(a === own))
    .map(([host, record]) => ({
      ...recordAction(identity, host, record),
      ...(host === own ? {} : { host }),
    }));
  const identities = [...identity.observed].map(([host, server]) => {
    const written = { record: changes.get(host), hasGuard: true, markers: undefined, unreadable: undefined };
    return [host, server && changes.has(host) ? { ...server, ...written } : server] as const;
  });
  return { actions, identities: new Map(identities) };
}

/** The script that changes the operation on one server, for a job that must record its own outcome. The other servers follow later. */
export function ownRecordScript(identity: ClusterIdentity, host: string): ShellScript {
  return recordScript(identity, host, recordOf(identity, host));
}

/** Keeps k3s on one server from starting, if the open operation is going to replace its data or binary. */
export function holdServer(identity: ClusterIdentity, host: string): RecordWrites {
  const record = recordOf(identity, host);
  const isNeeded =
    holdsServers(identity.shared.operation) && identity.observed.get(host)?.record?.server.isHeld !== true;
  const held =
    isNeeded && record ? [[host, { ...record, server: { ...record.server, isHeld: true } }] as const] : [];
  return writeRecords(identity, host, new Map(held));
}
