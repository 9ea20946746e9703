import { awakeMs } from '../../../core/awake-clock.ts';
import { groupBy } from '../../../core/grouping.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import { nameList } from '../../../core/wording.ts';
import type { FactReader } from '../../../engine/fact.ts';
import { pause } from '../../../engine/hosts/interruption.ts';
import { inUse } from '../../facts/in-use.ts';
import { k3sNodes } from '../../facts/nodes.ts';
import type { Role } from '../../rules/paths.ts';
import { flannelNodes, kubeletAnswers, noServices, serviceAddresses } from './facts/api-view.ts';
import { type Attachment, attachment, startMinutes } from './facts/attachment.ts';
import { type Connection, connectionsTo, type Destination } from './facts/connections.ts';
import { excuses } from './facts/excuses.ts';
import { proxyRules } from './facts/proxy-rules.ts';
import { failuresOf, flannelOn, isSplit, type PathFailure, scopeOf } from './failures.ts';
import {
  firstPaths,
  furtherPaths,
  isToService,
  keyOf,
  type Network,
  type Path,
  reverseOf,
  senderOf,
} from './paths.ts';
import { type Attempt, destinationOf, type Evidence, hasPassed, kubeletPort, verdictOn } from './verdict.ts';

/** Sends the packets, in rounds. paths.ts, verdict.ts and failures.ts decide. It changes nothing. */

export interface TestedHost {
  readonly name: string;
  readonly role: Role;
  readonly hasApi: boolean;
  readonly dataFolder: string;
  readonly systemdDir: string;
}

export interface TestRequest {
  readonly hosts: readonly TestedHost[];
  /** Whether the inventory turns flannel off. */
  readonly hasOtherPlugin: boolean;
  /** Default: `firstPaths`. */
  readonly paths?: readonly Path[] | undefined;
  /** Lost paths are repeated for at least this long, since nodes that have just started need some seconds. */
  readonly patienceMs?: number;
  /** Repeats the paths of a cluster that is still starting, for up to `startMinutes`. */
  readonly awaitsStart?: boolean;
  /** CoreDNS was seen to run. After a power cut that is old news, so DNS without a ready pod counts as starting. */
  readonly awaitsDns?: boolean;
  /** Only finds out which paths work, in one round. */
  readonly isBaseline?: boolean;
  /** Called once, if lost paths are repeated. `forMs` is not scaled. */
  readonly onWait?: (reason: string, forMs: number) => void;
  readonly signal?: AbortSignal | undefined;
}

export interface PodNetworkResult {
  readonly passed: readonly Path[];
  readonly failures: readonly PathFailure[];
  /** See `scopeOf`; empty without failures. */
  readonly scope: string;
  /** All failed paths between pods join nodes whose flannel is in different networks, each of which connects them. */
  readonly isSplit: boolean;
  /** Why some or all paths could not be shown either way, in one line. */
  readonly untested: string | undefined;
  /** Set if a path does not work yet, because k3s has just started. */
  readonly starting?: string | undefined;
}

type Failures = Pick<PodNetworkResult, 'failures' | 'isSplit'>;

const noFailures: Failures = { failures: [], isSplit: false };

/** A path has failed if it is lost in so many rounds. */
const roundsOfFailure = 3;
/** From the start of one round to that of the next. A rejection comes at once. */
const leastRoundMs = 1000;

interface ObservedNetwork extends Network {
  readonly downNodes: ReadonlySet<string>;
  readonly hasDownServer: boolean;
  readonly nodeCount: number;
}

interface Judgment {
  readonly lost: readonly Attempt[];
  readonly doubts: readonly string[];
  readonly starting: string | undefined;
  readonly evidence: Evidence & { readonly after: ObservedNetwork };
}

/** How often the pod that sends is exchanged in one round, before the node itself sends. */
const maxSenderChanges = 2;

/** @returns `undefined` if no API server answers: then nothing is known about the nodes */
export async function testPodNetwork(
  reader: FactReader,
  request: TestRequest,
): Promise<PodNetworkResult | undefined> {
  const test = new PodNetworkTest(reader, request);
  const network = await test.observe('ask');
  return network.apiServers.length === 0 ? undefined : test.run(network);
}

class PodNetworkTest {
  readonly #passed = new Map<string, Path>();
  /** The pods whose NetworkPolicy or own firewall would explain a loss. */
  readonly #unfit = new Set<string>();

  constructor(
    private readonly reader: FactReader,
    private readonly request: TestRequest,
  ) {}

  /** One round trip to each host. */
  async observe(how: keyof FactReader): Promise<ObservedNetwork> {
    const { reader, request } = this;
    const answers = await Promise.all(
      request.hosts.map(async ({ name, role, hasApi, dataFolder, systemdDir }) => {
        const [service, attached, listed, services] = await Promise.all([
          reader[how](name, inUse(role, systemdDir)),
          reader.askAgain(name, attachment(dataFolder)),
          hasApi ? reader[how](name, k3sNodes) : undefined,
          hasApi ? reader[how](name, serviceAddresses) : undefined,
        ]);
        const nodes = listed !== undefined && 'nodes' in listed ? listed.nodes : undefined;
        return { name, runs: service?.state === 'active', attached, nodes, services, hasApi };
      }),
    );
    const servers = answers.filter(({ runs, nodes }) => runs && nodes !== undefined);
    const nodes = servers[0]?.nodes ?? [];
    const ready = new Set(nodes.flatMap(({ name, ready }) => (ready ? name : [])));
    const members = new Map(
      answers.flatMap(({ name, runs, attached }): readonly (readonly [string, Attachment])[] =>
        runs && attached !== undefined && ready.has(attached.node) ? [[name, attached]] : [],
      ),
    );
    const hasFlannel = [...members.values()].some((one) => one.hasFlannel);
    return {
      members,
      apiServers: servers.map(({ name }) => name),
      services: servers[0]?.services ?? noServices,
      plugin: request.hasOtherPlugin ? 'other' : hasFlannel ? 'flannel' : 'unknown',
      nodeCount: nodes.length,
      hasDownServer:
        answers.filter(({ hasApi, attached }) => hasApi && attached?.node !== '').length > servers.length ||
        nodes.some(({ controlPlane, ready }) => controlPlane && !ready),
      downNodes: new Set([
        ...nodes.flatMap(({ name, ready }) => (ready ? [] : name)),
        // The API shows a node as Ready for 40 s after its k3s has ended.
        ...answers.flatMap(({ name, runs, attached }) => {
          // A host that has not joined is no part of the network.
          return runs || attached?.node === '' ? [] : (attached?.node ?? name);
        }),
      ]),
    };
  }

  async run(first: ObservedNetwork): Promise<PodNetworkResult> {
    const { paths, patienceMs = 0, isBaseline, onWait, signal = new AbortController().signal } = this.request;
    const startMs = this.request.awaitsStart ? startMinutes * 60_000 : 0;
    const [endMs, startEndMs] = [awakeMs() + scaled(patienceMs), awakeMs() + scaled(startMs)];
    let network = first;
    let pending = paths ?? firstPaths(first);
    const gaps = gapsIn(first, pending);
    let isWaiting = false;
    for (let round = 1, lostRounds = 0; ; round++) {
      const begunMs = awakeMs();
      const open = isBaseline
        ? await this.#send(network, pending)
        : await this.#sendFromFitPods(network, pending);
      if (open.length === 0 || isBaseline)
        return this.#result(noFailures, [...gaps, ...this.#senderGaps(network)]);
      const { lost, doubts, starting, evidence } = await this.#judge(network, open);
      const { after } = evidence;
      // A path that was only starting gets its rounds afterwards.
      lostRounds = starting === undefined || lost.length > 0 ? lostRounds + 1 : 0;
      const isSettled =
        lost.length > 0
          ? lostRounds >= roundsOfFailure && awakeMs() >= endMs
          : starting === undefined
            ? round >= (patienceMs > 0 && network.plugin === 'flannel' ? roundsOfFailure : 1)
            : awakeMs() >= startEndMs;
      if (isSettled) {
        const reasons = [...gaps, ...this.#senderGaps(network), ...doubts];
        return this.#result(await this.#explain(network, lost, evidence), reasons, starting);
      }
      if (!isWaiting && round >= roundsOfFailure && (starting !== undefined || patienceMs > 0)) {
        isWaiting = true;
        if (starting !== undefined) onWait?.(starting, startMs);
        else onWait?.(scopeOf(pathsOf(lost), [...this.#passed.values()]), patienceMs);
      }
      const further = round === 1 ? furtherPaths(after, pathsOf(open)) : [];
      const next = new Map([...pathsOf(open), ...further].map((path) => [keyOf(path), path]));
      pending = [...next].flatMap(([key, path]) => (this.#passed.has(key) ? [] : path));
      network = after;
      await pause(Math.max(0, begunMs + leastRoundMs - awakeMs()), signal);
    }
  }

  /** A loss that the sending pod itself explains is repeated from another pod, or else from its node. */
  async #sendFromFitPods(network: Network, paths: readonly Path[]): Promise<readonly Attempt[]> {
    let open = await this.#send(network, paths);
    if (open.every(({ sender }) => sender === undefined)) return open;
    const found = await this.reader.askAgain(network.apiServers[0] ?? '', excuses);
    for (const pod of found?.confinedPods ?? []) this.#unfit.add(pod);
    for (let changes = 0; ; changes++) {
      for (const { path, sender, connection } of open) {
        if (sender === undefined || (connection?.end !== 'barred' && connection?.end !== 'unknown')) continue;
        const all = network.members.get(path.from)?.sandboxes ?? [];
        for (const { pod } of changes < maxSenderChanges ? [sender] : all) this.#unfit.add(pod);
      }
      const again = open.filter(({ sender }) => sender !== undefined && this.#unfit.has(sender.pod));
      if (again.length === 0) return open;
      open = [...open.filter((one) => !again.includes(one)), ...(await this.#send(network, pathsOf(again)))];
    }
  }

  #senderGaps({ members }: Network): readonly string[] {
    const hosts = [...members].flatMap(([host, { sandboxes = [] }]) =>
      sandboxes.length > 0 && sandboxes.every(({ pod }) => this.#unfit.has(pod)) ? host : [],
    );
    return hosts.length === 0
      ? []
      : [`no pod on ${nameList(hosts)} is free to send, as under a NetworkPolicy`];
  }

  #dataFolderOf(host: string): string {
    return this.request.hosts.find(({ name }) => name === host)?.dataFolder ?? '';
  }

  /** @returns the attempts that have not passed */
  async #send(network: Network, paths: readonly Path[]): Promise<readonly Attempt[]> {
    const ofKubelets = groupBy(
      paths.filter(({ kind }) => kind === 'kubelet'),
      ({ from }) => from,
    ).map(async (own): Promise<readonly Attempt[]> => {
      const [{ from }] = own;
      const sent = own.filter(({ to }) => network.apiServers.includes(from) && network.members.has(to));
      const nodes = sent.map(({ to }) => network.members.get(to)?.node ?? '');
      const answers = sent.length === 0 ? [] : await this.reader.askAgain(from, kubeletAnswers(nodes));
      return own.map((path) => ({ path, kubelet: answers?.[sent.indexOf(path)] }));
    });
    const packets = paths.filter(({ kind }) => kind !== 'kubelet');
    const [connections, ...kubelets] = await Promise.all([
      this.#connect(network, packets, (path) =>
        destinationOf(network, path, senderOf(network, path, this.#unfit)),
      ),
      ...ofKubelets,
    ]);
    const attempts = [
      ...packets.map((path) => ({
        path,
        sender: senderOf(network, path, this.#unfit),
        connection: connections.get(keyOf(path)),
      })),
      ...kubelets.flat(),
    ];
    for (const one of attempts) if (hasPassed(network, one)) this.#passed.set(keyOf(one.path), one.path);
    return attempts.filter(({ path }) => !this.#passed.has(keyOf(path)));
  }

  /** @returns the connections by `keyOf` */
  async #connect(
    network: Network,
    paths: readonly Path[],
    destinationFor: (path: Path) => Destination | undefined,
  ): Promise<ReadonlyMap<string, Connection | undefined>> {
    const sent = paths.flatMap((path) => {
      const destination = network.members.has(path.from) ? destinationFor(path) : undefined;
      return destination === undefined ? [] : { path, destination };
    });
    const results = groupBy(sent, ({ path }) => path.from).map(async (own) => {
      const fact = connectionsTo(
        this.#dataFolderOf(own[0].path.from),
        own.map(({ destination }) => destination),
      );
      const connections = await this.reader.askAgain(own[0].path.from, fact);
      return own.map(({ path }, index) => [keyOf(path), connections?.[index]] as const);
    });
    return new Map((await Promise.all(results)).flat());
  }

  /** Observes the nodes again, because one that has gone off meanwhile explains a loss. */
  async #judge(before: ObservedNetwork, attempts: readonly Attempt[]): Promise<Judgment> {
    const [server] = before.apiServers;
    const isNeeded = attempts.some(({ path, kubelet }) => path.kind !== 'kubelet' || kubelet?.end === 'lost');
    const [after, found] = isNeeded
      ? await Promise.all([
          this.observe('askAgain'),
          server === undefined ? undefined : this.reader.askAgain(server, excuses),
        ])
      : [before, undefined];
    const { downNodes, hasDownServer } = after;
    const addresses = [
      ...Object.values(after.services),
      ...Object.values(found?.endpoints ?? {}).map((all) => all.map(({ address }) => address)),
    ].flat();
    const senders = new Set(
      attempts.flatMap(({ path, connection }) => (isToService(path) && connection ? path.from : [])),
    );
    const reading = [
      ...(found !== undefined && after.plugin === 'flannel' && addresses.length > 0 ? senders : []),
    ].map(
      async (host) =>
        [host, await this.reader.askAgain(host, proxyRules(this.#dataFolderOf(host), addresses))] as const,
    );
    const rules = new Map(await Promise.all(reading));
    const { awaitsDns } = this.request;
    const evidence = {
      before,
      after,
      passed: this.#passed,
      excuses: found,
      downNodes,
      hasDownServer,
      awaitsDns,
      rules,
    };
    const verdicts = attempts.map((attempt) => verdictOn(attempt, evidence));
    const lost = attempts.filter((_, index) => verdicts[index] === 'lost');
    const waysBack = new Set(lost.map(({ path }) => keyOf(reverseOf(path))));
    const doubts = attempts.flatMap(({ path }, index) => {
      const verdict = verdicts[index];
      return typeof verdict === 'object' && 'untested' in verdict && !waysBack.has(keyOf(path))
        ? verdict.untested
        : [];
    });
    const [starting] = verdicts.flatMap((one) =>
      typeof one === 'object' && 'starting' in one ? one.starting : [],
    );
    return { lost, doubts, starting, evidence };
  }

  async #explain(
    network: Network,
    lost: readonly Attempt[],
    { excuses, rules }: Evidence,
  ): Promise<Failures> {
    if (lost.length === 0) return noFailures;
    const flannel = (await this.reader.askAgain(network.apiServers[0] ?? '', flannelNodes)) ?? new Map();
    const clues = { network, flannel, passed: this.#passed, excuses, rules };
    const direct = await this.#connect(network, pathsOf(lost), ({ kind, to, family = 4 }) => {
      const address = kind === 'pods' ? flannelOn(clues, to)?.[family] : undefined;
      return address ? { address, port: kubeletPort } : undefined;
    });
    const ofPods = pathsOf(lost).filter(({ kind }) => kind === 'pods');
    return {
      failures: failuresOf(lost, { ...clues, direct }),
      isSplit: ofPods.length > 0 && ofPods.every((path) => isSplit(path, { ...clues, direct })),
    };
  }

  #result({ failures, isSplit }: Failures, gaps: readonly string[], starting?: string): PodNetworkResult {
    const reasons = starting === undefined ? gaps : [starting, ...gaps];
    const passed = [...this.#passed.values()];
    return {
      passed,
      failures,
      isSplit,
      starting,
      scope: failures.length === 0 ? '' : scopeOf(failures, passed),
      untested: reasons.length === 0 ? undefined : [...new Set(reasons)].slice(0, 3).join('; '),
    };
  }
}

function pathsOf(attempts: readonly Attempt[]): readonly Path[] {
  return attempts.map(({ path }) => path);
}

/** Why parts of the network have no path. */
function gapsIn(
  { plugin, members, downNodes, nodeCount }: ObservedNetwork,
  paths: readonly Path[],
): string[] {
  if (plugin === 'other') return ['another network plugin than flannel carries the traffic of pods'];
  if (members.size === 0) return ['no node runs and is Ready'];
  if (plugin === 'unknown') return ['no node has flannel'];
  const down =
    downNodes.size === 0 ? [] : [`${nameList([...downNodes])} ${downNodes.size === 1 ? 'is' : 'are'} down`];
  if (nodeCount - downNodes.size < 2 || paths.some(({ kind }) => kind === 'pods')) return down;
  return [...down, members.size < 2 ? 'only one node takes part' : 'no node has a pod yet'];
}
