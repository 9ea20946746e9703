import type { K3sNode } from '../../facts/nodes.ts';
import type { ProcessStart } from '../../facts/process-start.ts';

/** The k3s process on a host, as `inUse` and `startState` describe it. */
export interface K3sProcess {
  readonly state: string;
  readonly started?: ProcessStart | undefined;
}

/**
 * The single definition of a ready node: k3s is running, and the kubelet has reported Ready since k3s started. Returns
 * `undefined` if the node is ready. Such a status has the version of the running process, so an upgrade needs no other check.
 *
 * The API shows a node as Ready for 40 s after its k3s has ended, also across a restart. A kubelet always sends its status when
 * it starts, and then every five minutes if nothing changes; the Lease that it renews every 10 s says nothing about Ready. The
 * heartbeat and the process start both use the node's clock, so clock skew between hosts does not matter.
 * @param process k3s on the node's own host; without it, only the Node status counts
 * @param withoutNetwork a node without flannel is not Ready until another network plugin is installed: its report is enough
 * @see https://kubernetes.io/docs/reference/node/node-status/#heartbeats
 */
export function whyNotReady(
  found: K3sNode | undefined,
  process: K3sProcess | undefined,
  withoutNetwork = false,
): string | undefined {
  if (process !== undefined && process.state !== 'active') return `k3s is ${process.state}`;
  if (found === undefined) return 'the node is not registered';
  const started = process?.started;
  if (started !== undefined && isOlder(found, started)) return 'the node has not reported since k3s started';
  if (!found.ready && !withoutNetwork) return `NotReady${found.readyMessage && `: ${found.readyMessage}`}`;
  return undefined;
}

/** Whether the last report came from an earlier process. After a reboot the boot ids differ, even if the clock has lost its time. */
function isOlder({ reported }: K3sNode, started: ProcessStart): boolean {
  if (reported === undefined) return false;
  if (reported.bootId !== '' && started.bootId !== '' && reported.bootId !== started.bootId) return true;
  return reported.at < started.at;
}
