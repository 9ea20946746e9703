import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { isIsolated, privateRunOfSuite } from '../../engine/run-here.ts';
import { playByFleet } from './playbooks/by-fleet.ts';
import { PLAYBOOK_CASES } from './playbooks/cases.ts';
import { recordedAnswers } from './playbooks/recorded.ts';

const answers = recordedAnswers();
const cases = Object.entries(PLAYBOOK_CASES);

// The hosts are this machine with their own /run, for which root is needed.
describe.skipIf(!isIsolated)('a playbook does what it does in Ansible', () => {
  const namespace = privateRunOfSuite();

  test.each(cases.filter(([, { differs }]) => differs === undefined))('%s', async (name, one) => {
    const { outcome, events } = await playByFleet(one, namespace());
    expect(outcome).toEqual(
      answers[name]?.find((answer) => isDeepStrictEqual(answer, JSON.parse(JSON.stringify(outcome)))) ??
        answers[name]?.[0],
    );
    if (one.secret !== undefined) expect(JSON.stringify(events)).not.toContain(one.secret);
  });

  test.each(cases.filter(([, { differs }]) => differs !== undefined))(
    'otherwise on purpose: %s',
    async (name, one) => {
      const { outcome } = await playByFleet(one, namespace());
      expect(answers[name]).not.toContainEqual(outcome);
      expect(outcome).toMatchSnapshot();
    },
  );
});
