import { expect, test } from 'vitest';
import type { ChartFiles } from '../../../src/k3s/charts/chart-files.ts';
import { valuesOf } from '../../../src/k3s/charts/chart-values.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { nodesOf } from '../rules/inventory-of.ts';

test("fleet's defaults are weaker than the user's files, and these than the user's values", async () => {
  const entry = { name: 'rancher', hostname: 'r.home.org', values_files: ['r.yml'], values: { debug: true } };
  const host = (await nodesOf({ vars: { charts: [entry] } }))('s1');
  const bytes = Buffer.from('replicas: 2\ndebug: false\n');
  const files = new Map([['r.yml', { kind: 'file', path: '/r.yml', bytes, sizeBytes: bytes.length }]]);
  const [rancher] = settingsOf(host).charts;
  if (rancher === undefined) throw new Error('no chart');
  expect(valuesOf(rancher, files as unknown as ChartFiles, host)).toMatchObject({
    hostname: 'r.home.org',
    replicas: 2,
    debug: true,
  });
});

test('fleet validate compares the addresses of MetalLB with the nodes', async () => {
  const { fleet } = (await nodesOf({ vars: { charts: [{ name: 'metallb', addresses: '10.0.0.1-9' }] } }))(
    's1',
  );
  expect(validateFleet(fleet).errors.map(({ code }) => code)).toEqual(['CHART_SETTING']);
});
