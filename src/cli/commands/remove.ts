import { type HostName, hostName } from '../../ansible/facts/host-name.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { count, nameList, oneLine } from '../../core/wording.ts';
import type { Host } from '../../engine/fleet.ts';
import { type K3sNode, k3sNodes } from '../../k3s/facts/nodes.ts';
import { type Cluster, requireServer } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { type OpenedFleet, openFleet, viewOf } from '../../k3s/load/load-cluster.ts';
import { addressOf, k3sNode, nodeNameOf } from '../../k3s/node/node.ts';
import { clusterRun, toleratedByExisting } from '../../k3s/operation/cluster-run.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot, type HostAnswers } from '../../k3s/operation/query-hosts.ts';
import { driveAsking, drivePlan } from '../../k3s/operation/run.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Removes hosts from their cluster and uninstalls k3s there. */
export const remove: RunCommand = async (invocation) => {
  const { console, settings, flags } = invocation;
  if (settings.limit !== undefined) {
    throw usage('LIMIT_MEANINGLESS', 'fleet remove does not take --limit', 'Name the hosts as arguments.');
  }
  const opened = await openFleet(invocation, { needsCluster: true, tolerates: toleratedByExisting });
  const cluster = opened.cluster();
  requireServer(cluster, 'fleet remove');
  const named = namedIn(invocation.arguments, opened, cluster);
  const seen = await lookAt(invocation, opened, cluster, named.hosts);
  const removal = removalOf(named, cluster, seen, flags.has('gone'));
  for (const host of removal.silent) {
    const node = seen.nodeNameOf(host);
    console.note(
      `${oneLine(host.name)} does not answer: ${node === undefined ? 'the cluster has no Node of it' : `its Node ${node} is removed`}, and what is installed on it stays there.`,
    );
  }
  const endpoint = removal.leaving.find((host) => isEndpoint(host));
  if (endpoint !== undefined) {
    console.warn({
      code: 'ENDPOINT_LEAVES',
      message: `api_endpoint is ${endpoint.name} itself: kubectl, and nodes that start before the next fleet up, look for the API there`,
      fix: 'Take it out of the inventory, give api_endpoint to another server if it names this one, and run fleet up.',
    });
  }
  const wanted = await clusterRun(
    invocation,
    {
      command: 'remove',
      playbook: 'remove',
      vars: {
        leaving: removal.leaving.map(({ name }) => name),
        staying: removal.staying,
        speaker: removal.gone.length === 0 ? [] : removal.staying.slice(0, 1),
        gone: removal.gone,
      },
    },
    opened,
  );
  if (settings.check) return drivePlan(invocation, wanted);
  const code = await driveAsking(invocation, wanted, 'Remove them?');
  const listed = [...removal.leaving, ...removal.silent].map(({ name }) => oneLine(name));
  if (code === exit.ok && listed.length > 0 && settings.output === 'text') {
    console.note(
      `Now take ${nameList(listed, 12)} out of the inventory and run fleet up: ` +
        `as long as ${listed.length === 1 ? 'it stands' : 'they stand'} there, fleet up puts ${listed.length === 1 ? 'it' : 'them'} back.`,
    );
  }
  return code;
};

/** The hosts of the cluster that the arguments name, and the words that match no host. */
interface Named {
  readonly hosts: readonly Host[];
  readonly others: readonly string[];
}

function namedIn(words: readonly string[], { fleet }: OpenedFleet, cluster: Cluster): Named {
  const hosts = new Set<Host>();
  const others: string[] = [];
  for (const word of words) {
    const found = fleet.hosts.has(word) || fleet.groups.has(word) ? fleet.select(word) : [];
    for (const host of found) {
      if (!cluster.nodes.includes(host)) {
        throw usage(
          'NOT_A_K3S_NODE',
          `${host.name} is no node of the cluster ${cluster.name}`,
          'See `fleet inventory --graph`.',
        );
      }
      hosts.add(host);
    }
    if (found.length === 0) others.push(word);
  }
  return { hosts: [...hosts], others };
}

/** The state of the cluster before the removal. */
interface Seen {
  /** Servers that stay and whose API answers. */
  readonly staying: readonly string[];
  readonly nodes: readonly K3sNode[];
  readonly answers: ReadonlyMap<string, HostAnswers>;
  readonly nodeNameOf: (host: Host) => string | undefined;
}

async function lookAt(
  invocation: Invocation,
  opened: OpenedFleet,
  cluster: Cluster,
  leaving: readonly Host[],
): Promise<Seen> {
  const isServer = (host: Host): boolean => cluster.servers.includes(host);
  const asked = [...new Set([...cluster.servers, ...leaving])];
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(asked.map((host) => [host.name, isServer(host) ? [hostName, k3sNodes] : [hostName]])),
    asRoot,
  );
  const byHost = new Map(answers.map((answer) => [answer.host, answer]));
  const told = cluster.servers
    .filter((host) => !leaving.includes(host))
    .flatMap(({ name }) => {
      const answer = byHost.get(name)?.of(k3sNodes);
      return answer !== undefined && 'nodes' in answer ? [{ name, nodes: answer.nodes }] : [];
    });
  const nodes = told[0]?.nodes ?? [];
  return {
    staying: told.map(({ name }) => name),
    nodes,
    answers: byHost,
    nodeNameOf: (host) => nodeOf(host, opened, nodes, byHost.get(host.name)?.of(hostName)),
  };
}

/** Finds the Node by the host's own name, or, if the host does not answer, by its inventory name or address. */
function nodeOf(
  host: Host,
  opened: OpenedFleet,
  nodes: readonly K3sNode[],
  told: HostName | undefined,
): string | undefined {
  const view = viewOf(host, opened.fleet);
  const name = nodeNameOf(k3sNode(view), told?.inUse ?? host.name);
  const known = nodes.find((node) => node.name === name);
  if (known !== undefined || told !== undefined) return known?.name;
  return nodes.find((node) => node.addresses.includes(addressOf(view)))?.name;
}

/** The hosts and nodes to remove, by what has to be done to them. */
export interface Removal {
  /** The servers that stay and answer. */
  readonly staying: readonly string[];
  /** Hosts that answer: k3s is uninstalled there. */
  readonly leaving: readonly Host[];
  /** Hosts of the inventory that do not answer. */
  readonly silent: readonly Host[];
  /** Nodes to delete without touching their machines. */
  readonly gone: readonly string[];
}

/** @throws FleetError for hosts that must not be removed, or only with --gone */
function removalOf(named: Named, cluster: Cluster, seen: Seen, saysGone: boolean): Removal {
  if (cluster.servers.every((host) => named.hosts.includes(host))) {
    throw new FleetError({
      code: 'LAST_SERVER',
      message: `without ${nameList(cluster.servers.map(({ name }) => name))} the cluster has no server`,
      fix: 'fleet reset removes a whole cluster.',
    });
  }
  const { staying } = seen;
  if (staying.length === 0) {
    const silentServers = cluster.servers
      .map(({ name }) => name)
      .filter((name) => seen.answers.get(name)?.failed !== undefined);
    throw new FleetError({
      code: 'NO_SERVER_ANSWERS',
      message: 'none of the remaining servers answers, so nothing can be removed from the cluster',
      fix: `Bring the servers up first: fleet start. If most of them are gone for good, restore a snapshot on the rest: fleet snapshot restore NAME${silentServers.map((name) => ` --gone ${name}`).join('')}`,
    });
  }
  const leaving = named.hosts.filter((host) => seen.answers.get(host.name)?.failed === undefined);
  const silent = named.hosts.filter((host) => !leaving.includes(host));
  const gone = named.others.map((word) => strangerNamed(word, seen.nodes, saysGone));
  for (const host of silent) {
    const name = seen.nodeNameOf(host);
    if (name === undefined) continue;
    const node = seen.nodes.find((one) => one.name === name);
    if (node?.ready === true && !saysGone) {
      throw new FleetError({
        code: 'HOST_ALIVE',
        message: `${host.name} cannot be reached (${seen.answers.get(host.name)?.failed?.message}), but its node ${name} is Ready: k3s runs there and would stay`,
        fix: 'Make it reachable, so that k3s can be uninstalled; or remove only its Node with --gone.',
        host: host.name,
      });
    }
    gone.push(name);
  }
  return { staying, leaving, silent, gone };
}

function strangerNamed(word: string, nodes: readonly K3sNode[], saysGone: boolean): string {
  const isNode = nodes.some((node) => node.name === word);
  if (isNode && saysGone) return word;
  throw usage(
    'HOST_UNKNOWN',
    isNode
      ? `${word} is a node of the cluster, but not in the inventory`
      : `${word} is neither in the inventory nor a node of the cluster`,
    isNode
      ? 'Add --gone to remove it from the cluster; what is installed on it stays there.'
      : `The cluster has ${count(nodes.length, 'node')}: ${nameList(
          nodes.map(({ name }) => name),
          12,
        )}.`,
  );
}

function isEndpoint(host: Host): boolean {
  const { apiEndpoint } = settingsOf(host);
  return apiEndpoint !== undefined && [addressOf(host), host.name].includes(apiEndpoint);
}

function usage(code: string, message: string, fix: string): FleetError {
  return usageError({ code, message, fix });
}
