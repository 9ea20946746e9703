import { join } from 'node:path';
import { expect, test } from 'vitest';
import { earlierTaskNames } from '../../../src/k3s/operation/earlier-task-names.ts';
import { fleet } from '../../cli/run-fleet.ts';

const inventory = join(import.meta.dirname, '../../../inventory-sample.yml');
const listed = (task: string) => fleet(['up', '-i', inventory, '--list-steps', '--start-at', task]);

test('--start-at finds tasks of the bundled playbooks by their earlier names', () => {
  const earlier = listed('k3s release is here');
  expect(earlier).toMatchObject({ code: 0, out: expect.stringContaining('Stage the k3s release') });
  expect(earlier).toEqual(listed('Stage the k3s release'));
});

test('every current name in the table is the name of a task', () => {
  const { out } = fleet(['up', '-i', inventory, '--list-steps']);
  expect([...earlierTaskNames.values()].filter((name) => !out.includes(name))).toEqual([]);
});
