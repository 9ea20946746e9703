import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import type { Invocation, OwnFlags } from '../../cli/command.ts';
import { type Cluster, firstNodeOf, wholeCluster } from '../inventory/cluster.ts';
import { uniqueName } from '../inventory/own-names.ts';
import { settingsOf } from '../inventory/settings.ts';
import { type OpenedFleet, openFleet } from '../load/load-cluster.ts';
import { noteVarsNearby } from '../load/vars-nearby.ts';
import { type PlaybookRun, playbookRun } from './playbook-run.ts';

/** A run of one of the playbooks that fleet brings, on the one cluster of the inventory or the one that `--cluster` names. */
export interface ClusterRun extends PlaybookRun {
  /** The name of its kubeconfig context: it identifies a cluster even if all clusters name their groups alike. */
  readonly clusterName: string;
  /** The key of this cluster's `KeyedDigests`: its token. Empty if the inventory has none. */
  readonly digestKey: string;
}

/** Errors for `up` that commands for an existing cluster accept: it can be stopped or removed, whatever it would be given next. */
export const toleratedByExisting: readonly string[] = ['K3S_NETWORK'];

export async function clusterRun(
  invocation: Invocation,
  what: {
    readonly command: string;
    readonly playbook:
      | 'site'
      | 'reset'
      | 'reboot'
      | 'remove'
      | 'stop'
      | 'start'
      | 'restart'
      | 'repair'
      | 'upgrade'
      | 'restore'
      | 'restore-back'
      | 'rotate-certs'
      | 'rotate-token'
      | 'rotate-ca'
      | 'rotate-encryption-keys';
    /** Variables for the playbook; `-e` outranks them. */
    readonly vars?: Readonly<Record<string, unknown>>;
    readonly toleratesDown?: true;
    readonly joinsTogether?: true;
    readonly laterVersions?: readonly string[];
  },
  known?: OpenedFleet,
): Promise<ClusterRun> {
  const opened =
    known ??
    (await openFleet(invocation, {
      needsCluster: true,
      ...(what.playbook === 'site' ? {} : { tolerates: toleratedByExisting }),
    }));
  if (opened.playbookFolder !== undefined && what.command !== 'status')
    noteVarsNearby(invocation.console, opened.playbookFolder);
  const cluster = opened.cluster();
  const run = await playbookRun(
    invocation,
    {
      command: what.command,
      joinsTogether: what.joinsTogether === true,
      laterVersions: what.laterVersions,
      path: bundledPlaybook(what.playbook),
      isShipped: true,
      ...(what.toleratesDown === undefined ? {} : { toleratesDown: what.toleratesDown }),
      // Their locks allow one run at a time per cluster, also if this one works on a part of it.
      leaders: wholeCluster(opened.fleet, cluster).servers.map((host) => host.name),
    },
    within(opened, cluster, what.vars ?? {}),
  );
  const settings = settingsOf(firstNodeOf(cluster));
  return {
    ...run,
    cluster: uniqueName(opened.fleet, cluster),
    clusterName: settings.clusterContext,
    digestKey: settings.token?.reveal() ?? '',
  };
}

/** The variables of `up`, `upgrade` and `plan` for site.yml. */
export function siteVars(flags: OwnFlags): Readonly<Record<string, unknown>> {
  return {
    ...(flags.has('prune') ? { prune_nodes: true } : {}),
    ...(flags.has('allowRemovedApis') ? { allow_removed_apis: true } : {}),
  };
}

/** The same inventory with the groups of this cluster under the names that the playbooks use, and without hosts of other clusters. */
function within(opened: OpenedFleet, cluster: Cluster, vars: Readonly<Record<string, unknown>>): OpenedFleet {
  const { serverGroup, agentGroup, nodes } = cluster;
  return {
    ...opened,
    scope: opened.scope.with({ server_group: serverGroup, agent_group: agentGroup, ...vars }),
    extraVars: { ...vars, ...opened.extraVars },
    hostsOf: (pattern) => opened.hostsOf(pattern).filter((host) => nodes.includes(host)),
  };
}
