import { askEach, type Queries } from '../../engine/fact.ts';
import { type Refuse, refuseWith } from '../../engine/step.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { isBlank, type ServerData } from '../facts/server-data.ts';
import { chartConflict } from '../inventory/charts/error-codes.ts';
import { bootstrapProblem } from '../inventory/charts/known/network-plugin.ts';
import type { ChartProblem } from '../inventory/charts/known/problems.ts';
import { answeringServer, type NodesByServer } from '../node/cluster-nodes.ts';
import { reportedSettings } from '../node/running-process.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askServersData } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';

/** Turns the inventory's warning about `bootstrap` into a refusal, unless the network plugin runs already. */

export interface ObservedNetwork {
  readonly nodes: NodesByServer;
  readonly data: ReadonlyMap<string, ServerData | undefined>;
}

function problemOf(server: K3sNodeView): ChartProblem | undefined {
  return bootstrapProblem(server.settings.charts, k3sSetting(server, 'flannel-backend'));
}

export function askNetwork(server: K3sNodeView): Queries<Partial<ObservedNetwork>> {
  if (problemOf(server) === undefined) return {};
  const queries: Queries<ObservedNetwork> = {
    nodes: askEach(server.servers, k3sNodes),
    data: askServersData(server),
  };
  return queries as Queries<Partial<ObservedNetwork>>;
}

export function whyNotBootstrap(server: K3sNodeView, observed: Partial<ObservedNetwork>): Refuse | undefined {
  const problem = problemOf(server);
  if (problem === undefined || mayRunPlugin(observed)) return undefined;
  return refuseWith(chartConflict({ reason: problem.because, correction: problem.fix }));
}

function mayRunPlugin({ nodes = new Map(), data = new Map() }: Partial<ObservedNetwork>): boolean {
  const listed = answeringServer(nodes)?.nodes;
  if (listed === undefined) return [...data.values()].some((one) => one === undefined || !isBlank(one));
  const hasFlannel = listed.some((node) => {
    const settings = node.controlPlane ? reportedSettings(node) : undefined;
    return settings !== undefined && effectiveSetting('flannel-backend', settings) !== 'none';
  });
  // Nodes that are down for another reason must not block their repair.
  const lacksNetwork = listed.every(({ ready, readyMessage }) => !ready && /network/i.test(readyMessage));
  return !hasFlannel && !lacksNetwork;
}
