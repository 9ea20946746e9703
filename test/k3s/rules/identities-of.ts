/** Servers as `serverIdentity` reports them. */
import type {
  ClusterRecord,
  Operation,
  RestoreRecord,
  RotationRecord,
} from '../../../src/k3s/facts/cluster-record.ts';
import type { ServerIdentity } from '../../../src/k3s/facts/server-identity.ts';
import type { ObservedIdentities } from '../../../src/k3s/planner/cluster-identity.ts';

export const directories = { k3sServerLocation: '/var/lib/rancher/k3s', systemdDir: '/etc/systemd/system' };

export const restoreOnS1: RestoreRecord = {
  phase: 'begun',
  stamp: '20261121-003000',
  snapshot: 'nightly-s1-1',
  on: 's1',
  generation: 'restored',
};

/** An etcd member with a record that matches its disk. */
export function recordedServer(
  host: string,
  shared: Partial<Omit<ClusterRecord, 'server'>> = {},
  own: Partial<ClusterRecord['server']> = {},
): ServerIdentity {
  const disk = { member: `${host}-00000001`, ca: 'ca', mount: '/' };
  return {
    ...disk,
    directories,
    isInstalled: true,
    hasGuard: true,
    running: true,
    found: ['db/etcd/member', 'db/etcd/member/wal', 'write-ahead log'],
    settings: [],
    token: undefined,
    keptFolders: [],
    isRecordedMountPresent: true,
    record: {
      format: 1,
      serial: 1,
      cluster: 'uid',
      datastore: 'etcd',
      generation: 'initial',
      ancestors: [],
      gone: [],
      operation: {},
      ...shared,
      server: {
        ...disk,
        dataDirectory: directories.k3sServerLocation,
        hadDatabase: true,
        isHeld: false,
        formerMembers: [],
        ...own,
      },
    },
  };
}

/** A cluster whose servers all have this operation in their records. */
export function identitiesOf(
  hosts: readonly string[],
  operation: Operation = {},
  own: Partial<ClusterRecord['server']> = {},
): ObservedIdentities {
  return new Map(hosts.map((host) => [host, recordedServer(host, { operation }, own)]));
}

/** The servers, each with these changes to its report. */
export function reporting(
  identities: ObservedIdentities,
  changes: Partial<ServerIdentity>,
): ObservedIdentities {
  return new Map([...identities].map(([host, server]) => [host, server && { ...server, ...changes }]));
}

/** One server, in this phase of a rotation that it has begun. Any other word stands for no rotation. */
export function rotating(of: RotationRecord['of'], phase: string): ObservedIdentities {
  const isOpen = phase === 'begun' || phase === 'loaded';
  return identitiesOf(['s1'], isOpen ? { rotation: { of, phase, on: 's1' } } : {});
}

/** A script that writes its record into this directory, and not into /etc of this machine. */
export function withRecordIn(directory: string, script: string): string {
  return script.replaceAll('/etc/rancher/k3s', directory);
}
