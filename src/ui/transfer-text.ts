import { formatBytes, oneLine } from '../core/wording.ts';
import type { StampedEventOf } from './renderer.ts';

/** `34.0 MB of 68.0 MB, 12.0 MB/s` */
export function transferText(done: number, total: number | undefined, bytesPerSecond?: number): string {
  const of = total === undefined || total === 0 ? '' : ` of ${formatBytes(total)}`;
  return `${formatBytes(done)}${of}${bytesPerSecond === undefined ? '' : `, ${formatBytes(bytesPerSecond)}/s`}`;
}

/** Whether a transfer has ended. Its task may go on for a long time. */
export function isComplete({ done, total }: StampedEventOf<'task-progress'>): boolean {
  return done !== undefined && done === total;
}

/** The amounts of a transfer, or the text of any other progress. */
export function progressText(event: StampedEventOf<'task-progress'>, bytesPerSecond?: number): string {
  const { done, total, unit } = event;
  if (done !== undefined && unit === 'bytes') return transferText(done, total, bytesPerSecond);
  const amounts = [done, total].filter((amount) => amount !== undefined).join(' of ');
  return `${oneLine(event.text)} ${amounts}`.trimEnd();
}
