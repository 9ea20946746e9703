import type { Danger } from '../../engine/approval/danger.ts';
import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { type PinnedVolume, pinnedVolumes } from '../facts/pinned-volumes.ts';
import { selectsNode } from '../rules/selectors.ts';
import type { ServerAnswer } from './cluster-nodes.ts';
import { volumesUnknown, volumeWithoutNode } from './error-codes.ts';

/**
 * Names the PersistentVolumes that no node can mount once these Nodes are deleted. Each has its own danger, so that an approved run
 * continues if one was deleted meanwhile.
 * @param as `warnings` if the plan cannot list the volumes
 */
export function strandedVolumes(
  leaving: readonly string[],
  { server, nodes }: ServerAnswer,
  as: 'dangers' | 'warnings' = 'dangers',
): ImpactCheck {
  return impactCheck({ volumes: askEach([server], pinnedVolumes) }, (observed) => {
    const volumes = observed.volumes.get(server);
    if (volumes === undefined) return { warnings: [volumesUnknown({ nodes: leaving })] };
    const stranded = volumes.flatMap((volume) => described(volume, leaving, nodes) ?? []);
    return as === 'dangers'
      ? { dangers: stranded.map(danger) }
      : { warnings: stranded.map((volume) => volumeWithoutNode({ volume })) };
  });
}

function described(
  { name, claim, terms }: PinnedVolume,
  leaving: readonly string[],
  nodes: readonly K3sNode[],
): string | undefined {
  // A Node that only the plan predicts has no labels yet.
  const usable = nodes.flatMap((node) =>
    node.marks !== undefined && selectsNode(terms, { name: node.name, labels: node.marks.labels })
      ? [node.name]
      : [],
  );
  if (usable.length === 0 || usable.some((node) => !leaving.includes(node))) return undefined;
  return `the PersistentVolume ${name}${claim === '' ? '' : ` (claim ${claim})`}, which is tied to ${usable.sort().join(', ')}`;
}

function danger(volume: string): Danger {
  return { kind: 'removes', what: `lose access to ${volume}`, cluster: true };
}
