import { afterAll, describe, expect, test } from 'vitest';
import { isIsolated, privateRun } from '../../../engine/run-here.ts';
import { CachedAnsible } from './cached-ansible.ts';
import { describeDifference } from './compare.ts';
import { scenarioOf } from './generator/playbook.ts';
import { caseOf } from './scenario.ts';
import { hostKinds, trialOf } from './trial.ts';

const seeds = [1, 2, 3, 4, 5];

// The hosts are this machine with their own /run, for which root is needed.
describe.skipIf(!isIsolated)('on generated playbooks for several hosts', () => {
  const ansible = new CachedAnsible();
  afterAll(() => ansible.stop());

  test.each(seeds)('fleet agrees with Ansible: seed %i', async (seed) => {
    const one = caseOf(scenarioOf(seed));
    const expected = await ansible.play(one);
    const namespace = await privateRun();
    for (const hostKind of hostKinds) {
      const { differences } = await trialOf(one, expected, namespace, hostKind);
      const command = `npm run oracle:hosts -- --shrink ${seed} --only ${hostKind}`;
      expect(differences.map(describeDifference), command).toEqual([]);
    }
  });
});
