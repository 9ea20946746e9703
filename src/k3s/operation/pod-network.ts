import { formatDeadline } from '../../core/duration-text.ts';
import { FleetError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { oneLine } from '../../core/wording.ts';
import type { FactReader } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { type Cluster, firstNodeOf } from '../inventory/cluster.ts';
import { podNetworkBroken } from '../network/probe/error-codes.ts';
import { type TestRequest, testPodNetwork } from '../network/probe/pod-network-test.ts';
import { servesApi, usesCustomCni } from '../node/readiness.ts';
import { k3sNode } from '../node-view/node.ts';
import { note, type OperationContext, unlessAborted, warn } from './context.ts';

/** A node is Ready before flannel, kube-proxy and its tunnels to the servers have caught up. */
export const startPatienceMs = 45_000;

/** The test of the pod network between these hosts; `undefined` if the inventory turns it off. */
export function podNetworkRequest(
  cluster: Cluster,
  fleet: Fleet,
  hosts: readonly Host[],
): TestRequest | undefined {
  const first = k3sNode(viewOf(firstNodeOf(cluster), fleet));
  if (!first.settings.podNetworkTest) return undefined;
  return {
    hasOtherPlugin: usesCustomCni(first),
    hosts: hosts.flatMap((host) => {
      // The settings of an unreachable host may refer to its facts.
      const node = ifReadable(() => k3sNode(viewOf(host, fleet)));
      if (node === undefined) return [];
      const { k3sServerLocation: dataFolder, systemdDir } = node.settings;
      return { name: host.name, role: node.role, hasApi: servesApi(node), dataFolder, systemdDir };
    }),
  };
}

export function untestedLine(reason: string): string {
  return `Untested in the pod network: ${oneLine(reason)}.`;
}

/**
 * Tests the pod network at the end of an operation.
 * @param hasChanged whether nodes may have just started
 * @returns what has not started in time
 * @throws FleetError POD_NETWORK_BROKEN, if that is an `error`
 */
export async function verifyPodNetwork(
  request: TestRequest | undefined,
  reader: FactReader,
  { severity, hasChanged }: { readonly severity: 'error' | 'warning'; readonly hasChanged: boolean },
  context: OperationContext,
): Promise<string | undefined> {
  if (request === undefined) return undefined;
  const { signal } = context;
  const patienceMs = hasChanged ? startPatienceMs : 0;
  const onWait = (reason: string, forMs: number): void =>
    note(context, `waiting for up to ${formatDeadline(scaled(forMs))}: ${reason}`);
  const result = await unlessAborted(signal, () =>
    testPodNetwork(reader, { ...request, patienceMs, awaitsStart: true, signal, onWait }),
  );
  if (result?.untested !== undefined) note(context, untestedLine(result.untested));
  if (result === undefined || result.failures.length === 0) return result?.starting;
  if (severity === 'error') throw new FleetError(podNetworkBroken(result));
  warn(context, podNetworkBroken(result));
  return undefined;
}
