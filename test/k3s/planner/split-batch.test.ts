import fc from 'fast-check';
import { expect, it } from 'vitest';
import { splitBatch } from '../../../src/k3s/planner/split-batch.ts';

it.each([
  [[], 'abcd'],
  [['ax'], 'abcd'],
  [['ab'], 'acd b'],
  [['abcd'], 'abc d'],
  [['b'], 'acd b'],
  [['a'], 'a bcd'],
  [['ab', 'bc', 'ac'], 'ad b c'],
])('with replicas on %j, the batch abcd becomes %s', (replicas, parts) => {
  const split = splitBatch(
    [...'abcd'],
    replicas.map((hosts) => [...hosts]),
  );
  expect(split.map((part) => part.join('')).join(' ')).toBe(parts);
});

it('every host is in one part, and only a single host takes all pods of a workload', () => {
  const hosts = fc.shuffledSubarray([...'abcdef'], { minLength: 1 });
  fc.assert(
    fc.property(hosts, fc.array(hosts), (batch, replicas) => {
      const parts = splitBatch(batch, replicas);
      expect(parts.flat().sort()).toEqual(batch.toSorted());
      const takesAll = (part: readonly string[]) =>
        replicas.some((own) => own.every((host) => part.includes(host)));
      expect(parts.filter((part) => part.length > 1 && takesAll(part))).toEqual([]);
    }),
    { seed: 55 },
  );
});
