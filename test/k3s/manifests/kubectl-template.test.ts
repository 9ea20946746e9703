import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import type { Host } from '../../../src/engine/fleet.ts';
import { viewOf } from '../../../src/engine/step.ts';
import { answer, planFor, scriptsOf } from '../../ansible/steps/answered.ts';

test('the templates of k8s are applied together, and their secrets stay out of the diff', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-k8s-template-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'templates'));
  writeFileSync(join(folder, 'templates/a.j2'), 'data: {p: {{ db_password }} }');
  writeFileSync(join(folder, 'b.j2'), '{"name": "{{ inventory_hostname }}"}');
  writeFileSync(join(folder, 'hosts.yml'), 'all: {hosts: {one: {db_password: hunter2hunter2}}}');
  const fleet = await loadFleet({ sources: [join(folder, 'hosts.yml')], playbookFolder: folder, env: {} });
  const observed = { diff: { kind: 'different', diff: '+p: hunter2hunter2\n' }, now: { objects: [] } };
  const view = viewOf(fleet.hosts.get('one') as Host, fleet);

  const plan = planFor('k8s', { template: ['a.j2', 'b.j2'] }, answer(''), observed, view);

  expect(scriptsOf(plan)).toContain('---\ndata: {p: hunter2hunter2 }\n---\n{"name": "one"}\n');
  expect(plan).toMatchObject({ diff: [{ after: 'p: [secret]\n' }] });
});
