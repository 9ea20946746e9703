import type {
  DesiredCluster,
  DesiredNode,
  ObservedCluster,
  ObservedHost,
  ObservedNode,
  PendingWork,
  Policy,
} from '../../../../src/k3s/planner/cluster-plan.ts';
import { type Cluster, type Machine, type Role, releases, type World } from './world.ts';

/** The inventory as it is written now, and with what the next run is called. */
export interface Request {
  readonly servers: string[];
  readonly agents: string[];
  release: number;
  config: number;
  live: number;
  isExternal: boolean;
  policy: Policy;
}

export function desiredOf(request: Request, world: World): DesiredCluster {
  const node =
    (role: Role) =>
    (host: string): DesiredNode => ({
      host,
      nodeName: host,
      role,
      version: releases[request.release],
      holdsEtcd: role === 'server' && !request.isExternal,
    });
  const hasEtcd =
    request.servers.length > 1 || request.servers.some((name) => world.machine(name).data === 'etcd');
  return {
    servers: request.servers.map(node('server')),
    agents: request.agents.map(node('agent')),
    datastore: request.isExternal ? 'external' : hasEtcd ? 'etcd' : 'sqlite',
  };
}

export function hostsOf(request: Request): string[] {
  return [...request.servers, ...request.agents];
}

export function roleOf(request: Request, name: string): Role {
  return request.servers.includes(name) ? 'server' : 'agent';
}

/** What the steps of a host would do now. */
export function pendingOf(request: Request, world: World, machine: Machine): PendingWork {
  const role = roleOf(request, machine.name);
  const needsRestart =
    machine.installed !== role ||
    !machine.started ||
    (role === 'server' && machine.data === 'none') ||
    (role === 'server' && machine.data === 'sqlite' && request.servers.length > 1) ||
    machine.ran !== request.release ||
    machine.binary !== request.release ||
    machine.config !== request.config ||
    machine.runsConfig !== request.config ||
    (role === 'agent' && machine.cluster !== clusterOf(request, world));
  if (needsRestart) return 'restart';
  const isCordoned = machine.cluster?.nodes.get(machine.name)?.cordon === 'fleet';
  return machine.live !== request.live || isCordoned || !isUp(world, machine) ? 'live' : 'nothing';
}

/** Whether systemd calls the service active: it told that it is ready. */
export function isUp(world: World, machine: Machine): boolean {
  if (machine.installed === 'server') return world.answers(machine);
  return machine.cluster !== undefined && world.isReady(machine, machine.cluster);
}

/** The cluster that the servers of the inventory hold. */
export function clusterOf(request: Request, world: World): Cluster | undefined {
  for (const name of request.servers) {
    const machine = world.machine(name);
    if (machine.data !== 'none' && machine.cluster !== undefined) return machine.cluster;
  }
  return request.isExternal ? world.database : undefined;
}

/** What a run finds out before it plans. The API's word on who is Ready lags behind; a host's own does not. */
export function observe(request: Request, world: World): ObservedCluster {
  const hosts = new Map<string, ObservedHost>();
  const readyApis: string[] = [];
  let api: Machine | undefined;
  for (const name of hostsOf(request)) {
    const machine = world.machine(name);
    if (!machine.on || !machine.reachable) continue;
    hosts.set(name, seenOf(request, world, machine));
    if (!world.answers(machine)) continue;
    if (request.servers.includes(name)) readyApis.push(name);
    api ??= machine;
  }
  const nodes = api?.cluster && nodesOf(request, world, api.cluster);
  for (const machine of world.machines.values()) machine.justDied = false;
  return { hosts, nodes, readyApis };
}

function seenOf(request: Request, world: World, machine: Machine): ObservedHost {
  const runs = world.isAlive(machine);
  const version = machine.ran === undefined ? undefined : releases[machine.ran];
  return {
    installedRole: machine.installed,
    service:
      machine.installed === undefined
        ? 'absent'
        : !runs
          ? 'inactive'
          : isUp(world, machine)
            ? 'active'
            : 'activating',
    runningVersion: runs ? version : undefined,
    lastVersion: version,
    data: machine.data,
    caHash: machine.data === 'none' ? undefined : machine.cluster?.ca,
    pending: pendingOf(request, world, machine),
  };
}

function nodesOf(request: Request, world: World, cluster: Cluster): ObservedNode[] {
  const listed = new Set(hostsOf(request));
  return [...cluster.nodes].map(([name, node]) => {
    const machine = world.machine(name);
    const isBelieved = machine.justDied && listed.has(name);
    const kind = cluster.members.get(name);
    return {
      name,
      ready: isBelieved || world.isReady(machine, cluster),
      etcdVoter:
        kind === undefined
          ? undefined
          : kind === 'voter' && (isBelieved || world.isToldToVote(machine, cluster)),
      version: releases[node.version] ?? '',
      role: node.role,
      unschedulable: node.cordon !== undefined,
      cordonedByFleet: node.cordon === 'fleet',
    };
  });
}
