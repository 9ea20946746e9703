import { expect, test } from 'vitest';
import type { Problem } from '../../../src/core/errors.ts';
import { problemsOf } from './project.ts';

test.each([
  ['ansible_devices.sda', '', ['ansible_devices']],
  ["ansible_facts['lvm'] or ansible_facts.fips", '', ['ansible_lvm', 'ansible_fips']],
  ['ansible_devices', 'ansible_devices: {}', []],
  ['ansible_hostname or devices or x.lvm', '', []],
])('a fact that fleet does not gather causes a warning: %s', async (expression, vars, facts) => {
  const warnings: Problem[] = [];
  const site = `- hosts: all\n  vars: {${vars}}\n  tasks: [{ping: , when: "${expression}"}]\n`;
  expect(await problemsOf(site, { onWarning: (warning) => warnings.push(warning) })).toEqual([]);
  expect(warnings.map(({ message }) => /ansible_\w+/.exec(message)?.[0])).toEqual(facts);
});
