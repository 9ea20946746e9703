import { oncePer } from '../../core/once-per.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type AnyFact, askControl, askEach, type EachQuery, type Queries } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type HostView, type Plan, refuse, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { askNodes, companions } from '../host/companions.ts';
import { inputOf, replacesData } from '../inventory/operation-inputs.ts';
import { askReports, type NetworkReports } from '../network/addresses.ts';
import { finalRelease } from '../node/coming-releases.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askRelease, inDataFolder } from '../node-view/queries.ts';
import type { K3sVersion } from '../rules/version.ts';
import { allChecks } from './all-checks.ts';
import { factOf } from './check-query.ts';
import { type CheckedHost, checkedHost, excludedNodes } from './checked-host.ts';
import { diskCheck } from './disk-findings.ts';
import { overrideBlocksChange, preflightWarnings } from './error-codes.ts';
import { evidenceOf, type Finding, fixesOf } from './finding.ts';
import { publicNetworkCheck } from './node-address-findings.ts';
import { otherClusterCheck } from './other-cluster-findings.ts';
import { portTakeoverCheck } from './port-findings.ts';
import { allRetestsOf } from './retests.ts';
import { roleChangeDrainCheck } from './role-change-drain.ts';
import { queriesOf, runChecks } from './run-checks.ts';
import { serverTokenCheck } from './server-token-findings.ts';
import { overrideCheck } from './service-findings.ts';

/** By query name: a map from node name to result, or the result of the control node. */
type Observed = {
  readonly [query: string]: unknown;
  readonly release: K3sVersion;
  readonly serverReports: NetworkReports;
  readonly serverCas?: CheckedHost['serverCas'];
};

const queries = [...queriesOf(allChecks)];

/** The time that a busy small board may take to answer. A run does not measure it. */
const slowQueryMs = scaled(8000);

/**
 * Runs in a separate play with `max_fail_percentage: 0`, so that an error on one node stops the run before any
 * change. Its queries share a round trip with the other steps.
 */
export const k3sPreflightStep = nodeStep<Observed>({
  name: 'k3s_preflight',
  k3s: { isDocumented: true },
  summary: '`fleet check` would find no error on the node. All nodes of the play are compared.',
  readsOnly: true,
  look(node, host): Queries<Observed> {
    const nodes = companions(host);
    const asked = queries.map(([name, query]) => {
      if ('onControl' in query) return [name, askControl(query.onControl(node))];
      if (!('perNode' in query)) return [name, askNodes(nodes, factOf(query, host))];
      const factFor = (other: string) => query.perNode(other, host.fleet);
      return [name, askNodes(nodes, factFor((nodes[0] ?? host).name), factFor)];
    });
    const outside = serversOutside(nodes, node.servers);
    return {
      ...Object.fromEntries(asked),
      serverReports: askReports(node, host.fleet, outside),
      serverCas: askEach(outside, inDataFolder(node, agentCaChecksum)),
      release: askRelease(node),
    };
  },
  followUp: (observed, _args, host) => retestQueries(firstCheckedHosts(observed, host)),
  plan(observed, _node, host): Plan<Observed> {
    // `k3s_install` warns about overrides. They do not stop a plan that is only made to report drift.
    const isReportedLater = ({ check, severity }: Finding): boolean =>
      check === overrideCheck.name && (severity === 'warning' || inputOf(host, 'reports_drift'));
    const isRetested = Object.keys(observed).some((name) => name.startsWith('retest '));
    const hosts = (isRetested ? retestedHosts : firstCheckedHosts)(observed, host);
    const all = findingsOf(hosts).filter(
      (finding) =>
        finding.host === host.name && !isReportedLater(finding) && finding.check !== serverTokenCheck.name,
    );
    const own = all.filter(({ isMended }) => isMended !== true);
    // The steps of a restore check the space that it needs, which is less than a new node should have. And its cluster has its network and ports.
    const waived = [
      ...(replacesData(host) ? [diskCheck, publicNetworkCheck, portTakeoverCheck] : []),
      ...(inputOf(host, 'reports_drift') ? [portTakeoverCheck, otherClusterCheck] : []),
    ].map(({ name }) => name);
    const errors = own.filter(({ severity, check }) => severity === 'error' && !waived.includes(check));
    if (errors.length > 0 && errors.every(({ check }) => check === overrideCheck.name))
      return refuseWith(overrideBlocksChange({ findings: errors }));
    if (errors.length > 0) return refuse(evidenceOf(errors), fixesOf(errors));
    if (own.length === 0) {
      const fixable = all.map(({ check }) => check).join(', ');
      return unchanged(
        fixable === ''
          ? 'the checks found nothing'
          : `the checks found only problems that host preparation fixes: ${fixable}`,
      );
    }
    const changesRole =
      hosts.some((one) => one.host === host.name && one.network.there?.otherRole) &&
      !inputOf(host, 'reports_drift') &&
      !replacesData(host);
    return {
      ...unchangedBut('the checks found no error', preflightWarnings({ findings: own })),
      impact: changesRole ? [roleChangeDrainCheck(host)] : undefined,
    };
  },
});

const serversOutside = oncePer((nodes: readonly Host[], servers: readonly string[]): readonly string[] =>
  servers.filter((server) => !nodes.some(({ name }) => name === server)),
);

/** Makes the checked hosts once for all nodes of a cluster, as long as the query results are the same. */
function oncePerResults(): (observed: Observed, host: HostView) => readonly CheckedHost[] {
  /** Keyed by the first node of each cluster. */
  const cache = new WeakMap<
    object,
    { readonly inputs: readonly unknown[]; readonly hosts: readonly CheckedHost[] }
  >();
  return ({ release: next, ...results }, host) => {
    const release = finalRelease(host, next);
    const nodes = companions(host);
    const key = nodes[0] ?? nodes;
    const inputs = [release, nodes, ...Object.values(results)];
    const last = cache.get(key);
    const isKnown =
      last?.inputs.length === inputs.length && last.inputs.every((one, index) => isSame(one, inputs[index]));
    const hosts = isKnown ? last.hosts : checkedHosts({ ...results, release }, host);
    // The next node probably gets these very maps, which are compared at once.
    cache.set(key, { inputs, hosts });
    return hosts;
  };
}

// Two caches, because each node asks first without the results of the retests, and then with them.
const firstCheckedHosts = oncePerResults();
const retestedHosts = oncePerResults();

function checkedHosts(
  { release, serverReports, serverCas, ...results }: Observed,
  host: HostView,
): readonly CheckedHost[] {
  const nodes = companions(host);
  const excluded = excludedNodes(k3sNode(host).cluster.nodes, nodes);
  const byNode = (name: string) => results[name] as ReadonlyMap<string, unknown> | undefined;
  const readers = queries.map(([name, query]): ((node: Host) => readonly [string, unknown]) => {
    if ('onControl' in query) return () => [name, results[name]];
    const [retested, first] = [byNode(`retest ${name}`), byNode(name)];
    return (node) => [name, retested?.get(node.name) ?? first?.get(node.name)];
  });
  return nodes.flatMap((node) => {
    const own = readers.map((read) => read(node));
    const run = { askedMs: slowQueryMs, release, excluded, serverReports, serverCas };
    return checkedHost(node, host.fleet, Object.fromEntries(own), run) ?? [];
  });
}

const findingsOf = oncePer((hosts: readonly CheckedHost[]): readonly Finding[] =>
  runChecks(allChecks, hosts),
);

const retestQueries = oncePer((hosts: readonly CheckedHost[]): Partial<Queries<Observed>> | undefined => {
  const retests = allRetestsOf(hosts);
  if (retests.size === 0) return undefined;
  const names = new Set([...retests.values()].flatMap(Object.keys));
  return Object.fromEntries(
    [...names].map((name) => {
      const asked = [...retests].flatMap(([host, facts]) => (name in facts ? [host] : []));
      return [
        `retest ${name}`,
        askEach(asked, (host) => retests.get(host)?.[name] as AnyFact<unknown>) as EachQuery<unknown>,
      ];
    }),
  );
});

/** Maps with the same values are the same. */
function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (!(one instanceof Map && other instanceof Map) || one.size !== other.size) return false;
  return [...one].every(([host, value]) => other.get(host) === value);
}
