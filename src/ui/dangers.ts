import {
  dangersOfRun,
  dangersOfWave,
  groupDangers,
  type HostDanger,
  type ShownDanger,
} from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';

/** The dangers that an event starts. They count from the start, because a task that fails may already have deleted something. */
export function dangersStarted(event: StampedEvent): readonly HostDanger[] {
  if (event.kind === 'wave-started') return dangersOfWave(event);
  if (event.kind === 'warning' && event.code === 'GOING_BACK') return dangersOfRun(event);
  return event.kind === 'task-started'
    ? (event.dangers ?? []).map((one) => ({ ...one, host: event.host }))
    : [];
}

export function dangerLines(dangers: readonly ShownDanger[], palette: Palette): string {
  return dangers.map(({ text }) => `${palette.red(palette.bold('!'))} ${text}`).join('\n');
}

/** The lines with `!` for these dangers; empty without any. */
export function dangersView(dangers: readonly HostDanger[], palette: Palette): string {
  return dangerLines(groupDangers(dangers), palette);
}
