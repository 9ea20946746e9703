import { secondsIn } from '../../core/duration.ts';

export interface RolloutPause {
  /** On a terminal, fleet asks whether to continue. */
  readonly asks: boolean;
  /** How long to wait if fleet does not ask; `undefined` ends the run. */
  readonly durationMs: number | undefined;
}

/** The hosts after which a rollout can pause. */
export const pausePoints = ['canary', 'servers'] as const;
export type PausePoint = (typeof pausePoints)[number];
export type RolloutPauses = Readonly<Partial<Record<PausePoint, RolloutPause>>>;

/**
 * Accepts a time (`30s`, `10m`, `2h`), `ask`, or both: `ask 10m`. Returns `undefined` for anything else, including a number without a
 * unit.
 */
export function parsePause(text: string): RolloutPause | undefined {
  const [, asks, time = ''] = /^(ask)?\s*(.*)$/.exec(text.trim().toLowerCase()) ?? [];
  const seconds = /[a-z]/.test(time) ? secondsIn(time) : undefined;
  if (time === '' ? asks === undefined : seconds === undefined) return undefined;
  return { asks: asks !== undefined, durationMs: seconds === undefined ? undefined : seconds * 1000 };
}
