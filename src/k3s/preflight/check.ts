import { hostFacts } from '../../ansible/facts/host.ts';
import type { AnyFact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { testPodNetwork } from '../network/probe/pod-network-test.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askRelease } from '../node-view/queries.ts';
import { admit } from '../operation/admit.ts';
import { connectionsTo } from '../operation/connect.ts';
import { note, type OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from '../operation/loaded-cluster.ts';
import { podNetworkRequest, untestedLine } from '../operation/pod-network.ts';
import { type HostQueries, type QueriedHost, queryEach, withHostQueries } from '../operation/query-hosts.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { parseVersion } from '../rules/version.ts';
import { allChecks } from './all-checks.ts';
import { type CheckQuery, factOf } from './check-query.ts';
import { checkedHost, excludedNodes } from './checked-host.ts';
import { apiFailureOf } from './facts/api-access.ts';
import type { Finding } from './finding.ts';
import { allRetestsOf } from './retests.ts';
import { queriesOf, runChecks } from './run-checks.ts';

/** Finds problems that would make k3s fail or hang. Changes nothing. */
export async function checkHosts(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<{ readonly hosts: number; readonly findings: readonly Finding[] }> {
  const { fleet } = loaded;
  const hosts = selectedNodes(loaded);
  const [first] = hosts;
  const queries = [...queriesOf(allChecks)];
  const { servers } = loaded.cluster();
  const identityOf = (host: Host) =>
    servers.includes(host) ? serverIdentity(nodeViewOf(loaded, host).settings) : undefined;
  const factsOf = (host: Host): Facts =>
    Object.fromEntries([
      ...queries.flatMap(([name, query]) =>
        'onControl' in query ? [] : [[name, factOf(query, viewOf(host, fleet))]],
      ),
      ['server identity', identityOf(host)],
    ]);
  const request = podNetworkRequest(loaded.cluster(), fleet, hosts);
  const [{ queried, podNetwork }, ofControl, release] = await Promise.all([
    withHostQueries(loaded, context, { asRoot: true }, async (query) => {
      const queried = await queryWithRetests(loaded, query, hosts, factsOf);
      const reader = query.reader(queried.map(({ result }) => result));
      return { queried, podNetwork: request && (await testPodNetwork(reader, request)) };
    }),
    first && controlResults(queries, nodeViewOf(loaded, first)),
    // If the channel cannot be resolved, only the requirements of its version stay unchecked: `outside` reports unreachable URLs.
    first &&
      askRelease(nodeViewOf(loaded, first))
        .fact.read()
        .catch(() => undefined),
  ]);
  const identities = servers.map(
    (host) => [host.name, queried.find((one) => one.host === host)?.result.of(identityOf(host))] as const,
  );
  admit('read', identifyCluster(new Map(identities)), context);
  const server = queried.find(
    ({ host, result }) => result.failed === undefined && nodeViewOf(loaded, host).role === 'server',
  );
  const held = queried
    .flatMap(({ result }) => result.of(hostFacts)?.addresses ?? [])
    .map(({ address }) => address);
  const apiFailure =
    server &&
    (await apiFailureOf(nodeViewOf(loaded, server.host), await connectionsTo(loaded, context), held));
  const excluded = excludedNodes(loaded.cluster().nodes, hosts);
  const reachable = queried.flatMap(({ host, facts, result }) => {
    // A host may have its own k3s_version.
    const version = parseVersion(nodeViewOf(loaded, host).settings.k3sVersion) ?? release;
    const results = { ...facts, ...ofControl };
    return (
      checkedHost(host, fleet, results, {
        askedMs: result.durationMs,
        release: version,
        excluded,
        apiFailure,
        podNetwork,
      }) ?? []
    );
  });
  const unreachable = queried.flatMap(({ result }) => {
    const error = result.errorOf(hostFacts);
    return error === undefined ? [] : [{ host: result.host, error }];
  });
  if (podNetwork?.untested !== undefined) note(context, untestedLine(podNetwork.untested));
  const findings = runChecks(allChecks, reachable, unreachable);
  return { hosts: hosts.length, findings: loaded.options.redactor.maskDeep(findings, () => 'own') };
}

type Facts = Readonly<Record<string, AnyFact<unknown> | undefined>>;

/** Queries the hosts, and then runs the queries that `allRetestsOf` names. */
async function queryWithRetests(
  { fleet }: LoadedCluster,
  query: HostQueries,
  hosts: readonly Host[],
  factsOf: (host: Host) => Facts,
): Promise<readonly QueriedHost<Facts>[]> {
  const queried = await queryEach(query, hosts, factsOf);
  const retests = allRetestsOf(
    queried.flatMap(
      ({ host, facts }) => checkedHost(host, fleet, facts, { askedMs: 0, release: undefined }) ?? [],
    ),
  );
  return Promise.all(
    queried.map(async (first) => {
      const retest = retests.get(first.host.name);
      const [again] = retest === undefined ? [] : await queryEach(query, [first.host], () => retest);
      return { ...first, facts: { ...first.facts, ...again?.facts } };
    }),
  );
}

async function controlResults(
  queries: readonly (readonly [string, CheckQuery])[],
  node: K3sNodeView,
): Promise<Readonly<Record<string, unknown>>> {
  const results = queries.map(async ([name, query]) =>
    'onControl' in query ? [[name, await query.onControl(node).read()]] : [],
  );
  return Object.fromEntries((await Promise.all(results)).flat());
}
