import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { kubectl } from '../rules/paths.ts';
import { securityLevelLabel } from './facts/installed-charts.ts';

/**
 * Whether the namespace of a chart needs the Pod Security level `privileged`. Namespaces that every cluster has are left alone: the
 * level would apply to all their other pods.
 * @see https://kubernetes.io/docs/concepts/security/pod-security-admission/
 */
export function needsPrivilegedNamespace(chart: Chart): boolean {
  const isShared = chart.namespace === 'default' || chart.namespace.startsWith('kube-');
  return !isShared && ['metallb', 'longhorn'].some((name) => hasChart([chart], name));
}

/** Helm would create the namespace without labels. */
export function allowPrivilegedPods(namespace: string): Action {
  return {
    kind: 'run',
    what: `allow privileged pods in the namespace ${namespace}`,
    danger: 'none',
    script: sh`found=$(${kubectl} get namespace ${namespace} --ignore-not-found -o name) || exit 1
[ -n "$found" ] || ${kubectl} create namespace ${namespace} > /dev/null || exit 1
${kubectl} label namespace ${namespace} ${`${securityLevelLabel}=privileged`} > /dev/null`,
  };
}
