import { describe, expect, test } from 'vitest';
import { allHosts, hostsInWords } from '../../src/core/host-names.ts';
import { numbered } from '../ui/planned-rollout.ts';

describe('hosts in a sentence', () => {
  test.each([
    [['a'], 'a'],
    [['a', 'b', 'c'], 'a, b and c'],
    [numbered('agent', 12), '12 hosts (agent-[1:12])'],
    [['web', ...numbered('db', 4)], '5 hosts (web, db-[1:4])'],
    [['x9', 'a7', 'k', 'm', 'q', 'r'], '6 hosts (x9, a7, k and 3 more)'],
  ])('%j', (names, text) => {
    expect(hostsInWords(names)).toBe(text);
  });
});

describe('all hosts', () => {
  test.each([
    [['web08', 'web09', 'web10', 'web11', 'db'], 'web[08:11], db'],
    [['n1.lab', 'n2.lab', 'n3.lab', 'n5.lab', 'n6.lab'], 'n[1:3].lab, n5.lab, n6.lab'],
    [['x9', 'a7', 'k', 'm', 'q', 'r'], 'x9, a7, k, m, q, r'],
    [['a1', 'a01', 'a2', 'a02', 'a3', 'a03'], 'a[1:3], a[01:03]'],
  ])('%j', (names, text) => {
    expect(allHosts(names)).toBe(text);
  });
});
