import { count, nameList, oneLine } from '../../core/wording.ts';
import { prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmByNameAndApply, type RunOutcome } from '../operation/run.ts';

/** Removes k3s and all data of the cluster. Requires the name of the cluster. */
export async function resetCluster(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const run = await prepareClusterRun(loaded, { command: 'reset', playbook: 'reset' }, options, context);
  const hosts = [...new Set(run.plays.flatMap((play) => play.hosts.map((host) => oneLine(host.name))))];
  const texts = {
    summary: 'fleet reset destroys a cluster',
    question: `This removes k3s and everything in the cluster from ${count(hosts.length, 'host')}: ${nameList(hosts, 12)}.`,
  };
  return confirmByNameAndApply(run, texts, options, context);
}
