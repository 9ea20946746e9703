import { describe, expect, test } from 'vitest';
import { playsAlong } from '../ask-ansible.ts';
import { PLAYBOOK_CASES } from './playbooks/cases.ts';
import { currentAnswers, recordedAnswers } from './playbooks/recorded.ts';

describe.skipIf(!playsAlong)('the recorded answers about playbooks', () => {
  test('are those of ansible-core 2.18 and 2.19', { timeout: 1_800_000 }, async () => {
    expect(await currentAnswers(Object.keys(PLAYBOOK_CASES))).toEqual(recordedAnswers());
  });
});
