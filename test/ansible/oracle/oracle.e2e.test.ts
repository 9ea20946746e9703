import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { variant, withVariants } from '../../fleet/variants.ts';
import { describeDifference, differencesFrom, type Reference } from './compare.ts';
import { playbookOf } from './generator/playbook.ts';
import { OracleNode } from './oracle-node.ts';
import type { Outcome } from './outcome.ts';
import { RecordedOutcomes } from './recorded-outcomes.ts';

const cases = path.join(import.meta.dirname, 'cases');
const recorded = new RecordedOutcomes();
const isRecording = process.env.FLEET_TEST_RECORD === '1';

let node: OracleNode;
beforeAll(async () => {
  node = await OracleNode.start();
});
afterAll(async () => {
  await node.stop();
});

async function outcomeOf(playbook: string): Promise<Outcome> {
  const outcome = await node.run('fleet', playbook);
  expect(outcome.result, outcome.errors.join('\n')).not.toBe('refused');
  return outcome;
}

async function expectAgreement(reference: Reference, playbook: string, outcome: Outcome): Promise<void> {
  const differences = await differencesFrom(reference, node, playbook, outcome);
  expect(differences.map(describeDifference), `compared with ${reference}:\n${playbook}`).toEqual([]);
}

describe('fleet agrees with Ansible', () => {
  test.each(readdirSync(cases))('on %s', async (name) => {
    const playbook = readFileSync(path.join(cases, name), 'utf8');
    const outcome = await outcomeOf(playbook);
    if (!recorded.agreesWith(playbook, outcome)) await expectAgreement('ansible', playbook, outcome);
  });
});

describe('fleet agrees with Ansible itself, instead of its record', variant, () => {
  afterAll(() => {
    if (isRecording) recorded.save();
  });

  test.each(readdirSync(cases))('on %s', async (name) => {
    const playbook = readFileSync(path.join(cases, name), 'utf8');
    const outcome = await outcomeOf(playbook);
    await expectAgreement('ansible', playbook, outcome);
    if (isRecording) await recorded.record(node, playbook, outcome);
  });
});

describe('on generated playbooks', () => {
  const furtherSeeds = Array.from({ length: 14 }, (_, index) => index + 2);

  for (const [seeds, options] of withVariants([1], furtherSeeds))
    test.each(seeds)(
      'fleet agrees with Ansible and with itself one by one: seed %i',
      options,
      async (seed) => {
        const playbook = playbookOf(seed);
        const outcome = await outcomeOf(playbook);
        for (const reference of ['ansible', 'one-by-one'] as const)
          await expectAgreement(reference, playbook, outcome);
      },
    );
});

test('fleet batches its tasks on this node, and one by one it does not', async () => {
  const tasks = [1, 2, 3, 4, 5, 6].map((n) => `    - {name: t${n}, copy: {dest: /srv/t/${n}, content: x}}\n`);
  const playbook = `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks.join('')}`;
  // The first look, the lock, the batch, and the release of the lock.
  expect((await node.run('fleet', playbook)).roundTrips).toBe(4);
  expect((await node.run('one-by-one', playbook)).roundTrips).toBe(3 + 2 * tasks.length);
});

test('a difference in a status, a result or a file is found', async () => {
  const playbook = (line: string): string => `- hosts: all
  gather_facts: false
  tasks:
    - {name: edit, lineinfile: {path: /srv/t/a, line: ${line}}, register: edit}
    - {name: results, debug: {msg: "{{ [edit.changed] | to_json }}"}}
`;
  const differences = await differencesFrom(
    'ansible',
    node,
    playbook('one'),
    await node.run('fleet', playbook('four')),
    false,
  );
  expect(differences.map(({ at }) => at)).toEqual([
    'status edit',
    'state /srv/t/a',
    'state /srv/t/hard',
    'message results.0.0',
  ]);
});
