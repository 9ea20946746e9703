/** Clusters as `fleet recover` observes them. The server `sN` has its etcd member at 10.0.0.N. */
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Operation } from '../../../src/k3s/facts/cluster-record.ts';
import type { EtcdMember } from '../../../src/k3s/facts/etcd-members.ts';
import type { ServerIdentity } from '../../../src/k3s/facts/server-identity.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { findCure } from '../../../src/k3s/recovery/etcd-cure.ts';
import type { Observation, ObservedServer } from '../../../src/k3s/restore/observation.ts';
import type { RecoveryDecision } from '../../../src/k3s/restore/rules/recovery-decision.ts';
import type { EtcdFault } from '../../../src/k3s/rules/log-causes.ts';
import { recordedServer, restoreOnS1 } from '../rules/identities-of.ts';
import { serverNode } from '../rules/seen-of.ts';

export const { stamp } = restoreOnS1;

export interface Found {
  /** `away`: unreachable. `unlisted`: also not in the inventory. */
  is?: 'ready' | 'starting' | 'stopped' | 'away' | 'unlisted';
  revision?: number;
  sizeBytes?: number;
  fault?: EtcdFault;
  hasMoved?: boolean;
  isEmptied?: boolean;
  isHeld?: boolean;
  /** The servers that its etcd has as members. Default: all. */
  knows?: readonly string[];
  /** The present one first. */
  tokens?: readonly string[];
  generations?: readonly string[];
  disk?: Partial<ServerIdentity>;
}

const addressOf = (host: string): string => `10.0.0.${host.slice(1)}`;

export function memberOf(node: string, name = `${node}-00000001`): EtcdMember {
  return { id: node.slice(1), name, node, address: addressOf(node), isLearner: false };
}

export function observedOf(all: readonly Found[], operation: Operation = {}): Observation {
  const named = all.map((one, index) => ({ is: 'ready', ...one, host: `s${index + 1}` }));
  const listed = named.filter(({ is }) => is !== 'unlisted');
  const identities = listed.map(
    ({ host, is, generations: [generation = 'initial', ...ancestors] = [], isHeld = false, disk }) => {
      const server = { ...recordedServer(host, { generation, ancestors, operation }, { isHeld }), ...disk };
      return [host, is === 'away' ? undefined : server] as const;
    },
  );
  const servers = listed
    .filter(({ is }) => is !== 'away')
    .map(
      ({
        host,
        is,
        revision = 100,
        tokens: [token = 'first', ...old] = [],
        disk,
        ...more
      }): ObservedServer => {
        const isReady = is === 'ready';
        const known = more.knows ?? named.map((one) => one.host);
        return {
          host,
          node: host,
          isInstalled: disk?.isInstalled !== false,
          isStopped: is === 'stopped',
          isNodeReady: isReady,
          hasJoined: true,
          hasNodeAddress: true,
          isReady,
          token: new Secret(token),
          oldTokens: old.map((one) => ({ until: new Date(0), token: new Secret(one) })),
          health: {
            revision: is === 'stopped' ? undefined : revision,
            hasLeader: isReady,
            sizeBytes: more.sizeBytes,
            quotaBytes: 1000,
            fault: more.fault,
          },
          etcd: {
            members: known.map((node) => memberOf(node, node === host ? disk?.member : undefined)),
            isLive: isReady,
            addresses: [more.hasMoved ? `10.9.9.${host.slice(1)}` : addressOf(host)],
            movedFrom: more.hasMoved ? addressOf(host) : undefined,
          },
          movedAside: more.isEmptied ? [stamp] : [],
        };
      },
    );
  return {
    identity: identifyCluster(new Map(identities)),
    servers,
    agents: [],
    isExternal: false,
    unmanaged: [],
    stores: [],
    history: [],
    silent: listed.flatMap(({ host, is }) =>
      is === 'away' ? { host, node: host, addresses: [addressOf(host)], isServer: true } : [],
    ),
    nodes: servers.find(({ isReady }) => isReady)?.etcd.members.map(({ node }) => serverNode(node)),
  };
}

export function planOf(observed: Observation, from?: string): RecoveryDecision {
  const cure = findCure(observed, { from });
  if (cure.next !== 'recover') throw new Error(`no recovery, but ${JSON.stringify(cure)}`);
  const { plan } = cure;
  const generation = observed.identity.observed.get(plan.source)?.record?.generation ?? '';
  const nodes = observed.servers.map(({ host }) => host);
  return {
    ...plan,
    stamp,
    generation,
    nodes,
    answering: [],
    silent: [],
    reconfigured: [],
    upgraded: [],
    reloaded: [],
  };
}

export const ready: Found = {};
export const away: Found = { is: 'away' };
export const stopped: Found = { is: 'stopped' };
export const starting: Found = { is: 'starting' };
export const moved: Found = { ...starting, hasMoved: true };
export const missing: Found = { ...stopped, disk: { found: [], member: undefined } };
