import type { ApiFact } from '../../../engine/fact.ts';
import type { ListedPod } from '../../pods/listed-pod.ts';
import { type ListedNode, listedNodes } from './listed-node.ts';
import { listedPods } from './pod.ts';
import { sandboxErrorIn, testPodEvents, testPodName } from './test-pod.ts';

/** A Node and its pods. */
export interface NodeReading {
  readonly node: ListedNode;
  readonly pods: readonly ListedPod[];
  /** Why its test pod gets no sandbox. */
  readonly sandboxError?: string | undefined;
}

/** A list of events is read from the datastore, so it is requested only for a test pod that is older. */
const usualPodStartS = 3;

/** For a server: a kubelet may not read events. It follows the watches of the workload gate, however many nodes a wave has. */
export function nodeReading(name: string): ApiFact<NodeReading | { readonly unavailable: string }> {
  const podName = testPodName(name);
  return {
    key: `kubernetes:node-health:${name}`,
    read: async (api) => {
      const [nodes, allPods] = await Promise.all([api.list(listedNodes), api.list(listedPods)]);
      const node = nodes.find((one) => one.name === name);
      if (node === undefined) return { unavailable: `the cluster has no node ${name}` };
      const pods = allPods.filter((pod) => pod.node === name);
      const test = pods.find((pod) => pod.name === podName);
      if (test?.phase !== 'Pending' || api.nowS() - test.createdAtS < usualPodStartS) return { node, pods };
      const events = await api.list(testPodEvents);
      return { node, pods, sandboxError: sandboxErrorIn(events.filter(({ pod }) => pod === test.uid)) };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}
