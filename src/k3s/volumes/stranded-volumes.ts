import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sNode } from '../facts/nodes.ts';
import type { ServerAnswer } from '../node/cluster-nodes.ts';
import { selectsNode } from '../rules/selectors.ts';
import { volumesUnknown, volumeWithoutNode } from './error-codes.ts';
import { type PinnedVolume, pinnedVolumes } from './facts/pinned-volumes.ts';
import { type StrandedVolume, volumeText } from './volume-text.ts';

/**
 * Names the PersistentVolumes that no node can mount once these Nodes are deleted. Each has its own danger, so that an approved run
 * continues if one was deleted meanwhile.
 * @param as `warnings` if the plan cannot list the volumes
 * @param deleted PersistentVolumes that the run deletes or moves
 */
export function strandedVolumes(
  leaving: readonly string[],
  { server, nodes }: ServerAnswer,
  as: 'dangers' | 'warnings' = 'dangers',
  deleted: readonly string[] = [],
): ImpactCheck {
  return impactCheck({ volumes: askEach([server], pinnedVolumes) }, (observed) => {
    const volumes = observed.volumes.get(server);
    if (volumes === undefined) return { warnings: [volumesUnknown({ nodes: leaving })] };
    const stranded = volumes
      .filter(({ name }) => !deleted.includes(name))
      .flatMap((volume) => ifStranded(volume, leaving, nodes) ?? []);
    return as === 'dangers'
      ? { dangers: stranded.map(danger) }
      : { warnings: stranded.map((volume) => volumeWithoutNode(volume)) };
  });
}

function ifStranded(
  { name, claim, terms }: PinnedVolume,
  leaving: readonly string[],
  nodes: readonly K3sNode[],
): StrandedVolume | undefined {
  // A Node that only the plan predicts has no labels yet.
  const usable = nodes.flatMap((node) =>
    node.marks !== undefined && selectsNode(terms, { name: node.name, labels: node.marks.labels })
      ? [node.name]
      : [],
  );
  if (usable.length === 0 || usable.some((node) => !leaving.includes(node))) return undefined;
  return { name, claim, nodes: usable.sort() };
}

function danger(volume: StrandedVolume): KnownDanger {
  return {
    kind: 'removes',
    subject: dangerSubject('stranded-volume', volume.name, volume.claim, ...volume.nodes),
    what: `lose access to ${volumeText(volume)}`,
    cluster: true,
  };
}
