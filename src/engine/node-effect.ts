/**
 * What a change can do to a working k3s node.
 * - `live`: k3s and its pods keep running.
 * - `restart`: k3s restarts or stops.
 * - `drain`: the pods are evicted.
 * - `reboot`: the host reboots.
 */
export const nodeEffects = ['live', 'restart', 'drain', 'reboot'] as const;

export type NodeEffect = (typeof nodeEffects)[number];

/** A step that declares nothing may restart k3s. Nothing else is known about it. */
export type PossibleEffect = NodeEffect | 'undeclared';
