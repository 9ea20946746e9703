import type { FleetError, Problem } from '../../core/errors.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import {
  backupAgeProblem,
  backupRecord,
  clusterCreation,
  type LastBackup,
  lastBackupOf,
  newestBackup,
} from '../backups/last-backup.ts';
import type { SharedRecord } from '../facts/cluster-record.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { selinuxProblems } from '../host/selinux-problems.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { type PodNetworkResult, testPodNetwork } from '../network/probe/pod-network-test.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { podNetworkRequest } from '../operation/pod-network.ts';
import type { HostQueries, QueryResult } from '../operation/query-hosts.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import { agentTokenNotSaved } from '../preflight/error-codes.ts';
import { basicFacts, observationOf } from '../restore/observation.ts';
import type { Role } from '../rules/paths.ts';
import { scheduleError } from '../snapshots/schedule-failure.ts';
import { newestDirectories, savedDirectories } from '../volumes/facts/saved-directories.ts';
import { agentFacts, missingNodeWarnings, movedDataWarnings, serverTokenWarnings } from './agent-warnings.ts';
import { type ApiAddress, apiAddress, vipFact } from './api-address.ts';
import { type DataAdvice, dataAdvice } from './data-advice.ts';
import { nodeUnderPressure, selinuxMismatch } from './error-codes.ts';
import { type ExpiryProblem, kubeconfigExpiry, nodeExpiryProblems } from './expiry-problems.ts';
import { type NodeStatus, nodeStatus, type Side, type StatusFacts, statusFacts } from './node-status.ts';
import { observeServices, type ServicesReading, serviceFacts } from './observe-services.ts';
import { quorumWarning } from './quorum-warning.ts';

/** The state of a cluster at one moment. */
export interface ObservedCluster extends Partial<DataAdvice>, ServicesReading {
  readonly apiAnswers: boolean;
  /** Without their drift. */
  readonly nodes: readonly NodeStatus[];
  /** Nodes of the cluster that are not in the inventory; known only if every host is reachable. */
  readonly unmanagedNodes: readonly string[];
  /** Absent for a cluster that has no record, and whose API does not answer. */
  readonly record?: SharedRecord | undefined;
  readonly failures: readonly FleetError[];
  /** One error for each server whose last scheduled snapshot failed. */
  readonly snapshotErrors?: readonly FleetError[];
  /** `null` if there is none, and absent if no server was asked. */
  readonly lastBackup?: LastBackup | null | undefined;
  /** Set if it is older than `backup_max_age`. */
  readonly backupProblem?: Problem | undefined;
  readonly passwordWarnings?: readonly Problem[];
  readonly selinuxWarnings?: readonly Problem[];
  readonly pressureWarnings?: readonly Problem[] | undefined;
  readonly agentWarnings?: readonly Problem[];
  readonly expiry?: readonly ExpiryProblem[];
  readonly quorum?: Problem | undefined;
  readonly api: ApiAddress;
  /** Absent if no API server answers. */
  readonly podNetwork?: PodNetworkResult | 'off' | undefined;
}

interface Target {
  readonly host: Host;
  readonly role: Role;
  readonly facts: StatusFacts;
}

/** Queries the nodes of a cluster, and its workloads through one server. */
export class ClusterObserver {
  readonly #targets: readonly Target[];
  readonly #isLimited: boolean;
  readonly #vip: Fact<readonly string[]> | undefined;
  /** The server that lists the workloads, in the same round as its other queries. */
  #apiServer: string | undefined;

  constructor(
    private readonly loaded: LoadedCluster,
    private readonly queries: HostQueries,
  ) {
    const cluster = loaded.cluster();
    const limited = new Set(loaded.hostsOf(undefined));
    const nodes = [
      ...cluster.servers.map((host): [Host, Role] => [host, 'server']),
      ...cluster.agents.map((host): [Host, Role] => [host, 'agent']),
    ];
    this.#targets = nodes
      .filter(([host]) => limited.has(host))
      .map(([host, role]) => ({ host, role, facts: statusFacts(loaded, host, role) }));
    this.#isLimited = this.#targets.length < nodes.length;
    this.#vip = vipFact(cluster);
    this.#apiServer = this.#targets.find(({ role }) => role === 'server')?.host.name;
  }

  /** Whether one of the hosts can query the API. */
  get reachesApi(): boolean {
    return this.#targets.some(({ facts }) => facts.nodes !== undefined);
  }

  /** @param timeoutMs after this time a host counts as unreachable */
  async observe(timeoutMs?: number): Promise<ObservedCluster> {
    this.queries.refresh();
    const results = await Promise.all(
      this.#targets.map(({ host, role, facts }) => {
        const all = [
          ...Object.values(facts),
          ...basicFacts(nodeViewOf(this.loaded, host)),
          ...agentFacts(nodeViewOf(this.loaded, host)),
          ...(role === 'server' ? [this.#vip, backupRecord, savedDirectories] : []),
          ...(host.name === this.#apiServer ? serviceFacts(this.loaded, host.name) : []),
        ];
        return this.queries.host(host.name, all, { timeoutMs });
      }),
    );
    const resultOf = new Map(results.map((result) => [result.host, result]));
    const observed = await observationOf(this.loaded, resultOf, this.queries.reader(results));
    const { identity } = observed;
    const elsewhere = hostsThatAre(identity, 'stale', 'foreign');
    const ofCluster = results.filter(({ host }) => !elsewhere.includes(host));
    const found = ofCluster.map(listedNodes).find((nodes) => nodes !== undefined) ?? this.#ownNodes(resultOf);
    const nodes = this.#targets.flatMap((one) => {
      const result = resultOf.get(one.host.name);
      if (result === undefined) return [];
      const sideOf = (nodeName: string): Side | undefined =>
        elsewhere.length === 0 ? undefined : sideOfNode(identity, resultOf, one, nodeName);
      return [nodeStatus({ ...one, loaded: this.loaded, result, nodes: found, sideOf })];
    });
    const [podNetwork, services] = await Promise.all([
      this.#testPodNetwork(ofCluster),
      this.#services(ofCluster, found, nodes, timeoutMs),
    ]);
    return {
      apiAnswers: found !== undefined,
      podNetwork,
      nodes,
      unmanagedNodes: this.#isLimited
        ? []
        : unmanagedNodes(found, nodes).filter(
            (name) => !services.services?.secondNodes?.some(({ first }) => first === name),
          ),
      record: identity.isKnown ? identity.shared : undefined,
      ...dataAdvice(observed, this.#isLimited),
      failures: results.flatMap((result) => result.failed ?? []),
      snapshotErrors: this.#targets.flatMap(({ host: { name }, facts: { snapshotFailure } }) => {
        const failed = resultOf.get(name)?.of(snapshotFailure);
        return failed === undefined ? [] : [scheduleError(name, failed)];
      }),
      ...(await this.#backupState(identity, resultOf, ofCluster)),
      passwordWarnings: this.#targets.flatMap(({ host: { name }, facts }) =>
        resultOf.get(name)?.of(facts.hasRewrittenPasswords) ? { ...agentTokenNotSaved(), host: name } : [],
      ),
      selinuxWarnings: this.#targets.flatMap(({ host, facts }) =>
        selinuxWarnings(resultOf.get(host.name), facts),
      ),
      pressureWarnings: found?.flatMap(({ name, pressure }) =>
        pressure === undefined ? [] : nodeUnderPressure({ name, pressure }),
      ),
      agentWarnings: [
        ...missingNodeWarnings(observed),
        ...this.#targets.flatMap(({ host }) =>
          movedDataWarnings(nodeViewOf(this.loaded, host), resultOf.get(host.name)),
        ),
        ...serverTokenWarnings(
          this.#targets.map(({ host }) => nodeViewOf(this.loaded, host)),
          resultOf,
        ),
      ],
      expiry: await this.#expiryProblems(resultOf),
      quorum: found && quorumWarning(found, nodes),
      api: apiAddress(
        nodeViewOf(this.loaded, firstNodeOf(this.loaded.cluster())),
        this.#vip,
        ofCluster,
        this.#isLimited,
      ),
      ...services,
    };
  }

  async #backupState(
    { servers, shared }: ClusterIdentity,
    results: ReadonlyMap<string, QueryResult>,
    ofCluster: readonly QueryResult[],
  ): Promise<Pick<ObservedCluster, 'lastBackup' | 'backupProblem'>> {
    if (!servers.some(({ isInstalled }) => isInstalled)) return {};
    const last = newestBackup(
      servers.map(({ host }) => results.get(host)?.of(backupRecord)),
      shared.cluster,
    );
    const { backupMaxAgeS } = nodeViewOf(this.loaded, firstNodeOf(this.loaded.cluster())).settings;
    const api = ofCluster.find((result) => listedNodes(result) !== undefined)?.host;
    const createdAt =
      last === undefined && backupMaxAgeS !== undefined && api !== undefined
        ? (await this.queries.host(api, [clusterCreation])).of(clusterCreation)
        : undefined;
    return {
      lastBackup: last === undefined ? null : await lastBackupOf(last),
      backupProblem: backupAgeProblem(last, createdAt, backupMaxAgeS, new Date()),
    };
  }

  async #services(
    ofCluster: readonly QueryResult[],
    nodes: readonly K3sNode[] | undefined,
    statuses: readonly NodeStatus[],
    timeoutMs: number | undefined,
  ): Promise<ServicesReading> {
    const result = await this.#withWorkloads(ofCluster, timeoutMs);
    return result === undefined
      ? { services: undefined }
      : observeServices(this.loaded, result, this.queries.reader(ofCluster), {
          nodes: nodes ?? [],
          statuses,
          saved: newestDirectories(ofCluster.map((one) => one.of(savedDirectories))).volumes,
        });
  }

  /** The result of the server that was asked for the workloads. If its API does not answer, or is of another side, another is asked. */
  async #withWorkloads(
    ofCluster: readonly QueryResult[],
    timeoutMs: number | undefined,
  ): Promise<QueryResult | undefined> {
    const answering = ofCluster.filter((result) => listedNodes(result) !== undefined);
    const asked = answering.find(({ host }) => host === this.#apiServer);
    const other = answering[0]?.host;
    if (asked !== undefined || other === undefined) return asked;
    this.#apiServer = other;
    return this.queries.host(other, serviceFacts(this.loaded, other), { timeoutMs });
  }

  async #testPodNetwork(results: readonly QueryResult[]): Promise<ObservedCluster['podNetwork']> {
    const { loaded } = this;
    const hosts = this.#targets.map(({ host }) => host);
    const request = podNetworkRequest(loaded.cluster(), loaded.fleet, hosts);
    return request === undefined ? 'off' : testPodNetwork(this.queries.reader(results), request);
  }

  async #expiryProblems(results: ReadonlyMap<string, QueryResult>): Promise<readonly ExpiryProblem[]> {
    const nodes = this.#targets.map(({ host, facts }) => {
      const result = results.get(host.name);
      // A k3s that is starting is about to renew its certificates.
      const isStarting = result?.of(facts.service)?.state === 'activating';
      return {
        node: nodeViewOf(this.loaded, host),
        found: isStarting ? undefined : result?.of(facts.certificates),
        kubeconfig: result?.of(facts.kubeconfig),
      };
    });
    const local = await kubeconfigExpiry(
      this.loaded,
      nodes.map(({ kubeconfig }) => kubeconfig),
    );
    return [...nodeExpiryProblems(nodes), ...local.problems];
  }

  /** Agents of a server that is managed elsewhere may each read their own Node, and no other. */
  #ownNodes(results: ReadonlyMap<string, QueryResult>): readonly K3sNode[] | undefined {
    const read = this.#targets.flatMap(({ host, role, facts: { nodes } }) => {
      const own = role === 'agent' ? results.get(host.name)?.of(nodes) : undefined;
      return own !== undefined && 'nodes' in own ? [own.nodes] : [];
    });
    return read.length === 0 ? undefined : read.flat();
  }
}

/** An agent has no record: it is on the side whose API has it Ready. */
function sideOfNode(
  { servers }: ClusterIdentity,
  results: ReadonlyMap<string, QueryResult>,
  target: Target,
  nodeName: string,
): Side | undefined {
  const listsAsReady = (server: string): boolean => {
    const result = results.get(server);
    return (result && listedNodes(result))?.some(({ name, ready }) => name === nodeName && ready) === true;
  };
  const witnesses = servers.filter(({ host }) =>
    target.role === 'server' ? host === target.host.name : listsAsReady(host),
  );
  const side = (['current', 'stale', 'foreign'] as const).find((one) =>
    witnesses.some(({ state }) => state === one),
  );
  return side === 'foreign' ? 'separate' : side;
}

function selinuxWarnings(
  result: QueryResult | undefined,
  { policy, labels, domain }: StatusFacts,
): readonly Problem[] {
  if (result === undefined) return [];
  const observed = { policy: result.of(policy), labels: result.of(labels), domain: result.of(domain) };
  return selinuxProblems(observed).map((problem) => ({ ...selinuxMismatch(problem), host: result.host }));
}

function listedNodes(result: QueryResult): readonly K3sNode[] | undefined {
  const listed = result.of(k3sNodes);
  return listed !== undefined && 'nodes' in listed ? listed.nodes : undefined;
}

function unmanagedNodes(
  nodes: readonly K3sNode[] | undefined,
  statuses: readonly NodeStatus[],
): readonly string[] {
  if (nodes === undefined || statuses.some(({ error }) => error !== undefined)) return [];
  const known = new Set(statuses.map(({ node }) => node));
  return nodes.map(({ name }) => name).filter((name) => !known.has(name));
}
