import type { ClusterWave, DisruptiveEffect, Gate, WaveImpact, WaveKind } from './cluster-plan.ts';
import { type ClusterView, hasExpired, hostsOf, isHealthy, type NodeView } from './cluster-view.ts';
import type { Members } from './may-server-stop.ts';

export function noDisruption(reason?: string): WaveImpact {
  return { disruption: reason === undefined ? 'none' : `none: ${reason}`, harmless: true };
}

/** When the API of a server is away. A reboot can take minutes. */
export function outageOf(effect: DisruptiveEffect | undefined): string {
  if (effect === 'undeclared') return 'if k3s restarts';
  return effect === 'reboot' ? 'during the reboot' : 'for some seconds';
}

/** The waves planned so far, and the predicted state of the servers after them. Each wave's gates verify the prediction. */
export class WaveBuilder {
  readonly waves: ClusterWave[] = [];
  readonly apis: Set<string>;
  #members: Map<string, boolean>;
  readonly #view: ClusterView;

  constructor(view: ClusterView) {
    this.#view = view;
    this.#members = new Map(membersOf(view));
    this.apis = new Set(hostsOf(view.servers.filter((server) => isHealthy(view, server))));
  }

  get members(): Members {
    return this.#members;
  }

  /** Whether a wave already changes this server. */
  has({ host }: NodeView): boolean {
    return this.waves.some(({ hosts }) => hosts.includes(host));
  }

  /** Adds a wave that changes `servers`, after which all `awaited` servers are healthy. */
  up(
    kind: WaveKind,
    servers: readonly NodeView[],
    because: string,
    impact: WaveImpact,
    awaited: readonly NodeView[] = servers,
  ): void {
    const votes =
      this.#view.desired.datastore === 'etcd' ? awaited.filter((one) => one.desired.holdsEtcd) : [];
    for (const one of awaited) this.apis.add(one.host);
    for (const { desired } of votes) this.#members.set(desired.nodeName, true);
    const gates: Gate[] = [{ kind: 'ready', hosts: hostsOf(awaited) }];
    if (votes.length > 0) gates.push({ kind: 'voter', hosts: hostsOf(votes) });
    gates.push({ kind: 'api', servers: this.#inOrder() });
    this.waves.push({ kind, hosts: hostsOf(servers), because, gates, ...impact });
  }

  /** A running member votes again once its quorum is back. */
  votesAgain({ desired }: NodeView): void {
    this.#members.set(desired.nodeName, true);
  }

  /** Adds a wave in which a server becomes an agent and its etcd member is removed. */
  down(server: NodeView, because: string, disruption: string): void {
    this.#members.delete(server.desired.nodeName);
    const gates: Gate[] = [
      { kind: 'ready', hosts: [server.host] },
      { kind: 'api', servers: this.#inOrder() },
    ];
    this.waves.push({ kind: 'convert', hosts: [server.host], because, gates, disruption });
  }

  #inOrder(): string[] {
    return hostsOf(this.#view.servers).filter((host) => this.apis.has(host));
  }
}

/** The members according to the Node objects and the hosts themselves, which know earlier that k3s has stopped. */
function membersOf(view: ClusterView): Members {
  const members = new Map<string, boolean>();
  const hosts = new Map([...view.servers, ...view.agents].map((one) => [one.desired.nodeName, one]));
  for (const node of view.nodes ?? []) {
    if (node.etcdVoter === undefined) continue;
    const host = hosts.get(node.name);
    // An unmanaged node cannot be queried over SSH.
    members.set(node.name, host === undefined ? node.ready && node.etcdVoter : isVoting(view, host));
  }
  for (const [name, host] of hosts) {
    if (host.observed?.data === 'etcd' && !members.has(name) && !isTakenOut(view, host))
      members.set(name, isVoting(view, host));
  }
  return members;
}

/** A server that becomes an agent loses its Node and its member before its data. An earlier run may have ended in between. */
function isTakenOut(view: ClusterView, { desired, node }: NodeView): boolean {
  return desired.role === 'agent' && view.nodes !== undefined && node === undefined;
}

function isVoting(view: ClusterView, host: NodeView): boolean {
  if (host.observed?.data !== 'etcd') return false;
  // If every server rejects fleet, no vote can be read before the first restart.
  if (hasExpired(host)) return view.nodes === undefined || host.node?.etcdVoter === true;
  return host.node?.etcdVoter === true && isHealthy(view, host);
}
