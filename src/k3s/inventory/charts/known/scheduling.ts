import { isDict } from '../../../../core/dict.ts';
import { ifReadable } from '../../../../core/or-else.ts';
import { commaParts } from '../../../../core/words.ts';
import { effectiveSetting, settingValues } from '../../../rules/effective-setting.ts';
import { type NodeMarks, parseLabel, parseTaint, type Taint } from '../../../rules/node-marks.ts';
import { nodeMarksOf } from '../../node-marks.ts';
import { sourcesOf, type WrittenNode } from '../../written-node.ts';
import type { Values } from '../merged-values.ts';

/** The scheduling constraints of a pod, as set in chart values. */
export interface Placement {
  readonly tolerations: readonly unknown[];
  readonly nodeSelector: Values;
}

/** The labels and taints of a node: those that fleet sets, and those that k3s registers it with. */
export function labelsAndTaints(node: WrittenNode): NodeMarks {
  const listed = (key: string): readonly string[] => settingValues(key, sourcesOf(node)).flatMap(commaParts);
  const { labels = {}, taints = [] } = ifReadable(() => nodeMarksOf(node.host)) ?? {};
  const registered = listed('node-label')
    .map(parseLabel)
    .filter((label) => label !== undefined);
  return {
    labels: { ...Object.fromEntries(registered), ...labels },
    taints: [...listed('node-taint').flatMap((text) => parseTaint(text) ?? []), ...taints],
  };
}

/** How many nodes can run a pod. A label that no node has in the inventory is set elsewhere, and excludes no node. */
export function schedulableCount(nodes: readonly WrittenNode[], placement: Placement): number {
  const all = nodes
    .filter((node) => effectiveSetting('disable-agent', sourcesOf(node)) !== 'true')
    .map(labelsAndTaints);
  const selector = Object.entries(placement.nodeSelector).filter(([key]) =>
    all.some(({ labels }) => key in labels),
  );
  return all.filter(
    ({ labels, taints }) =>
      tolerates(placement, taints) && selector.every(([key, value]) => labels[key] === String(value)),
  ).length;
}

/** @see https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/ */
export function tolerates({ tolerations }: Placement, taints: readonly Taint[]): boolean {
  return taints.every(
    (taint) =>
      taint.effect === 'PreferNoSchedule' ||
      tolerations
        .filter(isDict)
        .some(
          ({ key, operator, value, effect }) =>
            (!effect || effect === taint.effect) &&
            (operator === 'Exists'
              ? !key || key === taint.key
              : key === taint.key && String(value ?? '') === taint.value),
        ),
  );
}
