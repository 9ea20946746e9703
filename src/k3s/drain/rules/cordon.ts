import { type ApiWrite, mergePatch } from '../../../kubernetes/api-write.ts';
import {
  cordonAnnotation,
  drainAnnotation,
  drainBaselineAnnotation,
  type K3sNode,
  nodePath,
  unfinishedMove,
} from '../../facts/nodes.ts';

/** The cordon of a Node, and the annotations by which a later run continues its drain. */

/**
 * Sets the cordon and its annotation in one request. If a run ended between two requests, fleet could not recognize its own
 * cordon.
 */
function marks(
  name: string,
  annotations: Readonly<Record<string, string | null>>,
  unschedulable?: true | null,
): ApiWrite {
  return mergePatch(nodePath(name), {
    metadata: { annotations },
    ...(unschedulable === undefined ? {} : { spec: { unschedulable } }),
  });
}

/** Whether the cordon for a drain is fleet's to set and to remove. */
export function ownsCordon({ unschedulable, cordonedByFleet }: K3sNode): boolean {
  return !unschedulable || cordonedByFleet;
}

export function cordon(name: string): ApiWrite {
  return marks(name, { [cordonAnnotation]: 'fleet' }, true);
}

/** Removes the drain annotation, and the cordon if fleet set it. Only for a node without released pods. */
export function uncordon(name: string, cordonedByFleet: boolean): ApiWrite {
  return marks(
    name,
    { [cordonAnnotation]: null, [drainAnnotation]: null },
    cordonedByFleet ? null : undefined,
  );
}

/** Like `uncordon`, but the drain annotation stays, so that a later step finds the released pods. */
export function uncordonDuringMove(name: string, cordonedByFleet: boolean): ApiWrite {
  return marks(name, { [cordonAnnotation]: null }, cordonedByFleet ? null : undefined);
}

/** Precedes the release of a pod, so that a later run looks for it also on a node that somebody else has cordoned. */
export function markMove(name: string): ApiWrite {
  return marks(name, { [drainAnnotation]: unfinishedMove });
}

export function markBaseline(name: string, baseline: string): ApiWrite {
  return marks(name, { [drainBaselineAnnotation]: baseline });
}

/** The purpose of a drain after which the Node is deleted. Until then the Node keeps the baseline of the drain. */
export const forRemoval = 'removal';

/** @param purpose a k3s version, `reboot` or `removal` */
export function markDrained(name: string, purpose: string): ApiWrite {
  return marks(name, {
    [drainAnnotation]: purpose,
    ...(purpose === forRemoval ? {} : { [drainBaselineAnnotation]: null }),
  });
}
