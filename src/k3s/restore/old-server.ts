import { createHash } from 'node:crypto';
import { get } from 'node:https';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { viewOf } from '../../engine/step.ts';
import { socketThrough } from '../../kubernetes/socket-through.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { installation } from '../facts/installation.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { contextServers } from '../kubeconfig/admin-contexts.ts';
import { joinedBy } from '../node/install-environment.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryEach, withHostQueries } from '../operation/query-hosts.ts';
import { hostAndPort } from '../preflight/facts/sources.ts';
import { caHashOf } from '../rules/membership.ts';
import { oldServerRuns } from './error-codes.ts';
import { machinesOf, type Observation } from './observation.ts';

/** Finds a server outside the inventory that still runs the cluster. Its agents would leave it for the older data of a snapshot. */

/** The servers that an agent knows. Source: pkg/agent/loadbalancer of k3s. */
function balancedServers(dataFolder: string): Fact<readonly string[]> {
  return {
    key: `k3s:balanced-servers:${dataFolder}`,
    sh: sh`cat ${dataFolder}/agent/etc/k3s-agent-load-balancer.json 2> /dev/null; true`,
    parse: ({ stdout }) =>
      [...stdout.matchAll(/"(?:https:\/\/)?([^"\s/]+:\d+)"/g)].map(([, place]) => `https://${place}`),
  };
}

const answersWithinMs = 4000;

/** The checksum of the CA that k3s gives anybody who asks; `undefined` without an answer. */
export async function authorityAt(socket: Duplex, url: string): Promise<string | undefined> {
  const signal = AbortSignal.timeout(scaled(answersWithinMs));
  const createConnection = (): Duplex => connectTls({ socket, rejectUnauthorized: false });
  try {
    const answer = await new Promise<NodeJS.ReadableStream>((resolve, reject) => {
      socket.on('error', reject);
      get(new URL('/cacerts', url), { createConnection, signal }, resolve).on('error', reject);
    });
    return createHash('sha256')
      .update(await text(answer))
      .digest('hex');
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

/**
 * Asks at the addresses that the agents, the kubeconfig and the backup know, from the control node and from every node. A machine that
 * was wiped does not answer, and another cluster has another CA.
 * @throws FleetError HOST_ALIVE
 */
export async function requireNoOldServer(
  loaded: LoadedCluster,
  observation: Observation,
  known: { readonly token: Secret | undefined; readonly urls: readonly string[] },
  context: OperationContext,
): Promise<void> {
  // Such a server would answer itself, also under other addresses.
  if (observation.servers.some(({ isInstalled, isStopped }) => isInstalled && !isStopped)) return;
  const witnesses = machinesOf(observation).map(({ host }) => host);
  await withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const reachable = loaded.cluster().agents.filter(({ name }) => witnesses.includes(name));
    const agents = await queryEach(query, reachable, (host) => {
      const { k3sServerLocation, systemdDir } = nodeViewOf(loaded, host).settings;
      return {
        installed: installation('agent', systemdDir),
        authority: agentCaChecksum(k3sServerLocation),
        servers: balancedServers(k3sServerLocation),
      };
    });
    const joined = agents.flatMap(({ facts }) => (facts.installed?.args === undefined ? [] : facts));
    const authorities = [known.token && caHashOf(known.token), ...joined.map(({ authority }) => authority)];
    const ofAgents = joined.flatMap(({ installed, servers = [] }) =>
      [(installed && joinedBy(installed)) ?? [], servers].flat(),
    );
    const fromHere = [
      ...known.urls,
      ...(await contextServers(viewOf(firstNodeOf(loaded.cluster()), loaded.fleet))),
    ];
    const urls = [...fromHere, ...ofAgents].filter((url) => URL.canParse(url) && url.startsWith('https:'));
    const asked = [...new Set(urls)].flatMap((url) =>
      // The control node may have no way to the names that the agents use.
      [...(fromHere.includes(url) ? [undefined] : []), ...witnesses].map(async (witness) => {
        const { hostname, port } = hostAndPort(new URL(url));
        const socket =
          witness === undefined
            ? connect(port, hostname)
            : socketThrough(
                (script, options) => query.session(witness).runBeside(script, options),
                hostname,
                port,
                scaled(2 * answersWithinMs),
              );
        const authority = await authorityAt(socket, url);
        return authority !== undefined && authorities.includes(authority) ? { url, witness } : [];
      }),
    );
    const [found] = (await Promise.all(asked)).flat();
    if (found !== undefined)
      throw new FleetError(oldServerRuns({ url: found.url, witness: found.witness ?? 'the control node' }));
  });
}
