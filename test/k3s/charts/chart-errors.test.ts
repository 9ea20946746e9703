import { expect, test } from 'vitest';
import { isPermanent, keepsFailing } from '../../../src/k3s/charts/chart-errors.ts';

// As Helm 4.2 prints them.
test.each([
  'web/templates/a.yaml:1:13\nexecuting "web/templates/a.yaml" at <.Values.a.b>:\nnil pointer evaluating interface {}.b',
  'template: web/templates/a.yaml:1:6: executing "web/templates/a.yaml" at <index (list) 3>: error calling index',
  'execution error at (web/templates/a.yaml:1:6): set a host, or else: connection refused',
  'chart requires kubeVersion: <1.20 which is incompatible with Kubernetes v1.36.0',
  'library charts are not installable',
  'validation: chart.metadata.version is required',
])('no other attempt renders the chart: %s', (problem) => {
  expect(isPermanent(`Error: INSTALLATION FAILED: ${problem}`)).toBe(true);
});

test('a lookup may succeed later', () => {
  expect(
    isPermanent('executing "a" at <lookup "v1" "Secret" "" "">: error calling lookup: connection refused'),
  ).toBe(false);
});

test('a missing kind is final once it has recurred and no other chart is being installed', () => {
  const run = { error: 'no matches for kind "Page"', failures: 4, areOthersBusy: false };
  const others = [{ failures: 3 }, { areOthersBusy: true }, { error: 'i/o timeout' }];
  expect(keepsFailing(run)).toBe(true);
  expect(others.map((other) => keepsFailing({ ...run, ...other }))).toEqual([false, false, false]);
});
