import { groupBy } from '../../core/grouping.ts';
import { defineCheck } from './define-check.ts';
import { warning } from './finding.ts';

export const podNetworkCheck = defineCheck({
  name: 'pod-network',
  seen: 'In a running cluster, packets to the pods of another node or to cluster DNS are lost repeatedly, or the API server does not reach a kubelet. A warning; `fleet up` fails for it after its changes.',
  why: 'All nodes are Ready, but requests between pods, name lookups or `kubectl logs` fail.',
  fix: 'The finding names both nodes, the way between them and the likely cause. `pod_network_test: false` turns the test off.',
  onRunningNode: 'warning',
  judgeAll: ([first]) =>
    groupBy(first?.podNetwork?.failures ?? [], ({ from }) => from).map((own) =>
      warning(
        own[0].from,
        own.map(({ message }) => message).join('; '),
        `Likely cause: ${[...new Set(own.flatMap(({ cause }) => cause.split('\n')))].join(' ')}`,
      ),
    ),
});
