import { FleetError } from '../../core/errors.ts';
import { apiReady } from '../facts/nodes.ts';
import { clusterName, requireServer } from '../inventory/cluster.ts';
import { admit, queryIdentity } from '../operation/admit.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';
import { prepareStep } from '../operation/single-step.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { clientAddress, isLeftBehind } from './current-servers.ts';
import { kubeconfigWithoutCluster, noKubeconfigYet } from './error-codes.ts';
import { serverKubeconfig } from './facts/kubeconfig.ts';
import { type KubeconfigResult, k3sKubeconfigStep, kubeconfigIn } from './kubeconfig.ts';
import { freshestKubeconfig } from './rules/admin-credentials.ts';
import { entryFromK3s, mergeKubeconfig } from './rules/kubeconfig.ts';

export interface KubeconfigOutcome extends RunOutcome {
  /** Absent if the run has not merged the kubeconfig. */
  readonly kubeconfig?: KubeconfigResult;
}

/** Merges the kubeconfig of the cluster into the user's. */
export async function installKubeconfig(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<KubeconfigOutcome> {
  const cluster = loaded.cluster();
  requireServer(cluster, 'fleet kubeconfig');
  const identity = await queryIdentity(loaded, context);
  admit('kubeconfig', identity, context);
  const down = await apisDown(loaded, identity, context);
  const running = cluster.servers.filter(({ name }) => !down.includes(name));
  const unreachable = down.filter((name) => identity.observed.get(name) === undefined);
  const task = {
    command: 'kubeconfig',
    name: 'Merge the kubeconfig',
    step: k3sKubeconfigStep,
    args: { apis_down: down, unreachable },
    // One server is enough. If none runs, the run reports why servers are unreachable.
    hosts: running.length > 0 ? running : cluster.servers,
    runOnce: true,
    become: { enabled: true },
    cluster,
  };
  const run = await prepareStep(loaded, task, options, context);
  let kubeconfig: KubeconfigResult | undefined;
  const onResult = (_step: unknown, result: unknown): void => {
    kubeconfig = kubeconfigIn(result);
  };
  const plays = run.plays.map((play) => ({ ...play, onResult }));
  return { ...(await applyRun({ ...run, plays }, options, context)), kubeconfig };
}

/** The kubeconfig of a server, with the name and address of the inventory. */
export async function fetchKubeconfig(loaded: LoadedCluster, context: OperationContext): Promise<string> {
  requireServer(loaded.cluster(), 'fleet kubeconfig');
  const identity = await queryIdentity(loaded, context);
  admit('kubeconfig', identity, context);
  const ofCluster = loaded.cluster().servers.filter(({ name }) => !isLeftBehind(identity, name));
  const servers = await queryHosts(loaded, context, ofCluster, () => ({
    text: serverKubeconfig,
  }));
  const text = freshestKubeconfig(servers.map(({ facts }) => facts.text));
  const host = servers.find(({ facts }) => facts.text === text)?.host;
  if (host === undefined || text === undefined) {
    const [failed] = servers.flatMap(({ result }) => result.failed ?? []);
    throw failed ?? new FleetError(noKubeconfigYet());
  }
  const down = await apisDown(loaded, identity, context);
  const { url, warning } = clientAddress(nodeViewOf(loaded, host), identity, down);
  if (warning !== undefined) warn(context, warning);
  const entry = entryFromK3s(text.reveal(), clusterName(loaded.fleet, loaded.cluster()), url);
  if (entry === undefined) {
    throw new FleetError({ ...kubeconfigWithoutCluster({ host: host.name }), host: host.name });
  }
  return mergeKubeconfig(undefined, entry);
}

/** The servers that do not serve the cluster's API now. */
async function apisDown(
  loaded: LoadedCluster,
  identity: ClusterIdentity,
  context: OperationContext,
): Promise<readonly string[]> {
  const { servers } = loaded.cluster();
  const reachable = servers.filter(
    ({ name }) => identity.observed.get(name) !== undefined && !isLeftBehind(identity, name),
  );
  const results = await queryHosts(loaded, context, reachable, () => ({ api: apiReady }));
  const ready = results.flatMap(({ host, facts }) => (facts.api === true ? host : []));
  return servers.filter((host) => !ready.includes(host)).map(({ name }) => name);
}
