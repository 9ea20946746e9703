import type { ClusterPlan } from '../../../../src/k3s/planner/cluster-plan.ts';
import { quorumOf } from '../../../../src/k3s/rules/quorum.ts';
import { disturbed, type Ending, quiet, run } from './engine.ts';
import { Tape } from './tape.ts';
import { desiredOf, hostsOf, pendingOf, type Request } from './wish.ts';
import { Broken, type Cluster, minorOf, type Role, releases, World } from './world.ts';

/** What happened in one sequence, for the counts that show what was covered. */
export interface Story {
  readonly endings: string[];
}

const servers = ['s1', 's2', 's3', 's4', 's5', 's6', 's7'] as const;
const agents = ['a1', 'a2', 'a3', 'a4', 'a5'] as const;

/**
 * One sequence: a cluster, or none yet; then a few rounds in each of which something happens, somebody edits the inventory,
 * and fleet runs, while things go wrong. In the end all is quiet, and fleet must bring about what the inventory says, or say
 * why it cannot.
 * @throws Broken where something came about that fleet promises will not
 */
export function play(
  bytes: ArrayLike<number>,
  watch?: (world: World, request: Request, plan: ClusterPlan) => void,
): Story {
  const tape = new Tape(bytes);
  const world = new World();
  const request = beginning(tape, world);
  const endings: string[] = [];
  const observed = watch && ((plan: ClusterPlan) => watch(world, request, plan));
  const rounds = 1 + tape.below(4);
  const disturbance = disturbed(tape, (now) => happen(tape, now, request));
  for (let round = 0; round < rounds && !tape.ended; round += 1) {
    if (tape.percent(60)) edit(tape, world, request);
    if (tape.percent(50)) happen(tape, world, request);
    if (tape.percent(15)) happen(tape, world, request);
    request.policy = policyOf(tape, request);
    const ending = run(world, request, disturbance, observed);
    endings.push(told(ending));
    world.pass();
  }
  endings.push(calm(world, request, observed));
  return { endings };
}

function told(ending: Ending): string {
  return ending.kind === 'refused' ? ending.refusal.code : ending.kind;
}

/** Nothing yet; or a cluster that runs as the inventory says. */
function beginning(tape: Tape, world: World): Request {
  const kind = tape.below(8);
  const count = [1, 3, 3, 1, 2, 5, 4, 7][tape.below(8)] ?? 1;
  const request: Request = {
    servers: servers.slice(0, count),
    agents: agents.slice(0, tape.below(6)),
    release: [1, 0, 2, 3][tape.below(4)] ?? 1,
    config: 0,
    live: 0,
    isExternal: kind === 7 || kind === 6,
    policy: calmPolicy,
  };
  if (kind >= 2 && kind !== 7) found(world, request);
  return request;
}

export function found(world: World, request: Request): void {
  const cluster = world.newCluster();
  if (request.isExternal) world.database = cluster;
  for (const name of hostsOf(request)) {
    const role: Role = request.servers.includes(name) ? 'server' : 'agent';
    const machine = world.machine(name);
    Object.assign(machine, {
      installed: role,
      binary: request.release,
      ran: request.release,
      started: true,
      cluster,
      known: true,
    });
    if (role === 'server')
      machine.data = request.isExternal ? 'external' : request.servers.length > 1 ? 'etcd' : 'sqlite';
    if (machine.data === 'etcd') cluster.members.set(name, 'voter');
    cluster.nodes.set(name, { role, version: request.release, cordon: undefined });
  }
}

export const calmPolicy: Request['policy'] = {
  agentBatch: '50%',
  maxUnavailable: '100%',
  tolerateDown: true,
  forceBootstrap: false,
  canary: [],
  limit: undefined,
};

function policyOf(tape: Tape, request: Request): Request['policy'] {
  const hosts = hostsOf(request);
  return {
    agentBatch: tape.one([1, 2, '25%', '100%']) ?? 1,
    maxUnavailable: tape.one([1, 2, '34%', 0, '100%']) ?? 1,
    tolerateDown: tape.percent(60),
    forceBootstrap: tape.percent(2),
    canary: tape.percent(25) ? [tape.one(hosts) ?? ''] : [],
    limit: tape.percent(15) ? hosts.filter(() => tape.percent(50)) : undefined,
  };
}

/** Somebody edits the inventory. */
function edit(tape: Tape, world: World, request: Request): void {
  switch (tape.below(11)) {
    case 0:
      request.config += 1;
      return;
    case 1:
    case 2:
    case 3: {
      // Mostly the next release, at times any.
      request.release = tape.percent(25)
        ? tape.below(releases.length)
        : Math.min(request.release + 1, releases.length - 1);
      return;
    }
    case 4:
      request.live += 1;
      return;
    case 5: {
      const free = servers.find((name) => !hostsOf(request).includes(name));
      if (free !== undefined) request.servers.splice(tape.below(request.servers.length + 1), 0, free);
      return;
    }
    case 6: {
      const free = agents.find((name) => !hostsOf(request).includes(name));
      if (free !== undefined) request.agents.push(free);
      return;
    }
    case 7:
      if (request.agents.length > 0) request.agents.splice(tape.below(request.agents.length), 1);
      return;
    case 8:
      if (request.servers.length > 1) request.servers.splice(tape.below(request.servers.length), 1);
      return;
    case 9: {
      const [moved] =
        request.servers.length > 1 ? request.servers.splice(tape.below(request.servers.length), 1) : [];
      if (moved !== undefined) request.agents.push(moved);
      return;
    }
    case 10: {
      const [moved] =
        request.agents.length > 0 ? request.agents.splice(tape.below(request.agents.length), 1) : [];
      if (moved !== undefined) request.servers.unshift(moved);
      // Both at once: the two swap.
      const [other] = request.servers.length > 1 && tape.percent(30) ? request.servers.splice(1, 1) : [];
      if (other !== undefined) request.agents.push(other);
      return;
    }
  }
  world.pass();
}

/** Something happens to a machine, or an operator does something. */
function happen(tape: Tape, world: World, request: Request): void {
  const machine = world.machine(tape.one(hostsOf(request)) ?? 's1');
  world.events += 1;
  switch (tape.below(14)) {
    case 0:
      machine.reachable = !machine.reachable;
      return;
    case 1:
    case 2:
      world.powerOff(machine);
      return;
    case 3:
    case 4:
      world.powerOn(machine, tape.below(10));
      return;
    case 5:
      world.wipe(machine);
      return;
    case 6: {
      const node = machine.cluster?.nodes.get(machine.name);
      if (node !== undefined)
        node.cordon = node.cordon === 'operator' ? undefined : (node.cordon ?? 'operator');
      return;
    }
    case 7:
      if (machine.started) world.stop(machine);
      return;
    case 8:
      if (machine.started) world.start(machine, tape.below(10));
      return;
    case 9:
      machine.cut = !machine.cut;
      machine.reachable = !machine.cut;
      return;
    case 10: {
      const { cluster } = machine;
      // etcd does not let itself be taken out of its quorum.
      if (cluster === undefined || world.voters(cluster).length < 3 || !world.serves(cluster)) return;
      if (cluster.members.has(machine.name) && world.canSpare(cluster, machine.name))
        world.deleteNode(cluster, machine.name);
      return;
    }
    case 11:
      // A power cut, of all there is.
      for (const each of world.machines.values()) {
        world.powerOff(each);
        world.powerOn(each, tape.below(4));
      }
      return;
    case 12:
      for (const name of request.servers) world.stop(world.machine(name));
      return;
    case 13:
      world.pass();
      return;
  }
}

/** Everything answers again and nobody interferes: within two runs all is as the inventory says, or the refusal is right. */
function calm(world: World, request: Request, observed?: (plan: ClusterPlan) => void): string {
  for (const machine of world.machines.values()) {
    machine.reachable = true;
    machine.cut = false;
    world.powerOn(machine, 0);
  }
  for (let moment = 0; moment < 12; moment += 1) world.pass();
  request.policy = calmPolicy;
  let ending = run(world, request, quiet, observed);
  for (let again = 0; again < 3 && ending.kind !== 'done'; again += 1) {
    if (ending.kind === 'refused') relent(world, request, ending.refusal.code);
    for (let moment = 0; moment < 12; moment += 1) world.pass();
    ending = run(world, request, quiet, observed);
  }
  if (ending.kind === 'refused') {
    const { code, message } = ending.refusal;
    if (!isJustified(code, world, request)) throw new Broken(`refused without need: ${code}: ${message}`);
    return `in the end ${code}`;
  }
  if (ending.kind === 'failed') {
    if (!isStuck(world, request)) throw new Broken('a quiet run fails again and again');
    return 'in the end stuck';
  }
  whatIsMissing(world, request);
  return 'in the end done';
}

/** A person who reads the refusal does what it says. */
function relent(world: World, request: Request, code: string): void {
  const cluster = holding(world, request);
  const running = [...world.machines.values()].filter(
    (one) => one.cluster === cluster && one.data !== 'none',
  );
  if (['MINOR_SKIPPED', 'MINOR_DOWNGRADE', 'AGENT_NEWER', 'AGENT_TOO_OLD'].includes(code)) {
    const newest = Math.max(...running.map(({ ran }) => ran ?? 0));
    if (running.length > 0) request.release = newest;
  }
  if (code === 'API_SILENT') for (const name of request.servers) world.stop(world.machine(name));
  if ((code === 'QUORUM_AT_RISK' || code === 'MEMBER_NOT_WELL') && cluster !== undefined) {
    for (const name of [...cluster.members.keys()]) {
      const machine = world.machine(name);
      const isGone = machine.data === 'none' || (request.agents.includes(name) && !world.isAlive(machine));
      if (!isGone || !world.canSpare(cluster, name)) continue;
      world.deleteNode(cluster, name);
      world.uninstall(machine);
    }
  }
  if (code === 'QUORUM_LOST' || code === 'LAST_SERVER' || code === 'AGENT_NEWER') {
    for (const { name, installed } of running) {
      if (installed !== 'server' || !request.agents.includes(name)) continue;
      request.agents.splice(request.agents.indexOf(name), 1);
      request.servers.push(name);
    }
  }
}

function holding(world: World, request: Request): Cluster | undefined {
  for (const name of hostsOf(request)) {
    const { data, cluster } = world.machine(name);
    if (data !== 'none' && cluster !== undefined) return cluster;
  }
  return undefined;
}

function isJustified(code: string, world: World, request: Request): boolean {
  const cluster = holding(world, request);
  if (cluster === undefined) return code === 'CLUSTER_ELSEWHERE';
  const clusters = new Set(
    hostsOf(request).flatMap((name) => {
      const { data, cluster: own } = world.machine(name);
      return data === 'none' || own === undefined ? [] : [own];
    }),
  );
  if (code === 'TWO_CLUSTERS' || code === 'OWN_DATA') return clusters.size > 1;
  const voters = world.voters(cluster);
  const back = voters.filter((name) => {
    const machine = world.machine(name);
    const holds = machine.data === 'etcd' && machine.cluster === cluster;
    return holds && (request.servers.includes(name) || world.isAlive(machine));
  });
  const isLost = voters.length > 0 && back.length < quorumOf(voters.length);
  if (code === 'QUORUM_LOST') return isLost;
  if (code === 'QUORUM_AT_RISK' || code === 'MEMBER_NOT_WELL')
    return isLost || hasDeadStranger(world, request, cluster);
  const lagging = [...cluster.nodes].some(
    ([name, { role, version }]) =>
      role === 'server' && !request.servers.includes(name) && version < request.release,
  );
  // A server outside of the inventory keeps its old release, also after it was switched off.
  if (code === 'AGENT_NEWER') return lagging;
  if (code === 'MINOR_SKIPPED') return lagging || isTornApart(world, cluster);
  if (code === 'AGENT_TOO_OLD')
    return hostsOf(request).some(
      (name) => minorOf(request.release) - minorOf(world.machine(name).ran ?? 0) > 3,
    );
  if (code === 'MINOR_DOWNGRADE')
    return hostsOf(request).some((name) => (world.machine(name).ran ?? 0) > request.release);
  return false;
}

function isTornApart(world: World, cluster: Cluster): boolean {
  const ran = [...world.machines.values()].flatMap((one) =>
    one.cluster === cluster && one.data !== 'none' ? [minorOf(one.ran ?? 0)] : [],
  );
  return Math.max(...ran) - Math.min(...ran) > 1;
}

function hasDeadStranger(world: World, request: Request, cluster: Cluster): boolean {
  return [...cluster.members.keys()].some(
    (name) => !hostsOf(request).includes(name) && !world.votes(world.machine(name), cluster),
  );
}

/** Without disturbance a run may only fail if etcd waits for a learner outside of the inventory, or if the quorum is lost. */
function isStuck(world: World, request: Request): boolean {
  const cluster = holding(world, request);
  if (cluster === undefined) return false;
  return isJustified('QUORUM_LOST', world, request) || hasDeadStranger(world, request, cluster);
}

function whatIsMissing(world: World, request: Request): void {
  const cluster = holding(world, request);
  const complaints: string[] = [];
  const desired = desiredOf(request, world);
  for (const name of hostsOf(request)) {
    const machine = world.machine(name);
    const pending = pendingOf(request, world, machine);
    if (pending !== 'nothing') complaints.push(`${name} has ${pending} pending`);
    if (machine.cluster !== cluster) complaints.push(`${name} is in another cluster`);
    if (cluster?.nodes.get(name)?.cordon === 'fleet') complaints.push(`${name} is left cordoned`);
    if (cluster !== undefined && !world.isReady(machine, cluster)) complaints.push(`${name} is not ready`);
    if (
      desired.datastore === 'etcd' &&
      request.servers.includes(name) &&
      cluster?.members.get(name) !== 'voter'
    )
      complaints.push(`${name} is no voter`);
    if (request.agents.includes(name) && cluster?.members.has(name) === true)
      complaints.push(`${name} is still a member`);
  }
  if (complaints.length > 0) throw new Broken(`done, but ${complaints.join(', ')}`);
}
