import { effectiveSetting } from '../../../rules/effective-setting.ts';
import { sourcesOf } from '../../written-node.ts';
import type { ChartCluster } from '../chart.ts';
import type { KnownChart } from '../chart-entry.ts';
import type { Values } from '../merged-values.ts';
import { hasChart } from './has-chart.ts';
import { type Placement, schedulableCount } from './scheduling.ts';
import { dictAt, withPatience } from './values.ts';

/** Longhorn's own default. */
const maxReplicas = 3;

/** Volumes that are copied to several nodes. What it needs on the hosts is installed where it is in the list. */
export const longhorn: KnownChart = {
  repository: 'https://charts.longhorn.io',
  version: '1.12.1',
  namespace: 'longhorn-system',
  keys: [],
  charts(entry, own) {
    // Only this version has network policies that block iSCSI under Cilium: https://github.com/longhorn/longhorn/issues/13802
    const blocksCilium = own.source.from === 'repository' && /^v?1\.12\.1$/.test(own.source.version ?? '');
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
    return [{ ...withPatience(entry, own), derivedDefaults }];
  },
};

/** Only nodes that run Longhorn's manager store replicas. Its own settings replace the global ones. */
export function managerPlacement(values: Values): Placement {
  const levels = [dictAt(values, 'longhornManager'), dictAt(values, 'global')];
  const lists = levels.map(({ tolerations }) => (Array.isArray(tolerations) ? tolerations : []));
  const selectors = levels.map((level) => dictAt(level, 'nodeSelector'));
  return {
    tolerations: lists.find((list) => list.length > 0) ?? [],
    nodeSelector: selectors.find((selector) => Object.keys(selector).length > 0) ?? {},
  };
}

/** Cilium is often installed with its own command, and then the inventory only switches flannel off. */
function mayRunCilium({ charts, nodes }: ChartCluster): boolean {
  const hasNoFlannel = nodes.some((node) => effectiveSetting('flannel-backend', sourcesOf(node)) === 'none');
  return hasChart(charts, 'cilium') || (hasNoFlannel && !hasChart(charts, 'tigera-operator'));
}
