import { asDict } from '../../../../core/dict.ts';
import { effectiveSetting } from '../../../rules/effective-setting.ts';
import { sourcesOf } from '../../written-node.ts';
import type { ChartCluster } from '../chart.ts';
import type { KnownChart } from '../chart-entry.ts';
import type { Values } from '../merged-values.ts';
import { hasChart } from './has-chart.ts';
import { type Placement, schedulableCount } from './scheduling.ts';
import { withLongTimeout } from './values.ts';

/** Longhorn's own default. */
const maxReplicas = 3;

/** Replicated volumes. If it is in `charts`, fleet also installs its prerequisites on the hosts. */
export const longhorn: KnownChart = {
  repository: 'https://charts.longhorn.io',
  version: '1.12.1',
  namespace: 'longhorn-system',
  keys: [],
  charts(entry, chart) {
    // Only this version has network policies that block iSCSI under Cilium: https://github.com/longhorn/longhorn/issues/13802
    const blocksCilium =
      chart.source.from === 'repository' && /^v?1\.12\.1$/.test(chart.source.version ?? '');
    const derivedDefaults = (values: Values, cluster: ChartCluster): Values => {
      const replicas = Math.min(schedulableCount(cluster.nodes, managerPlacement(values)) || 1, maxReplicas);
      return {
        persistence: { defaultClassReplicaCount: replicas },
        // For volumes without the default StorageClass.
        ...(replicas < maxReplicas ? { defaultSettings: { defaultReplicaCount: replicas } } : {}),
        ...(blocksCilium && mayRunCilium(cluster)
          ? { networkPolicies: { restrictInternalTraffic: false } }
          : {}),
      };
    };
    return [{ ...withLongTimeout(entry, chart), derivedDefaults }];
  },
};

/** Only nodes that run Longhorn's manager store replicas. The manager's settings replace the global ones. */
export function managerPlacement(values: Values): Placement {
  const levels = [asDict(values.longhornManager), asDict(values.global)];
  const lists = levels.map(({ tolerations }) => (Array.isArray(tolerations) ? tolerations : []));
  const selectors = levels.map((level) => asDict(level.nodeSelector));
  return {
    tolerations: lists.find((list) => list.length > 0) ?? [],
    nodeSelector: selectors.find((selector) => Object.keys(selector).length > 0) ?? {},
  };
}

/** Cilium is often installed with its CLI, in which case the inventory only disables flannel. */
function mayRunCilium({ charts, nodes }: ChartCluster): boolean {
  const hasNoFlannel = nodes.some((node) => effectiveSetting('flannel-backend', sourcesOf(node)) === 'none');
  return hasChart(charts, 'cilium') || (hasNoFlannel && !hasChart(charts, 'tigera-operator'));
}
