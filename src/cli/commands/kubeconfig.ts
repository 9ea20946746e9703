import { FleetError } from '../../core/errors.ts';
import { requireServer } from '../../k3s/inventory/cluster.ts';
import { serverKubeconfig } from '../../k3s/kubeconfig/facts/kubeconfig.ts';
import { k3sKubeconfigStep } from '../../k3s/kubeconfig/kubeconfig.ts';
import { entryFromK3s, mergeKubeconfig } from '../../k3s/kubeconfig/rules/kubeconfig.ts';
import { type OpenedFleet, openFleet, viewOf } from '../../k3s/load/load-cluster.ts';
import { clientUrl, k3sNode } from '../../k3s/node/node.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot } from '../../k3s/operation/query-hosts.ts';
import { driveApply } from '../../k3s/operation/run.ts';
import { singleStep } from '../../k3s/operation/single-step.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Merges the cluster's kubeconfig into the user's, or prints it. */
export const kubeconfig: RunCommand = async (invocation) => {
  const opened = await openFleet(invocation, { needsCluster: true });
  requireServer(opened.cluster(), 'fleet kubeconfig');
  if (invocation.flags.has('print')) {
    invocation.console.revealed(await printed(invocation, opened));
    return exit.ok;
  }
  const wanted = await singleStep(invocation, opened, {
    command: 'kubeconfig',
    name: 'Merge the kubeconfig',
    step: k3sKubeconfigStep,
    args: {},
    hosts: opened.cluster().servers,
    runOnce: true,
    become: { enabled: true },
    cluster: opened.cluster(),
  });
  return driveApply(invocation, wanted);
};

/** The kubeconfig of the first server that has one, with the name and address of the inventory. */
async function printed(invocation: Invocation, opened: OpenedFleet): Promise<string> {
  const { servers } = opened.cluster();
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(servers.map((host) => [host.name, [serverKubeconfig]])),
    asRoot,
  );
  const answer = answers.find((one) => one.of(serverKubeconfig) !== undefined);
  const host = servers.find(({ name }) => name === answer?.host);
  const text = answer?.of(serverKubeconfig);
  if (host === undefined || text === undefined) {
    const failed = answers.find((one) => one.failed !== undefined)?.failed;
    throw (
      failed ??
      new FleetError({
        code: 'NO_KUBECONFIG',
        message: 'no server has a kubeconfig yet',
        fix: 'Bring the servers up first: fleet up.',
      })
    );
  }
  const node = k3sNode(viewOf(host, opened.fleet));
  const entry = entryFromK3s(text.reveal(), node.settings.clusterContext, clientUrl(node));
  if (entry === undefined) {
    throw new FleetError({
      code: 'NO_KUBECONFIG',
      message: `the kubeconfig of ${host.name} holds no cluster`,
      fix: 'Look at /etc/rancher/k3s/k3s.yaml there.',
      host: host.name,
    });
  }
  return mergeKubeconfig(undefined, entry);
}
