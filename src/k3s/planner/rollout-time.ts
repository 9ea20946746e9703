import { openingAt } from '../inventory/maintenance-window.ts';
import type { ClusterWave } from './cluster-plan.ts';
import type { ClusterView, NodeView } from './cluster-view.ts';
import { outsideWindow } from './error-codes.ts';

/**
 * Outside the maintenance windows, marks the first disruptive wave as held. The planner runs before each wave, so a rollout that
 * outlasts its window stops after the current wave.
 */
export function withMaintenanceHold(
  view: ClusterView,
  waves: readonly ClusterWave[],
): readonly ClusterWave[] {
  const { maintenance } = view.policy;
  if (maintenance === undefined || maintenance.windows.length === 0) return waves;
  const { windows, now } = maintenance;
  const opening = openingAt(windows, now);
  const wave = waves.find((one) => isDisruptive(view, one));
  if (opening === undefined || wave === undefined || opening.from <= now) return waves;
  const held = outsideWindow({
    windows: windows.map(({ text }) => text),
    hosts: wave.hosts,
    reason: wave.because,
    opening,
    now,
  });
  return waves.map((one) => (one === wave ? { ...wave, held } : one));
}

/** Marks the waves after which the rollout pauses. There is no pause if no later wave is disruptive. */
export function withPauses(view: ClusterView, waves: readonly ClusterWave[]): readonly ClusterWave[] {
  const { pauseAfter = [], canary } = view.policy;
  const isCanary = ({ hosts }: ClusterWave): boolean => hosts.every((host) => canary.includes(host));
  const servers = new Set(view.servers.map(({ host }) => host));
  const ofServers = ({ hosts }: ClusterWave): boolean => hosts.some((host) => servers.has(host));
  return waves.map((wave, index): ClusterWave => {
    const next = isDisruptive(view, wave)
      ? waves.slice(index + 1).find((one) => isDisruptive(view, one))
      : undefined;
    if (next === undefined) return wave;
    if (pauseAfter.includes('servers') && ofServers(wave) && !ofServers(next))
      return { ...wave, pause: 'servers' };
    if (pauseAfter.includes('canary') && isCanary(wave) && !isCanary(next))
      return { ...wave, pause: 'canary' };
    return wave;
  });
}

/** A version change is always disruptive; other waves only if they take down a Ready node. */
function isDisruptive(view: ClusterView, wave: ClusterWave): boolean {
  switch (wave.kind) {
    case 'upgrade':
    case 'migrate':
      return true;
    case 'restart':
    case 'convert':
      return nodesOf(view, wave).some(({ node }) => node?.ready === true);
    case 'bootstrap':
    case 'join':
    case 'start':
    case 'live':
    case 'check':
    case 'uncordon':
      return false;
  }
}

function nodesOf(view: ClusterView, { hosts }: ClusterWave): readonly NodeView[] {
  return [...view.servers, ...view.agents].filter(({ host }) => hosts.includes(host));
}
