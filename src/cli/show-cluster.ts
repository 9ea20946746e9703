import type { UpOutcome } from '../k3s/up/usable-cluster.ts';
import { clusterSummaryView } from '../ui/cluster-summary.ts';
import type { Invocation } from './command.ts';

/** Prints the last lines of `up` and `upgrade`. */
export function showCluster({ settings, console }: Invocation): (outcome: UpOutcome) => void {
  return ({ cluster }) => {
    if (cluster !== undefined && settings.output === 'text')
      console.note(clusterSummaryView(cluster, console.errPalette));
  };
}
