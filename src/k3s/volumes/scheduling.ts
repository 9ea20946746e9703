import type { ListedPod } from '../pods/listed-pod.ts';
import type { PodTerm } from '../pods/pod-spec.ts';
import { selects } from '../rules/selectors.ts';
import type { ListedNode } from '../workloads/facts/listed-node.ts';

/**
 * The scheduler's filters that depend on other pods: resources, host ports, and required pod affinity and anti-affinity.
 * @see https://kubernetes.io/docs/reference/scheduling/config/#scheduling-plugins
 */

/** Why these pods cannot run on a node together, beside the others; `undefined` if they can. */
export function whyNotBeside(
  pods: readonly ListedPod[],
  node: ListedNode,
  others: readonly ListedPod[],
  nodes: ReadonlyMap<string, ListedNode>,
): string | undefined {
  const here = others.filter((other) => other.node === node.name);
  const lacking = (['pods', 'cpu', 'memory'] as const).find((resource) => {
    const sum = (some: readonly ListedPod[]): number =>
      some.reduce((all, { requests }) => all + requests[resource], 0);
    return sum(pods) > 0 && sum(pods) + sum(here) > (node.health.allocatable[resource] ?? 0);
  });
  if (lacking !== undefined)
    return `it has too little ${lacking === 'pods' ? 'room for pods' : lacking} for ${pods[0]?.workload}`;
  const isInDomain = ({ topologyKey: key }: PodTerm, other: ListedPod): boolean =>
    node.labels[key] !== undefined && nodes.get(other.node)?.labels[key] === node.labels[key];
  for (const pod of pods) {
    const port = pod.hostPorts.find((one) => here.some(({ hostPorts }) => hostPorts.includes(one)));
    if (port !== undefined) return `the host port ${port} of ${pod.workload} is taken`;
    const rival = others.find(
      (other) =>
        pod.apart.some((term) => isInDomain(term, other) && isSelected(term, pod, other)) ||
        other.apart.some((term) => isInDomain(term, other) && isSelected(term, other, pod)),
    );
    if (rival !== undefined)
      return `a pod anti-affinity keeps ${pod.workload} from the pod of ${rival.workload} on ${rival.node}`;
    const isMet = (term: PodTerm): boolean =>
      pods.some((other) => isSelected(term, pod, other)) ||
      others.some((other) => isInDomain(term, other) && isSelected(term, pod, other));
    if (!pod.near.every(isMet)) return `it does not meet the pod affinity of ${pod.workload}`;
  }
  return undefined;
}

/** A selector of namespaces is taken to select all. */
function isSelected(
  { labelSelector, namespaces = [], namespaceSelector }: PodTerm,
  owner: ListedPod,
  pod: ListedPod,
): boolean {
  const isInScope =
    namespaceSelector !== undefined ||
    (namespaces.length === 0 ? [owner.namespace] : namespaces).includes(pod.namespace);
  return isInScope && labelSelector !== undefined && selects(labelSelector, pod.labels);
}
