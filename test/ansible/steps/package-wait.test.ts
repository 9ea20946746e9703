import { expect, test } from 'vitest';
import type { PackageLock } from '../../../src/ansible/facts/package-lock.ts';
import { waitForPackages } from '../../../src/ansible/steps/package-wait.ts';

const file = '/var/lib/pacman/db.lck';
const held: PackageLock = { file, holder: 'pacman (process 7)' };
const leftOver: PackageLock = { file, holder: undefined };

test('names the process that is waited for, and ends with it', () => {
  const [wait] = waitForPackages(held, { lockTimeoutS: 30 });
  expect(wait).toMatchObject({ what: 'pacman (process 7) to finish with the packages', deadlineMs: 30_000 });
  expect(wait?.holds(held)).toBe(`pacman (process 7) holds ${file}`);
  expect(wait?.holds(undefined)).toBe(true);
  expect(waitForPackages(undefined)).toEqual([]);
});

test('does not wait for a lock that was left over from a crash', () => {
  const [wait] = waitForPackages(leftOver);
  // The process may have ended between the two looks of the first answer.
  expect(wait?.hopeless?.(leftOver, leftOver)).toBeUndefined();
  expect(wait?.hopeless?.({ ...leftOver }, leftOver)).toBe(
    `${file} is left over from a crash: remove it if no package manager is running`,
  );
  expect(wait?.hopeless?.(held, leftOver)).toBeUndefined();
});
