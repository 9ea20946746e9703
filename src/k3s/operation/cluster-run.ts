import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import { oncePer } from '../../core/once-per.ts';
import { firstNodeOf, wholeCluster } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { uniqueName } from '../inventory/unique-names.ts';
import { note, type OperationContext } from './context.ts';
import { type InventoryOptions, type LoadedCluster, varsNearbyText } from './loaded-cluster.ts';
import { type PlaybookOptions, type PlaybookRun, preparePlaybook } from './playbook-run.ts';
import { confirmAndApply, type RunOutcome } from './run.ts';

/** A run of a bundled playbook on one cluster. */
export interface ClusterRun extends PlaybookRun {
  /** The name of its kubeconfig context, which identifies a cluster even if all clusters name their groups alike. */
  readonly clusterName: string;
  /** The key of its `KeyedDigests`: the token, or empty if the inventory has none. */
  readonly digestKey: string;
}

interface BundledPlaybook {
  readonly command: string;
  /** A file in playbooks/, without its extension. */
  readonly playbook: string;
  /** The user's extra variables take precedence. */
  readonly vars?: Readonly<Record<string, unknown>>;
}

export async function prepareClusterRun(
  loaded: LoadedCluster,
  { command, playbook, vars = {} }: BundledPlaybook,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<ClusterRun> {
  if (loaded.playbookFolder !== undefined && command !== 'status')
    noteVarsNearby(loaded.options, context, loaded.playbookFolder);
  const cluster = loaded.cluster();
  const { serverGroup, agentGroup, nodes } = cluster;
  const narrowed: LoadedCluster = {
    ...loaded,
    scope: loaded.scope.with({ server_group: serverGroup, agent_group: agentGroup, ...vars }),
    extraVars: { ...vars, ...loaded.extraVars },
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter((host) => nodes.includes(host)),
  };
  const path = bundledPlaybook(playbook);
  const run = await preparePlaybook(narrowed, { command, path, isForCluster: true }, options, context);
  const settings = settingsOf(firstNodeOf(cluster));
  return {
    ...run,
    // The locks on all servers allow one run at a time per cluster, even with --limit.
    leaders: wholeCluster(loaded.fleet, cluster).servers.map((host) => host.name),
    cluster: uniqueName(loaded.fleet, cluster),
    clusterName: settings.clusterContext,
    digestKey: settings.token?.reveal() ?? '',
  };
}

/** Plans a bundled playbook, asks for confirmation, and applies it. */
export async function confirmPlaybook(
  loaded: LoadedCluster,
  playbook: BundledPlaybook & { readonly question?: string },
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const run = await prepareClusterRun(loaded, playbook, options, context);
  return confirmAndApply(run, playbook.question ?? 'Do it?', options, context);
}

/** Once per inventory, however many runs follow. */
const noteVarsNearby = oncePer(
  (_inventory: InventoryOptions, context: OperationContext, folder: string): void =>
    note(context, varsNearbyText(folder)),
);
