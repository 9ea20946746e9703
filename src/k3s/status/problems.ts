import { groupBy } from '../../core/grouping.ts';
import { shortReason } from '../../core/shortened.ts';
import { maxLines, nameList, oneLine } from '../../core/wording.ts';
import type { NotRunning } from '../health/finding.ts';
import { lacksK3s } from './node-status.ts';
import type { ObservedCluster } from './observe-cluster.ts';

/** A line for each workload; those that wait for the same node share one. */
export function podLines(
  pods: readonly NotRunning[],
  paint: (text: string, workload: NotRunning) => string = (text) => text,
): readonly string[] {
  const byNode = groupBy(pods, ({ node, namespace, name, kind }) => node ?? `${namespace}/${name} ${kind}`);
  return byNode.map((alike) => {
    const [first] = alike;
    if (first.node !== undefined && alike.length > 1)
      return `${oneLine(
        nameList(
          alike.map(({ namespace, name }) => `${namespace}/${name}`),
          maxLines,
        ),
      )}: ${paint(shortReason(first.reason), first)}`;
    const { namespace, name, ready, wanted, reason } = first;
    const runs = wanted === undefined ? '' : `${ready} of ${wanted} run, `;
    return `${oneLine(`${namespace}/${name}`)}: ${runs}${paint(shortReason(reason), first)}`;
  });
}

/** Whether every server is known to have no k3s, as before the first `fleet up`. */
export function isNotInstalled({ nodes }: Pick<ObservedCluster, 'nodes'>): boolean {
  const servers = nodes.filter(({ role }) => role === 'server');
  return servers.length > 0 && servers.every(lacksK3s);
}
