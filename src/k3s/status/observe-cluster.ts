import type { Fault, FleetError } from '../../core/errors.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type HelmChart, helmCharts } from '../charts/facts/helm-charts.ts';
import { clusterServices } from '../facts/cluster-services.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { type OpenedFleet, viewOf } from '../load/load-cluster.ts';
import {
  type ManifestState,
  type ManifestStates,
  manifestStates,
} from '../manifests/facts/manifest-states.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { serversSeen } from '../node/membership.ts';
import type { HostAnswers, HostAsker } from '../operation/query-hosts.ts';
import { type SeveralClusters, severalClusters } from '../rules/membership.ts';
import type { Role } from '../rules/paths.ts';
import { scheduleError } from '../snapshots/schedule-failure.ts';
import { type ApiAddress, apiAddress, vipQuestion } from './api-address.ts';
import { type ServedAddress, servedAddresses } from './facts/cluster-services-addresses.ts';
import { type NotRunning, podsNotRunning } from './facts/pods.ts';
import { type NodeStatus, nodeStatus, type StatusQuestions, statusQuestions } from './node-status.ts';
import { quorumWarning } from './quorum-warning.ts';

/** What one look at a cluster has found. */
export interface ClusterSeen {
  readonly apiAnswers: boolean;
  /** Without their drift. */
  readonly nodes: readonly NodeStatus[];
  /** Nodes of the cluster that are not in the inventory; known only if every host answered. */
  readonly strangers: readonly string[];
  readonly several: SeveralClusters | undefined;
  readonly failures: readonly FleetError[];
  /** Of servers whose last scheduled snapshot has failed. */
  readonly snapshotErrors?: readonly FleetError[];
  readonly quorum?: Fault | undefined;
  readonly api: ApiAddress;
  /** `undefined` if no API has told. */
  readonly services: SeenServices | undefined;
  /** Why the API that answers has not told its services. */
  readonly servicesError?: string;
}

/** Without its values, which can be secret. */
export type SeenChart = Pick<
  HelmChart,
  'name' | 'namespace' | 'targetNamespace' | 'chart' | 'version' | 'state' | 'reason' | 'owner'
>;

/** What a cluster is there for. */
export interface SeenServices {
  readonly charts: readonly SeenChart[];
  readonly manifests?: readonly ManifestState[];
  /** Workloads of which not all pods run. */
  readonly pods: readonly NotRunning[];
  readonly addresses: readonly ServedAddress[];
}

interface Asked {
  readonly host: Host;
  readonly role: Role;
  readonly asked: StatusQuestions;
}

/** Looks at the nodes of a cluster, and through one server at what runs on them. */
export class ClusterLook {
  readonly #asked: readonly Asked[];
  readonly #isLimited: boolean;
  readonly #vip: Fact<readonly string[]> | undefined;

  constructor(
    private readonly opened: OpenedFleet,
    private readonly asker: HostAsker,
  ) {
    const cluster = opened.cluster();
    const limited = new Set(opened.hostsOf(undefined));
    const nodes = [
      ...cluster.servers.map((host): [Host, Role] => [host, 'server']),
      ...cluster.agents.map((host): [Host, Role] => [host, 'agent']),
    ];
    this.#asked = nodes
      .filter(([host]) => limited.has(host))
      .map(([host, role]) => ({ host, role, asked: statusQuestions(opened, host, role) }));
    this.#isLimited = this.#asked.length < nodes.length;
    this.#vip = vipQuestion(cluster);
  }

  /** Whether one of the hosts can ask the API. */
  get asksServer(): boolean {
    return this.#asked.some(({ asked }) => asked.nodes !== undefined);
  }

  /** @param patienceMs see `HostAsker.ask` */
  async look(patienceMs?: number): Promise<ClusterSeen> {
    let teller: HostAnswers['host'] | undefined;
    const answers = await this.asker.ask(
      new Map(this.#asked.map((one) => [one.host.name, this.#questionsFor(one)])),
      {
        ...(patienceMs === undefined ? {} : { patienceMs }),
        // What runs in the cluster is asked of one server only: of the first one whose API answers.
        more: (answer) => {
          if (teller !== undefined || nodesToldBy(answer) === undefined) return [];
          teller = answer.host;
          return [clusterServices, helmCharts, this.#manifestsOf(answer.host)];
        },
      },
    );
    const answersOf = new Map(answers.map((answer) => [answer.host, answer]));
    const several = severalClusters(
      serversSeen(
        new Map(
          this.#asked.map(({ host, asked: { data } }) => [
            host.name,
            data && answersOf.get(host.name)?.of(data),
          ]),
        ),
      ),
    );
    const ofCluster = answers.filter(({ host }) => several === undefined || several.largest.includes(host));
    const found =
      ofCluster.map(nodesToldBy).find((nodes) => nodes !== undefined) ?? this.#ownNodes(answersOf);
    const nodes = this.#asked.flatMap((one) => {
      const answer = answersOf.get(one.host.name);
      if (answer === undefined) return [];
      const isElsewhere = several?.others.includes(one.host.name) === true;
      const { opened } = this;
      return [nodeStatus({ ...one, opened, answer, nodes: found, isElsewhere, drift: undefined })];
    });
    const told = ofCluster.find(({ host }) => host === teller);
    return {
      apiAnswers: found !== undefined,
      nodes,
      strangers: this.#isLimited ? [] : strangers(found, nodes),
      several,
      failures: answers.flatMap((answer) => answer.failed ?? []),
      snapshotErrors: this.#asked.flatMap(({ host: { name }, asked: { snapshotFailure } }) => {
        const failed = snapshotFailure && answersOf.get(name)?.of(snapshotFailure);
        return failed === undefined ? [] : [scheduleError(name, failed)];
      }),
      quorum: found && quorumWarning(found, nodes),
      api: apiAddress(this.opened, this.#vip, ofCluster, this.#isLimited),
      ...servicesIn(told, told && this.#manifestsOf(told.host), unreadyNodes(found, nodes)),
    };
  }

  /** Agents of a server that is managed elsewhere may each read their own Node, and no other. */
  #ownNodes(answers: ReadonlyMap<string, HostAnswers>): readonly K3sNode[] | undefined {
    const read = this.#asked.flatMap(({ host, role, asked: { nodes } }) => {
      const own = role === 'agent' ? nodes && answers.get(host.name)?.of(nodes) : undefined;
      return own !== undefined && 'nodes' in own ? [own.nodes] : [];
    });
    return read.length === 0 ? undefined : read.flat();
  }

  #manifestsOf(server: string): Fact<ManifestStates> {
    const { fleet } = this.opened;
    const host = fleet.hosts.get(server) ?? firstNodeOf(this.opened.cluster());
    return manifestStates(manifestsFolder(viewOf(host, fleet)));
  }

  #questionsFor({ role, asked }: Asked): readonly Fact<unknown>[] {
    const questions = [...Object.values(asked), role === 'server' ? this.#vip : undefined];
    return questions.filter((fact) => fact !== undefined);
  }
}

function nodesToldBy(answer: HostAnswers): readonly K3sNode[] | undefined {
  const told = answer.of(k3sNodes);
  return told !== undefined && 'nodes' in told ? told.nodes : undefined;
}

function strangers(
  nodes: readonly K3sNode[] | undefined,
  statuses: readonly NodeStatus[],
): readonly string[] {
  if (nodes === undefined || statuses.some(({ error }) => error !== undefined)) return [];
  const known = new Set(statuses.map(({ node }) => node));
  return nodes.map(({ name }) => name).filter((name) => !known.has(name));
}

/** The API still shows a node as ready for 40 s after its k3s has ended. */
function unreadyNodes(
  nodes: readonly K3sNode[] | undefined,
  statuses: readonly NodeStatus[],
): ReadonlySet<string> {
  return new Set([
    ...(nodes ?? []).filter(({ ready }) => !ready).map(({ name }) => name),
    ...statuses.filter(({ ready }) => ready === false).map(({ node }) => node),
  ]);
}

function servicesIn(
  answer: HostAnswers | undefined,
  manifestsFact: Fact<ManifestStates> | undefined,
  unready: ReadonlySet<string>,
): Pick<ClusterSeen, 'services' | 'servicesError'> {
  if (answer === undefined || manifestsFact === undefined) return { services: undefined };
  const manifests = answer.of(manifestsFact);
  const [services, charts] = [answer.of(clusterServices), answer.of(helmCharts)];
  const error =
    answer.errorOf(clusterServices) ?? answer.errorOf(helmCharts) ?? answer.errorOf(manifestsFact);
  if (services === undefined || charts === undefined || manifests === undefined)
    return { services: undefined, servicesError: error?.message ?? 'no answer' };
  if ('unavailable' in services) return { services: undefined, servicesError: services.unavailable };
  if ('unavailable' in charts) return { services: undefined, servicesError: charts.unavailable };
  if ('unavailable' in manifests) return { services: undefined, servicesError: manifests.unavailable };
  return {
    services: {
      manifests: manifests.manifests,
      charts: charts.charts.map(withoutValues),
      pods: podsNotRunning(services, unready),
      addresses: servedAddresses(services),
    },
  };
}

function withoutValues(found: HelmChart): SeenChart {
  const { name, namespace, targetNamespace, chart, version, state, reason, owner } = found;
  return { name, namespace, targetNamespace, chart, version, state, reason, owner };
}
