import { FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { nameList } from '../../core/wording.ts';
import type { Host } from '../../engine/fleet.ts';
import { k3sNodes } from '../../k3s/facts/nodes.ts';
import { desiredRelease, releaseAt } from '../../k3s/facts/release.ts';
import { serverData } from '../../k3s/facts/server-data.ts';
import { firstNodeOf } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { upgradePath } from '../../k3s/rules/upgrade-path.ts';
import {
  compareVersions,
  isChannel,
  type K3sVersion,
  mustParseVersion,
  parseVersion,
  upgradeProblem,
} from '../../k3s/rules/version.ts';
import { type StagedBinaries, stagedBinaries } from '../facts/binary.ts';
import { hasEtcdFiles } from '../facts/server-data.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { answeringServer } from '../node/cluster-nodes.ts';
import { confirmPlaybook, prepareClusterRun } from '../operation/cluster-run.ts';
import { note, type OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { confirmAndApply, succeeded } from '../operation/run.ts';
import { isUnfinished, progressFacts, type UpgradeProgress } from '../preflight/unfinished-upgrade.ts';
import { isHealthy } from '../preflight/upgradable.ts';
import { approvalInputs, siteInputs, type UpOptions } from '../up/up.ts';
import { applyUntilUsable, type UpOutcome } from '../up/usable-cluster.ts';
import {
  intermediateVersionsNeeded,
  runningVersionUnknown,
  unsuitableIntermediateVersion,
} from './error-codes.ts';

export interface UpgradeOptions extends UpOptions {
  /** A version or channel. Default: `k3s_version`. */
  readonly to?: string;
  /** Needed to cross several minor versions: the intermediate versions, or `auto` for the newest of each minor. */
  readonly upgradePath?: 'auto' | readonly string[];
}

/** Upgrades the cluster, one minor version at a time. Each version is a run; a dry run plans only the first. */
export async function upgradeCluster(
  loaded: LoadedCluster,
  options: UpgradeOptions,
  context: OperationContext,
): Promise<UpOutcome> {
  const withVersion = async (version: string): Promise<LoadedCluster> => {
    const pinned = await loaded.withVariables({ k3s_version: version }, context);
    FleetErrors.throwIfAny(pinned.toleratedErrors);
    return pinned;
  };
  const target = options.to === undefined ? loaded : await withVersion(options.to);
  const { versions, restarting } = await stagesOf(target, options, context);
  const isPath = versions.length > 1;
  if (isPath) note(context, `${versions.length} upgrades, one after the other: ${versions.join(', then ')}.`);
  const agents = agentsInLimit(target).map(({ name }) => name);
  let outcome: UpOutcome = { status: 'unchanged', errors: [], plan: [] };
  // The requirements of the last version, and the airgap files of all, are checked before the first one is installed.
  const inputs: OperationInputs = {
    ...siteInputs(options),
    ...approvalInputs(options),
    upgrade_target: versions.at(-1),
    upgrade_versions: versions,
    upgrade_agents: agents,
  };
  const playbook = { command: 'upgrade', playbook: 'upgrade', inputs, written: target.fleet };
  let isCovered = false;
  for (const [index, version] of versions.entries()) {
    const pinned = await withVersion(version);
    // Without an API, a plan cannot name the drains and workloads of the other nodes.
    if (index === 0 && !options.approved && !options.dryRun && restarting.length > 0) {
      note(context, `The API is down, so ${nameList(restarting)} is finished first. A second plan follows.`);
      outcome = await confirmPlaybook(limitedTo(pinned, restarting), playbook, options, context);
      if (!succeeded(outcome)) return outcome;
    }
    const later = versions.slice(index + 1);
    const own: UpgradeOptions = isCovered
      ? { ...options, approved: true }
      : { ...options, laterVersions: later };
    const run = await prepareClusterRun(pinned, playbook, own, context);
    if (isPath && !options.dryRun) note(context, `Upgrade ${index + 1} of ${versions.length}: ${version}`);
    const question = later.length > 0 ? `Do it, and the ${later.length} after it?` : 'Do it?';
    // A pod network that was broken before fails only the last upgrade.
    const podNetwork = later.length > 0 ? undefined : run.podNetwork;
    const current = await applyUntilUsable({ ...run, podNetwork }, own, context, (one) =>
      confirmAndApply(one, question, own, context),
    );
    if (options.dryRun && later.length > 0)
      note(context, `These versions follow, each with a separate plan: ${later.join(', ')}.`);
    if (options.dryRun || !succeeded(current)) return current;
    // The first plan with changes names the later upgrades, so its approval covers them.
    isCovered ||= current.status === 'changed';
    outcome = outcome.status === 'changed' ? { ...outcome, cluster: current.cluster } : current;
  }
  return outcome;
}

/** The versions to install, and the servers that must bring the API back before the other nodes can be planned. */
async function stagesOf(
  loaded: LoadedCluster,
  options: UpgradeOptions,
  context: OperationContext,
): Promise<{ readonly versions: readonly string[]; readonly restarting: readonly string[] }> {
  const cluster = loaded.cluster();
  const { k3sVersion, channelsUrl, airgapDir } = settingsOf(firstNodeOf(cluster));
  // Agents may skip minor versions.
  if (cluster.servers.length === 0) return { versions: [k3sVersion], restarting: [] };
  const to = await desiredRelease(k3sVersion, channelsUrl, airgapDir).read();
  const observed = await observeCluster(loaded, to, context);
  const selected = selectedNodes(loaded).map(({ name }) => name);
  const restarting = observed.restarting.filter((name) => selected.includes(name));
  return {
    versions: await versionsToInstall(loaded, observed, to, options),
    restarting: restarting.length < selected.length ? restarting : [],
  };
}

/** @throws FleetError MINOR_DOWNGRADE, or UPGRADE_PATH if intermediate versions are needed without `upgradePath` */
async function versionsToInstall(
  loaded: LoadedCluster,
  { running, hasEtcd, unfinished }: ObservedCluster,
  to: K3sVersion,
  options: UpgradeOptions,
): Promise<readonly string[]> {
  const { k3sVersion, channelsUrl, airgapDir } = settingsOf(firstNodeOf(loaded.cluster()));
  // The run resolves the channel again for each node, and never downgrades.
  if (isChannel(k3sVersion) && running.some((from) => compareVersions(from, to) >= 0)) return [k3sVersion];
  const backwards = running
    .map((from) => upgradeProblem(from, to))
    .find((problem) => problem?.code === 'MINOR_DOWNGRADE');
  if (backwards !== undefined) throw new FleetError(backwards);
  const requestedPath = options.upgradePath;
  // Only with a path or a channel can the same command have been installing another version than `to`.
  const first =
    unfinished !== undefined && (requestedPath !== undefined || isChannel(k3sVersion)) ? [unfinished] : [];
  const path = upgradePath(first.length > 0 ? first : running, to, hasEtcd);
  if (path.between.length === 0) return [...first, to].map(({ text }) => text);
  if (requestedPath === undefined) {
    const { from, between } = path;
    const minorsAhead = to.minor - from.minor;
    throw new FleetError(intermediateVersionsNeeded({ from: from.text, to: to.text, minorsAhead, between }));
  }
  const named = requestedPath === 'auto' ? [] : requestedPath;
  const stops = path.between.map(async (stop) => {
    const name = named.find((text) => text === stop.minor || text.startsWith(`${stop.minor}.`));
    if (name === undefined || name === stop.minor) return releaseAt(stop, channelsUrl, airgapDir);
    const release = mustParseVersion(name);
    if (stop.etcd === undefined || stop.accepts(release)) return release;
    throw usageError(unsuitableIntermediateVersion({ to: to.text, through: name, etcd: stop.etcd }));
  });
  return [...first, ...(await Promise.all(stops)), to].map(({ text }) => text);
}

function limitedTo(loaded: LoadedCluster, hosts: readonly string[]): LoadedCluster {
  return {
    ...loaded,
    options: { ...loaded.options, limit: hosts.join(',') },
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter(({ name }) => hosts.includes(name)),
  };
}

function agentsInLimit(loaded: LoadedCluster): readonly Host[] {
  const included = new Set(loaded.hostsOf('all'));
  return loaded.cluster().agents.filter((host) => included.has(host));
}

/** Whether an upgrade to this version has begun on a host, and has not ended. */
function awaits(host: UpgradeProgress & { readonly staged?: StagedBinaries }, version: K3sVersion): boolean {
  return (
    isUnfinished(host, version) ||
    [...(host.staged?.values() ?? [])].some((one) => one?.text === version.text)
  );
}

interface ObservedCluster {
  /** The versions that the API reports for the servers; without an API, those of their binaries. */
  readonly running: readonly K3sVersion[];
  readonly hasEtcd: boolean;
  /** If no API responds: the servers on which an upgrade was interrupted. */
  readonly restarting: readonly string[];
  /** A version before the target that an interrupted upgrade has installed on a server, and not finished on all nodes. */
  readonly unfinished?: K3sVersion;
}

/** @throws FleetError NOT_UPGRADABLE if no API responds, and no upgrade was interrupted on a server */
async function observeCluster(
  loaded: LoadedCluster,
  to: K3sVersion,
  context: OperationContext,
): Promise<ObservedCluster> {
  const servers = await queryHosts(loaded, context, loaded.cluster().servers, (host) => ({
    api: k3sNodes,
    data: serverData(nodeViewOf(loaded, host).settings),
  }));
  const hasEtcd = servers.some(({ facts }) => hasEtcdFiles(facts.data));
  const nodes = answeringServer(new Map(servers.map(({ host, facts }) => [host.name, facts.api])))?.nodes;
  const reported = nodes
    ?.filter((node) => node.controlPlane)
    .flatMap((node) => parseVersion(node.version) ?? []);
  const isSettled = nodes?.every(
    (node) => isHealthy(node) && !node.cordonedByFleet && node.version === nodes[0]?.version,
  );
  if (reported !== undefined && (isSettled || reported.some(({ text }) => text === to.text)))
    return { running: reported, hasEtcd, restarting: [] };

  const reachable = servers.flatMap(({ host, result }) => (result.failed === undefined ? [host] : []));
  const hosts = await queryHosts(
    loaded,
    context,
    reachable.length === 0 ? [] : [...reachable, ...agentsInLimit(loaded)],
    (host) => ({
      ...progressFacts(nodeViewOf(loaded, host)),
      staged: stagedBinaries,
    }),
  );
  const ofServers = hosts.slice(0, reachable.length);
  const restarting = ofServers.flatMap(({ host, facts }) =>
    reported === undefined && isUnfinished(facts, facts.binary?.version) ? host.name : [],
  );
  if (reported !== undefined || restarting.length > 0) {
    const installed = ofServers.flatMap(({ facts }) => facts.binary?.version ?? []).sort(compareVersions);
    const newest = installed.at(-1);
    const isPending =
      newest !== undefined &&
      compareVersions(newest, to) < 0 &&
      hosts.some(({ facts }) => awaits(facts, newest));
    return {
      running: reported ?? installed,
      hasEtcd,
      restarting,
      unfinished: isPending ? newest : undefined,
    };
  }
  const [failed] = servers.flatMap(({ result }) => result.failed ?? []);
  throw failed ?? new FleetError(runningVersionUnknown());
}
