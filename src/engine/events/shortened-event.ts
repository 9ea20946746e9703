import { shortened, shortenedProblem } from '../../core/shortened.ts';
import type { StampedEvent } from '../event.ts';

/** An event whose error or warning stays short, whatever list or value it quotes. Mask its secrets first. */
export function shortenedEvent(event: StampedEvent): StampedEvent {
  if (event.kind === 'warning') return shortenedProblem(event);
  if (event.kind === 'host-failed' || event.kind === 'run-failed')
    return { ...event, error: shortenedProblem(event.error) };
  if (event.kind !== 'task-finished' || event.error === undefined) return event;
  return { ...event, because: shortened(event.because), error: shortenedProblem(event.error) };
}
