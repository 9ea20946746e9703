import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubectlGet } from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { pressureIn } from '../../facts/nodes.ts';
import { nameOf, type ObjectRow, objectTable } from './columns.ts';
import type { NodeHealth } from './rollout-record.ts';

/** Without the resources of device plugins, which are zero after each restart until the plugin has registered again. */
const resources = ['pods', 'cpu', 'memory', 'ephemeral-storage'];

/** A Node and its pods. */
export interface NodeReading {
  readonly node: ObjectRow;
  readonly pods: readonly ObjectRow[];
}

/**
 * Queried on the node itself, so that the nodes of a large wave do not queue on one server.
 * @param kubeconfig on an agent, that of its kubelet
 */
export function nodeReading(
  name: string,
  kubeconfig?: string,
): Fact<NodeReading | { readonly unavailable: string }> {
  const login = kubeconfig === undefined ? [] : ['--kubeconfig', kubeconfig];
  return {
    key: `kubernetes:node-health:${name}`,
    sh: sh`${kubectlGet('nodes')} --field-selector ${`metadata.name=${name}`} ${login} ${objectTable.output} &
pods=$(${kubectlGet('pods')} -A --field-selector ${`spec.nodeName=${name}`} ${login} ${objectTable.output}); code=$?
wait $! && [ $code = 0 ] && printf '%s\\n' "$pods"`,
    parse: (answer) => {
      if (answer.code !== 0) return { unavailable: lastError(answer) };
      const [node, ...pods] = objectTable.rows(answer.stdout);
      if (node?.kind !== 'Node') return { unavailable: `the cluster has no node ${name}` };
      return { node, pods };
    },
    volatile: true,
  };
}

export function healthOf(
  { name, ready, conditions, allocatable }: ObjectRow,
  pods: readonly ObjectRow[],
): NodeHealth {
  return {
    isReady: ready === 'True',
    pressure: pressureIn(conditions),
    allocatable: Object.fromEntries(resources.map((resource) => [resource, amountOf(allocatable[resource])])),
    failedPods: pods.filter((pod) => pod.node === name && hasEnded(pod)).map(({ uid }) => uid),
  };
}

export function hasEnded({ phase }: ObjectRow): boolean {
  return phase === 'Failed' || phase === 'Succeeded';
}

/** For a pod that its kubelet has evicted or rejected. */
export function failureText(pod: ObjectRow): string {
  return `pod ${nameOf(pod)} on ${pod.node}: ${pod.failureReason}: ${pod.failureMessage}`;
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/ */
function amountOf(quantity = '0'): number {
  const [, prefix = ' ', binary] = /([mkKMGTPE])(i)?$/.exec(quantity) ?? [];
  const power = prefix === 'm' ? -1 : ' KMGTPE'.indexOf(prefix.toUpperCase());
  return Number.parseFloat(quantity) * (binary === undefined ? 1000 : 1024) ** power;
}
