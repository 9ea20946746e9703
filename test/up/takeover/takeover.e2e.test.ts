/**
 * Colleagues apply different inventories to one cluster while their runs are paused, cut off and killed. The history that the nodes
 * recorded is then checked, as in etcd's robustness tests. See "Runs that take over" in test/fleet/README.md.
 */

import { afterAll, describe, test } from 'vitest';
import { seedsOr } from '../random-moments.ts';
import { takeoversOf, violationsOf } from './check-history.ts';
import { type History, historyText } from './history.ts';
import { scenarioOf, scenarioText } from './scenario.ts';
import { TakeoverLab } from './takeover-lab.ts';

/** A killed run, one that is cut off while it restarts the servers, and a paused one. Each is taken over. */
const tables = seedsOr([67], [11, 57]);
const isUsual = process.env.FLEET_TEST_SEEDS === undefined;

/** Labs whose last scenario ended without a violation. */
const idleLabs: TakeoverLab[] = [];

afterAll(async () => {
  await Promise.all(idleLabs.map((lab) => lab.stop()));
});

/** `takeover of a1 by b1 | b1 done, a1 LOCK_LOST, last1 done` */
function summaryOf(history: History): string {
  const takeovers = takeoversOf(history).map(({ from, by }) => `takeover of ${from} by ${by}`);
  const ends = history.entries.flatMap((entry) => {
    if (entry.kind === 'failed') return `${entry.run} ${entry.codes.join('+')}`;
    return entry.kind === 'done' ? `${entry.run} done` : [];
  });
  return `${takeovers.join(', ') || 'no takeover'} | ${ends.join(', ')}`;
}

describe('runs that are paused, cut off and killed', { concurrent: !isUsual }, () => {
  for (const [seeds, options] of tables)
    test.for(seeds)('FLEET_TEST_SEEDS=%i', options, async (seed, { expect, onTestFinished }) => {
      const lab = idleLabs.pop() ?? (await TakeoverLab.start());
      const scenario = scenarioOf(seed);
      // In a hook, so that a scenario that hangs prints its history too.
      onTestFinished(async ({ task }) => {
        const { history } = lab;
        const hasPassed = task.result?.state === 'pass';
        const lines = [
          `seed ${seed}: ${hasPassed ? 'ok' : 'FAILED'} | ${summaryOf(history)} | ${scenarioText(scenario)}`,
        ];
        if (!hasPassed || process.env.FLEET_TEST_HISTORY === '1')
          lines.push(...violationsOf(history), historyText(history));
        process.stdout.write(`${lines.join('\n')}\n`);
        if (hasPassed) idleLabs.push(lab);
        else await lab.stop();
      });
      const hasConverged = await lab.play(scenario);
      expect(violationsOf(lab.history)).toEqual([]);
      expect(hasConverged, 'the last, undisturbed run succeeds').toBe(true);
      if (isUsual) expect(takeoversOf(lab.history)).not.toEqual([]);
    });
});
