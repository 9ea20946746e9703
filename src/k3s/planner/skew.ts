import { firstWithFeature, hasFeature } from '../rules/k3s-features.ts';
import { isTooOldForNewCluster } from '../rules/supported-releases.ts';
import { compareVersions, type K3sVersion, parseVersion, upgradeProblem } from '../rules/version.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import { type ClusterView, hasBegun, type NodeView, needsDemotion } from './cluster-view.ts';
import {
  agentDowngrade,
  agentNewer,
  agentTooOld,
  olderServerJoins,
  serversTooFarApart,
  serverVersionUnknown,
  versionCannotMigrate,
  versionTooOld,
} from './error-codes.ts';
import { refused } from './refusal.ts';

/** A current server, regardless of its role in the inventory. */
interface Running {
  readonly name: string;
  readonly version: K3sVersion;
}

/** How many minors a kubelet may be older. @see https://kubernetes.io/releases/version-skew-policy/ */
const kubeletLag = 3;

/** Why the desired versions cannot run together with those that are running. */
export function whyNotVersions(view: ClusterView): RefusedCluster | undefined {
  return whyNotBootstrapWith(view) ?? whyNotMigrateWith(view) ?? whyNotServers(view) ?? whyNotAgents(view);
}

/** Only for a new cluster: an upgrade of a running one may pass through old versions. */
function whyNotBootstrapWith(view: ClusterView): RefusedCluster | undefined {
  if (hasBegun(view)) return undefined;
  for (const { host, target } of [...view.servers, ...view.agents]) {
    if (target === undefined || !isTooOldForNewCluster(target)) continue;
    return refused(versionTooOld({ host, version: target.text }), host);
  }
  return undefined;
}

function whyNotMigrateWith({ desired, servers }: ClusterView): RefusedCluster | undefined {
  if (desired.datastore !== 'etcd') return undefined;
  for (const { host, workable, observed, target, version } of servers) {
    const release = target ?? version;
    if (!workable || observed?.data !== 'sqlite' || !release || hasFeature(release, 'sqliteMigration'))
      continue;
    const fixedIn = firstWithFeature(release, 'sqliteMigration');
    return refused(versionCannotMigrate({ host, version: release.text, fixedIn }), host);
  }
  return undefined;
}

function whyNotServers(view: ClusterView): RefusedCluster | undefined {
  const running = runningServers(view);
  for (const server of view.servers) {
    const { target, workable } = server;
    if (!workable || target === undefined) continue;
    const own = running.find(({ name }) => name === server.host)?.version;
    if (own !== undefined && compareVersions(own, target) === 0) continue;
    const unknown = own !== undefined && target.minor > own.minor ? ofUnknownVersion(view) : undefined;
    if (unknown !== undefined) {
      return refused(serverVersionUnknown({ host: unknown.host, version: target.text }), unknown.host);
    }
    const refusal = own && upgradeProblem(own, target);
    if (refusal) return refused(refusal, server.host);
    for (const other of running) {
      if (other.name === server.host) continue;
      const gap = whySkewTooLarge(other, server, target, own === undefined);
      if (gap !== undefined) return gap;
    }
  }
  return undefined;
}

/** An unreachable host that may be a server of unknown version. An agent in the inventory may have been a server until now. */
function ofUnknownVersion({ nodes, servers, agents }: ClusterView): NodeView | undefined {
  if (nodes !== undefined) return undefined;
  return [...servers, ...agents.filter(({ inLimit }) => inLimit)].find(
    ({ observed }) => observed === undefined,
  );
}

/** Two API servers may be one minor version apart, and a new one must not be older than the one that wrote the data. */
function whySkewTooLarge(
  other: Running,
  server: NodeView,
  target: K3sVersion,
  joins: boolean,
): RefusedCluster | undefined {
  if (upgradeProblem(other.version, target) === undefined) return undefined;
  const isDowngrade = target.minor <= other.version.minor;
  if (isDowngrade && !joins) return undefined;
  const skew = { host: server.host, version: target.text, server: other.name, running: other.version.text };
  const previousMinor = `v${target.major}.${target.minor - 1}`;
  return refused(
    isDowngrade ? olderServerJoins(skew) : serversTooFarApart({ ...skew, previousMinor }),
    server.host,
  );
}

function whyNotAgents(view: ClusterView): RefusedCluster | undefined {
  const lowest = lowestOf(serversAfter(view));
  const highest = highestRaised(view);
  for (const agent of view.agents) {
    const because =
      whyNotNewer(agent, lowest, view) ?? whyNotDowngrade(agent) ?? whyNotLeftBehind(agent, highest);
    if (because !== undefined) return because;
  }
  return undefined;
}

/** A demoted server also runs alongside the servers that are demoted after it, which still have their old version. */
function whyNotNewer(
  agent: NodeView,
  lowest: Running | undefined,
  view: ClusterView,
): RefusedCluster | undefined {
  const { target, version } = agent;
  const starts = changesVersion(agent) || (agent.workable && agent.observed?.installedRole !== 'agent');
  if (!starts || target === undefined) return undefined;
  // The oldest becomes an agent first.
  const isLater = (other: Running) => version === undefined || compareVersions(other.version, version) >= 0;
  const others = needsDemotion(agent)
    ? demoted(view).filter((other) => other.name !== agent.host && isLater(other))
    : [];
  const oldest = lowestOf([...(lowest === undefined ? [] : [lowest]), ...others]);
  if (oldest === undefined || compareVersions(target, oldest.version) <= 0) return undefined;
  return refused(
    agentNewer({ host: agent.host, version: target.text, server: oldest.name, running: oldest.version.text }),
    agent.host,
  );
}

function whyNotDowngrade(agent: NodeView): RefusedCluster | undefined {
  const { target, version } = agent;
  if (!changesVersion(agent) || needsDemotion(agent) || target === undefined || version === undefined)
    return undefined;
  if (agent.node === undefined || target.minor >= version.minor) return undefined;
  return refused(
    agentDowngrade({ host: agent.host, version: target.text, running: version.text }),
    agent.host,
  );
}

function whyNotLeftBehind(agent: NodeView, highest: Running | undefined): RefusedCluster | undefined {
  const { version } = agent;
  const isHere = agent.observed !== undefined && agent.node !== undefined && !needsDemotion(agent);
  if (!isHere || version === undefined || highest === undefined) return undefined;
  if (highest.version.minor - version.minor <= kubeletLag) return undefined;
  return refused(
    agentTooOld({
      agent: agent.host,
      running: version.text,
      server: highest.name,
      version: highest.version.text,
      allowedMinors: kubeletLag,
    }),
    agent.host,
  );
}

function changesVersion({ workable, target, version }: NodeView): boolean {
  return (
    workable && target !== undefined && (version === undefined || compareVersions(version, target) !== 0)
  );
}

/** The oldest of the running servers. No agent may be newer. */
export function lowestServerNow(view: ClusterView, except: NodeView): K3sVersion | undefined {
  return lowestOf(runningServers(view).filter(({ name }) => name !== except.host))?.version;
}

/** The servers after their waves, before any agent changes. */
function serversAfter(view: ClusterView): readonly Running[] {
  const gone = new Set(
    view.agents.filter((one) => needsDemotion(one) && one.workable).map(({ host }) => host),
  );
  const targets = view.servers.flatMap(({ host, target, workable }) =>
    workable && target !== undefined ? [{ name: host, version: target }] : [],
  );
  const changed = new Set(targets.map(({ name }) => name));
  return [...targets, ...runningServers(view).filter(({ name }) => !changed.has(name) && !gone.has(name))];
}

function demoted(view: ClusterView): readonly Running[] {
  const hosts = new Set(view.agents.filter(needsDemotion).map(({ host }) => host));
  return runningServers(view).filter(({ name }) => hosts.has(name));
}

/** The highest minor version that a server is upgraded to; `undefined` if none is. */
function highestRaised(view: ClusterView): Running | undefined {
  const raised = view.servers.flatMap(({ host, workable, target, version }) =>
    workable && target && version && target.minor > version.minor ? [{ name: host, version: target }] : [],
  );
  return raised.sort((a, b) => compareVersions(b.version, a.version))[0];
}

function lowestOf(servers: readonly Running[]): Running | undefined {
  return [...servers].sort((a, b) => compareVersions(a.version, b.version))[0];
}

function runningServers(view: ClusterView): readonly Running[] {
  const own = [...view.servers, ...view.agents].filter(isServerNow);
  const strangers = view.strangers.filter(({ role }) => role === 'server');
  return [
    ...own.flatMap(({ host, version }) => (version === undefined ? [] : [{ name: host, version }])),
    ...strangers.flatMap(({ name, version }) => {
      const parsed = parseVersion(version);
      return parsed === undefined ? [] : [{ name, version: parsed }];
    }),
  ];
}

/** For an unreachable host, its Node object decides. */
function isServerNow(one: NodeView): boolean {
  const { observed, node } = one;
  if (observed === undefined) return node?.role === 'server';
  return observed.data !== 'none' || needsDemotion(one);
}
