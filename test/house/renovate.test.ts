import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { firstInventory, parseMachine } from '../../src/k3s/inventory/first-inventory.ts';

const read = (file: string): string => readFileSync(path.join(import.meta.dirname, '../..', file), 'utf8');

interface RegexManager {
  readonly matchStrings: readonly [string];
  readonly versioningTemplate: string;
}

/** The `renovate.json` of docs/automation.md. */
const [, config = ''] = /^```json\n(.*?)^```/ms.exec(read('docs/automation.md')) ?? [];
const manager: RegexManager = JSON.parse(config).customManagers[0];

function versionsIn(inventory: string): readonly (string | undefined)[] {
  const matches = inventory.matchAll(new RegExp(manager.matchStrings[0], 'g'));
  return [...matches].map(({ groups }) => groups?.currentValue);
}

test('the pattern finds the version of the sample', () => {
  const sample = read('inventory-sample.yml');
  expect(versionsIn(sample)).toEqual([parse(sample).k3s_cluster.vars.k3s_version]);
});

test.each([
  ['v1.36.4+k3s2', ['v1.36.4+k3s2']],
  ['v1.36', []],
  ['stable', []],
])('in what fleet init writes for %s, the pattern finds %j', (version, found) => {
  const inventory = firstInventory({
    servers: [parseMachine('debian@192.0.2.1')],
    agents: [],
    version,
    token: { from: 'environment' },
    context: 'lab',
  });
  expect(versionsIn(inventory)).toEqual(found);
});

test('the versioning reads the number after +k3s, and no release candidate', () => {
  const versioning = new RegExp(manager.versioningTemplate.replace(/^regex:/, ''));
  expect(versioning.exec('v1.36.10+k3s2')?.groups).toEqual({
    major: '1',
    minor: '36',
    patch: '10',
    build: '2',
  });
  expect(versioning.test('v1.37.0-rc1+k3s1')).toBe(false);
});
