import { count, nameList, oneLine } from '../../core/wording.ts';
import { wholeCluster } from '../inventory/cluster.ts';
import { prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmByNameAndApply, type RunOutcome } from '../operation/run.ts';
import { k3sAbsentStep } from './absent.ts';

export interface ResetOptions extends PlaybookOptions {
  /** Leave the directories of the local volumes on the hosts. */
  readonly keepVolumes?: boolean;
}

export interface ResetOutcome extends RunOutcome {
  /** Absent unless the run has succeeded and removed k3s. */
  readonly removed?: {
    readonly cluster: string;
    readonly hosts: readonly string[];
    /** Whether no host of the cluster is left, in the inventory or elsewhere. */
    readonly isWholeCluster: boolean;
  };
}

/** Removes k3s and all data of the cluster. Requires the name of the cluster. */
export async function resetCluster(
  loaded: LoadedCluster,
  options: ResetOptions,
  context: OperationContext,
): Promise<ResetOutcome> {
  const inputs = { keep_volumes: options.keepVolumes };
  const run = await prepareClusterRun(
    loaded,
    { command: 'reset', playbook: 'reset', inputs },
    options,
    context,
  );
  const hosts = [...new Set(run.plays.flatMap((play) => play.hosts.map((host) => oneLine(host.name))))];
  const texts = {
    summary: 'fleet reset destroys a cluster',
    question: `This removes k3s and everything in the cluster${options.keepVolumes ? ', except the data of local volumes,' : ''} from ${count(hosts.length, 'host')}: ${nameList(hosts, 12)}.`,
  };
  const finished = new Set<string>();
  const emit: OperationContext['emit'] = (event) => {
    const isRemoval = event.kind === 'task-finished' && event.step === k3sAbsentStep.name;
    if (isRemoval && (event.status === 'changed' || event.status === 'unchanged')) finished.add(event.host);
    context.emit(event);
  };
  const outcome = await confirmByNameAndApply(run, texts, options, { ...context, emit });
  if (outcome.status !== 'changed' || finished.size === 0) return outcome;
  const { servers, nodes } = wholeCluster(loaded.fleet, loaded.cluster());
  const done = nodes.map(({ name }) => name).filter((name) => finished.has(name));
  const isWholeCluster = servers.length > 0 && done.length === nodes.length;
  return { ...outcome, removed: { cluster: run.clusterName, hosts: done, isWholeCluster } };
}
