import { expect, test } from 'vitest';
import { insteadOfCollection } from '../../../src/ansible/playbook/files.ts';

test.each([
  ['k3s.orchestration.site', 'fleet up'],
  ['k3s.orchestration.upgrade', 'fleet upgrade'],
  ['k3s.orchestration.reset', 'fleet reset'],
  ['k3s.orchestration.airgap', 'name the file'],
  ['community.general.site', 'name the file'],
])('%s is a playbook of a collection: %s', (name, instead) => {
  expect(insteadOfCollection(name)).toContain(instead);
});

test.each(['site.yml', 'k3s.site.yml', 'my.own.yaml', 'site', 'a.b.c.d', 'k3s..site'])(
  '%s is a file',
  (name) => {
    expect(insteadOfCollection(name)).toBeUndefined();
  },
);
