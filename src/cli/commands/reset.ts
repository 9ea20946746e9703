import { count, nameList, oneLine } from '../../core/wording.ts';
import { clusterRun } from '../../k3s/operation/cluster-run.ts';
import { drivePlan } from '../../k3s/operation/run.ts';
import type { RunCommand } from '../command.ts';
import { driveConfirming } from '../confirm-cluster.ts';

/** Removes k3s and all data of the cluster, after the user has typed its name. */
export const reset: RunCommand = async (invocation) => {
  const wanted = await clusterRun(invocation, { command: 'reset', playbook: 'reset' });
  if (invocation.settings.check) return drivePlan(invocation, wanted);
  const hosts = [...new Set(wanted.plays.flatMap((play) => play.hosts.map((host) => host.name)))];
  return driveConfirming(
    invocation,
    wanted,
    'fleet reset destroys a cluster',
    `This removes k3s and everything in the cluster from ${count(hosts.length, 'host')}: ${nameList(hosts.map(oneLine), 12)}.`,
  );
};
