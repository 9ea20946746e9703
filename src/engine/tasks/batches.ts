import { usageError } from '../../core/errors.ts';
import type { Play } from '../play.ts';
import { batchSizeInvalid } from './error-codes.ts';

/**
 * Divides hosts into the batches of `serial`: numbers, or percentages of all hosts. The last size repeats. Without `serial` there
 * is one batch.
 * @see https://docs.ansible.com/ansible/latest/playbook_guide/playbooks_strategies.html
 */
export function batchesOf<Item>(hosts: readonly Item[], serial: readonly (number | string)[]): Item[][] {
  if (serial.length === 0) return hosts.length === 0 ? [] : [[...hosts]];
  const batches: Item[][] = [];
  for (let start = 0, index = 0; start < hosts.length; index += 1) {
    const size = batchSize(serial[Math.min(index, serial.length - 1)] ?? hosts.length, hosts.length);
    batches.push(hosts.slice(start, start + size));
    start += size;
  }
  return batches;
}

/** The number of hosts that `3`, `"3"` or `"25%"` means: rounded down, at least one, and all for zero. */
export function batchSize(size: number | string, total: number): number {
  const text = String(size).trim();
  const match = /^(\d+(?:\.\d+)?)(%?)$/.exec(text);
  if (match === null) {
    throw usageError(batchSizeInvalid({ size }));
  }
  const value = Number(match[1]);
  if (value === 0) return Math.max(1, total);
  return Math.max(1, Math.floor(match[2] === '%' ? (total * value) / 100 : value));
}

export function exceedsMaxFailPercentage(
  { maxFailPercentage }: Play,
  failures: number,
  size: number,
): boolean {
  return maxFailPercentage !== undefined && (failures * 100) / size > maxFailPercentage;
}
