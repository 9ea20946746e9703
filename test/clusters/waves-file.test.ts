import { Ajv } from 'ajv';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseWaves, wavesJsonSchema } from '../../src/clusters/waves-file.ts';
import { asFleetErrors, formatPlace } from '../../src/core/errors.ts';

const fitsSchema = new Ajv({ strict: false }).compile(wavesJsonSchema());

/** What is wrong, as `line:column: message`. */
function problemsOf(text: string): string[] {
  try {
    parseWaves(text, 'waves.yml');
    return [];
  } catch (error) {
    return asFleetErrors(error).map(({ where, message }) => `${where && formatPlace(where)}: ${message}`);
  }
}

const whole = `at_once: 5
stop_after: 5%
waves:
  - clusters: tier=canary
    stop_after: 1
    pause: 1h
  - clusters: all
    batch: 20%
    pause: ask 10m
`;

describe('waves.yml', () => {
  it('is read as it is written', () => {
    expect(parseWaves(whole, 'waves.yml')).toMatchObject({
      atOnce: 5,
      stopAfter: '5%',
      waves: [
        { clusters: 'tier=canary', stopAfter: '1', pause: { asks: false, durationMs: 3_600_000 } },
        { clusters: 'all', batch: '20%', pause: { asks: true, durationMs: 600_000 } },
      ],
    });
    expect(fitsSchema(parse(whole))).toBe(true);
  });

  it('stops after the first failure and takes all clusters unless it says otherwise', () => {
    const plain = { atOnce: 10, stopAfter: '1', waves: [{ clusters: 'all' }] };
    expect(parseWaves('', 'waves.yml')).toEqual(plain);
    expect(parseWaves('at_once: 10\n', 'waves.yml')).toEqual(plain);
  });

  it.each([
    ['at_once: ten', `1:10: "at_once" must be a whole number from 1 to 1000, not 'ten'`],
    ['at_once: 0', '1:10: "at_once" must be a whole number from 1 to 1000, not 0'],
    ['stop_after: 0%', `1:13: "stop_after" must be a number from 1 or a percentage such as 5%, not '0%'`],
    ['stop_after: 250%', `1:13: "stop_after" must be a number from 1 or a percentage such as 5%, not '250%'`],
    ['at_onec: 3', '1:1: unknown key "at_onec"'],
    ['- clusters: all', '1:1: expected a dict, not a list'],
    ['waves: []', '1:8: "waves" must be a list of waves, each with "clusters:", not an empty list'],
    ['waves:\n  - pause: 1h', '2:5: this wave has no "clusters"'],
    ['waves:\n  - cluster: all', '2:5: unknown key "cluster"'],
    [
      'waves:\n  - {clusters: all, pause: 10}',
      '2:28: "pause" must be a time with a unit (30m, 1h), ask, or both (ask 10m), not 10',
    ],
    ['waves:\n  - {clusters: all, pause: "10"}', /^waves.yml:2:28: "pause" must be/],
    ['at_once: 1\nat_once: 2', /^waves.yml:2:1: /],
    ['at_once: [', /^waves.yml:\d+:\d+: not YAML/],
  ])('%j is refused at its place', (text, problem) => {
    expect(problemsOf(text)).toEqual([
      typeof problem === 'string' ? `waves.yml:${problem}` : expect.stringMatching(problem),
    ]);
  });

  it('tells all errors together', () => {
    expect(problemsOf('at_once: x\nwaves:\n  - clusters: all\n    batch: many\n')).toHaveLength(2);
  });
});
