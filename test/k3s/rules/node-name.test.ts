import { describe, expect, it } from 'vitest';
import { nodeNameProblem } from '../../../src/k3s/rules/node-name.ts';

describe('node names', () => {
  it.each(['pi-1', 'PI1', '1', 'node.example.org', 'a--b', '192.0.2.1', 'a'.repeat(63)])(
    'accepts %s',
    (name) => {
      expect(nodeNameProblem(name)).toBeUndefined();
    },
  );

  it.each([
    ['pi_one', 'contains "_"', 'pi-one'],
    ['My Pi', 'contains a space', 'my-pi'],
    ['Büro', 'contains "ü"', 'buro'],
    ['-pi', 'begin and end', 'pi'],
    ['pi.', 'begin and end', 'pi'],
    ['pi-.lan', 'begin and end', 'pi.lan'],
    ['', 'is empty', 'node'],
    ['树', 'contains "树"', 'node'],
    [`pi.${'a'.repeat(61)}`, 'has 64 characters', 'pi'],
    [`${'a'.repeat(62)}-bc`, 'has 65 characters', 'a'.repeat(62)],
  ])('refuses %j, and suggests a valid name', (name, because, suggestion) => {
    expect(nodeNameProblem(name)).toEqual({ because: expect.stringContaining(because), suggestion });
    expect(nodeNameProblem(suggestion)).toBeUndefined();
  });
});
