import { gzipSync } from 'node:zlib';
import type { Served } from '../../kubernetes/api-with.ts';

export const chartsPath = '/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts';

export function chartObject(
  name = 'web',
  spec: object = {},
  annotations: object = { 'fleet.k3s/chart': 'old' },
) {
  return {
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata: {
      name,
      namespace: 'kube-system',
      uid: name,
      creationTimestamp: '2026-01-01T00:00:00Z',
      annotations,
    },
    spec: { chart: name, targetNamespace: 'shop', version: '1.2.0', ...spec },
  };
}

/** The Secret of a revision. */
export function revision(
  version: number,
  status: string,
  release: object = {},
  { name = 'web', namespace = 'shop' } = {},
) {
  const packed = gzipSync(JSON.stringify(release)).toString('base64');
  return {
    metadata: {
      name: `sh.helm.release.v1.${name}.v${version}`,
      namespace,
      labels: { owner: 'helm', name, status, version: String(version) },
    },
    data: { release: Buffer.from(packed).toString('base64') },
  };
}

export function jobPod(chart: string, phase: string, container: object = {}, jobUid = 'job') {
  const labels = { 'helmcharts.helm.cattle.io/chart': chart };
  return {
    metadata: { name: `${chart}-1`, namespace: 'kube-system', labels, ownerReferences: [{ uid: jobUid }] },
    status: { phase, containerStatuses: [container] },
  };
}

export interface HelmObjects {
  readonly charts?: readonly object[];
  readonly revisions?: readonly ReturnType<typeof revision>[];
  readonly pods?: readonly object[];
  /** The uid of the job of `web`. */
  readonly job?: string;
  /** Of the pod of `web`. */
  readonly log?: string;
}

export function withHelm({
  charts = [chartObject()],
  revisions = [],
  pods = [],
  job,
  log,
}: HelmObjects): Served {
  return {
    '/apis/helm.cattle.io/v1/helmcharts': charts,
    [chartsPath]: charts,
    '/api/v1/secrets': revisions,
    '/api/v1/namespaces/shop/secrets': revisions,
    '/api/v1/namespaces/kube-system/secrets': [],
    '/api/v1/pods': pods,
    '/api/v1/namespaces/kube-system/pods': pods,
    '/api/v1/namespaces/kube-system/pods/web-1/log': log,
    '/apis/batch/v1/namespaces/kube-system/jobs': job
      ? [{ metadata: { name: 'helm-install-web', uid: job } }]
      : [],
    ...Object.fromEntries(
      revisions.map((one) => [
        `/api/v1/namespaces/${one.metadata.namespace}/secrets/${one.metadata.name}`,
        one,
      ]),
    ),
  };
}
