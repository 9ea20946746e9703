import type { UpOutcome } from '../k3s/up/usable-cluster.ts';
import { clusterSummaryView, otherContextView } from '../ui/cluster-summary.ts';
import type { Invocation } from './command.ts';

/** Prints the last lines of a command that merges the kubeconfig, such as `up`. */
export function showCluster({ settings, console }: Invocation): (outcome: Partial<UpOutcome>) => void {
  return ({ cluster, kubeconfig = cluster?.kubeconfig }) => {
    if (settings.output !== 'text') return;
    const otherContext = kubeconfig && otherContextView(kubeconfig);
    if (otherContext !== undefined) console.note(otherContext);
    if (cluster !== undefined) console.note(clusterSummaryView(cluster, console.errPalette));
  };
}
