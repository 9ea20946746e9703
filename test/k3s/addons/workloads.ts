import type { Served } from '../../kubernetes/api-with.ts';

type Lists = Partial<Record<'deployments' | 'pods' | 'events' | 'slices' | 'service', unknown>>;

/** The API of a cluster with these objects in kube-system. */
export function workloads({ deployments = [], pods = [], events = [], slices = [], service }: Lists): Served {
  return {
    '/apis/apps/v1/namespaces/kube-system/deployments': deployments,
    '/apis/apps/v1/namespaces/kube-system/statefulsets': [],
    '/apis/apps/v1/namespaces/kube-system/daemonsets': [],
    '/apis/apps/v1/namespaces/kube-system/replicasets': [],
    '/api/v1/namespaces/kube-system/replicationcontrollers': [],
    '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices': slices,
    '/api/v1/namespaces/kube-system/services/kube-dns': service,
    '/api/v1/namespaces/kube-system/pods': pods,
    '/api/v1/namespaces/kube-system/events': events,
  };
}

export function waitingPod(reason: string, message?: string): object {
  const ownerReferences = [{ kind: 'ReplicaSet', name: 'coredns-5d8f', controller: true }];
  return {
    metadata: {
      namespace: 'kube-system',
      name: 'coredns-1',
      labels: { 'pod-template-hash': '5d8f' },
      ownerReferences,
    },
    spec: { nodeName: 's1' },
    status: {
      phase: 'Pending',
      conditions: [{ type: 'Ready', status: 'False' }],
      containerStatuses: [{ image: 'coredns', state: { waiting: { reason, message } } }],
    },
  };
}
