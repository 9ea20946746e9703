import { dirname } from 'node:path';
import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import type { FleetError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import type { Activity } from '../history/operation-table.ts';
import { clusterName, firstNodeOf } from '../inventory/cluster.ts';
import { ignoredInput } from '../inventory/input-check.ts';
import { inputVariables, isInputName, type OperationInputs } from '../inventory/operation-inputs.ts';
import { settingsOf } from '../inventory/settings.ts';
import type { TestRequest } from '../network/probe/pod-network-test.ts';
import { passwordOf } from '../rules/membership.ts';
import { note, type OperationContext, warn } from './context.ts';
import { withInventoryPlace } from './inventory-place.ts';
import {
  type InventoryOptions,
  type LoadedCluster,
  selectedNodes,
  varsNearbyText,
} from './loaded-cluster.ts';
import { type PlaybookOptions, type PlaybookRun, preparePlaybook } from './playbook-run.ts';
import { podNetworkRequest, verifyPodNetwork } from './pod-network.ts';
import { recordedRun } from './recorded-run.ts';
import { type ApprovalOptions, confirmAndApply, type RunOutcome, succeeded } from './run.ts';

/** A run of a bundled playbook on one cluster. */
export interface ClusterRun extends PlaybookRun {
  readonly clusterName: string;
  readonly shownName: LoadedCluster['shownName'];
  /** The key of its digests: the token, or empty if the inventory has none. */
  readonly digestKey: string;
  /** The key otherwise, once the run has queried the servers: their token without the hash of the CA, which may be rotated. */
  readonly serverToken: () => string | undefined;
  /** A server, if the inventory has one. */
  readonly firstNode: HostView;
  /** For the servers and the selected agents; `undefined` if the test is off. */
  readonly podNetwork: TestRequest | undefined;
}

interface BundledPlaybook {
  readonly command: string;
  /** A file in playbooks/, without its extension. */
  readonly playbook: string;
  /** They are no templates. Neither the inventory nor the user's extra variables set those that are left out. */
  readonly inputs?: OperationInputs;
  /** Its column in the operation table, if that is not the usual one of the playbook. */
  readonly activity?: Activity | undefined;
  /** The inventory in which the causes of errors are searched, if fleet has overridden some of its variables. */
  readonly written?: Fleet;
}

export async function prepareClusterRun(
  loaded: LoadedCluster,
  { command, playbook, inputs = {}, activity, written = loaded.fleet }: BundledPlaybook,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<ClusterRun> {
  if (loaded.playbookFolder !== undefined && command !== 'status')
    noteVarsNearby(loaded.options, context, loaded.playbookFolder);
  warnOfExtraInputs(loaded.options, context, loaded.extraVars);
  const cluster = loaded.cluster();
  const { serverGroup, agentGroup, nodes } = cluster;
  const narrowed: LoadedCluster = {
    ...loaded,
    scope: loaded.scope.with(asData({ server_group: serverGroup, agent_group: agentGroup })),
    extraVars: { ...loaded.extraVars, ...inputVariables(inputs) },
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter((host) => nodes.includes(host)),
  };
  const path = bundledPlaybook(playbook);
  const run = await preparePlaybook(narrowed, { command, path, isForCluster: true }, options, context);
  const settings = settingsOf(firstNodeOf(cluster));
  const name = clusterName(loaded.fleet, cluster);
  const steps = await loaded.steps(dirname(path));
  const explain = (error: FleetError, hostName: string): FleetError => {
    const host = written.hosts.get(hostName);
    const role = cluster.servers.some((server) => server.name === hostName) ? 'server' : 'agent';
    const step = steps.stepNamed(error.step ?? '');
    return host === undefined ? error : withInventoryPlace(error, { host, role, step, command });
  };
  const recorded = recordedRun(run, loaded, { bundled: playbook, activity }, options, context);
  return {
    ...recorded,
    plays: run.plays.map((play) => ({ ...play, explain })),
    cluster: name,
    clusterName: name,
    shownName: loaded.shownName,
    digestKey: settings.token?.reveal() ?? '',
    serverToken: () => {
      const token = recorded.recorder?.serverToken;
      return token && passwordOf(token);
    },
    firstNode: viewOf(firstNodeOf(cluster), loaded.fleet),
    podNetwork: podNetworkRequest(cluster, loaded.fleet, [
      ...new Set([...cluster.servers, ...selectedNodes(loaded)]),
    ]),
  };
}

/** For a run that brings a cluster back, which a broken pod network must not fail. */
export function warningOfPodNetwork(
  run: ClusterRun,
  { dryRun }: ApprovalOptions,
  context: OperationContext,
): ClusterRun {
  return {
    ...run,
    afterwards: async (outcome, reader) => {
      if (dryRun || !succeeded(outcome)) return;
      await verifyPodNetwork(run.podNetwork, reader, { severity: 'warning', hasChanged: true }, context);
    },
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

const warnOfExtraInputs = oncePer(
  (_inventory: InventoryOptions, context: OperationContext, extraVars: LoadedCluster['extraVars']): void => {
    for (const name of Object.keys(extraVars).filter(isInputName))
      warn(context, ignoredInput(name, 'an extra variable'));
  },
);
