import type { Served } from '../../kubernetes/api-with.ts';

type Lists = Partial<Record<'deployments' | 'jobs' | 'charts' | 'pods' | 'events', unknown>>;

/** The API of a cluster with these objects in kube-system. */
export function workloads({ deployments = [], jobs = [], charts, pods = [], events = [] }: Lists): Served {
  return {
    '/apis/apps/v1/namespaces/kube-system/deployments': deployments,
    '/apis/batch/v1/namespaces/kube-system/jobs': jobs,
    '/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts': charts,
    '/api/v1/namespaces/kube-system/pods': pods,
    '/api/v1/namespaces/kube-system/events': events,
  };
}

export function waitingPod(reason: string, message?: string): object {
  return {
    metadata: { name: 'coredns-1' },
    status: {
      phase: 'Pending',
      conditions: [{ type: 'Ready', status: 'False' }],
      containerStatuses: [{ state: { waiting: { reason, message } } }],
    },
  };
}
