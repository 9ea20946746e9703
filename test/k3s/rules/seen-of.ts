import { noContent } from '../../../src/ansible/facts/file.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import { inState, type ServerData } from '../../../src/k3s/facts/server-data.ts';
import { writtenFiles } from '../../../src/k3s/facts/written-files.ts';
import type { ConfigFiles } from '../../../src/k3s/node-view/host-settings.ts';
import { clusterToken } from './inventory-of.ts';

/** What facts say of hosts that are as they should be, for tests of steps to vary. */

export const running: InUse = {
  state: 'active',
  enabled: true,
  invocation: 'before',
  newerThanStart: [],
};
export const stopped: InUse = { ...running, state: 'inactive', invocation: '' };

/** The data of a server that never ran. */
export const noData: ServerData = {
  state: 'empty',
  unusedFiles: undefined,
  hasCredentials: false,
  token: undefined,
  running: false,
  hasClusterFiles: false,
  movedAside: [],
  isHalfMoved: false,
};
/** Of a member of etcd. */
export const member: ServerData = inState(
  { ...noData, token: new Secret(clusterToken), running: true, hasClusterFiles: true },
  { state: 'current', database: 'etcd' },
);

/** The data of a running server, by where its cluster is stored. */
export const dataOn = {
  etcd: member,
  sqlite: inState(member, { state: 'current', database: 'sqlite' }),
  external: inState(member, {
    state: 'current',
    setting: 'datastore-endpoint',
    unusedFiles: undefined,
    hasCredentials: true,
  }),
  none: inState(member, { state: 'empty', unusedFiles: undefined, hasCredentials: false }),
} satisfies Record<string, ServerData>;

/** Of a server whose join was refused. */
export const onlyCredentials: ServerData = inState(member, {
  state: 'empty',
  unusedFiles: undefined,
  hasCredentials: true,
});

/** A server as the API tells of it, with a vote in etcd. */
export function serverNode(name: string, more: Partial<K3sNode> = {}): K3sNode {
  return {
    name,
    ready: true,
    readyMessage: '',
    etcdVoter: true,
    version: 'v1.33.4+k3s1',
    unschedulable: false,
    cordonedByFleet: false,
    drainedFor: undefined,
    controlPlane: true,
    addresses: [],
    ...more,
  };
}

export function agentNode(name: string, more: Partial<K3sNode> = {}): K3sNode {
  return serverNode(name, { etcdVoter: undefined, controlPlane: false, ...more });
}

/** A server as the install script leaves it, without flags or variables. */
export const plainInstallation: Installation = {
  manager: 'systemd',
  unitPath: '/etc/systemd/system/k3s.service',
  envPath: '/etc/systemd/system/k3s.service.env',
  args: ['server'],
  env: new Map(),
  envMode: '0600',
  uninstaller: true,
  otherRole: false,
};

export const noConfigFiles: ConfigFiles = {
  config: noContent,
  parts: [],
  written: writtenFiles.parse({ code: 0, stdout: '', stderr: '' }),
};

/** A stopped server whose `db` has files, but no etcd database. */
export const uninitialized: ServerData = inState(
  { ...member, running: false },
  { state: 'damaged', unusedFiles: 'etcd', hasCredentials: true },
);

export const newTokenFacts = { seed: new Secret('seed'), binary: {} };
