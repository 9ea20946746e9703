import type { Action } from '../../engine/action.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import { create, mergePatch } from '../../kubernetes/api-write.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { securityLevelLabel } from './facts/installed-charts.ts';
import { preparation } from './preparation.ts';

/**
 * Whether the namespace of a chart needs the Pod Security level `privileged`. Namespaces that every cluster has are left alone: the
 * level would apply to all their other pods.
 * @see https://kubernetes.io/docs/concepts/security/pod-security-admission/
 */
export function needsPrivilegedNamespace(chart: Chart): boolean {
  const isShared = chart.namespace === 'default' || chart.namespace.startsWith('kube-');
  return !isShared && ['metallb', 'longhorn'].some((name) => hasChart([chart], name));
}

/** Helm would create the namespace without labels. A level that somebody sets meanwhile stays. */
export function allowPrivilegedPods(name: string): readonly Action[] {
  const labels = { [securityLevelLabel]: 'privileged' };
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } };
  const path = apiPath('v1', 'namespaces', { name });
  return [
    {
      kind: 'request',
      what: `allow privileged pods in the namespace ${name}`,
      writes: [{ ...create(apiPath('v1', 'namespaces'), namespace), tolerates: [409] }],
    },
    preparation(`the namespace ${name} to have a Pod Security level`, async (api) => {
      const { metadata } = (await api.get<ApiObject>(path)) ?? {};
      if (metadata === undefined || metadata.labels?.[securityLevelLabel] !== undefined) return [];
      return [mergePatch(path, { metadata: { labels, resourceVersion: metadata.resourceVersion } })];
    }),
  ];
}
