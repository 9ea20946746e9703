import { expect, test } from 'vitest';
import { isFinal, isPermanent } from '../../../src/k3s/charts/chart-errors.ts';

// As Helm 4.2 prints them.
test.each([
  'web/templates/a.yaml:1:13\nexecuting "web/templates/a.yaml" at <.Values.a.b>:\nnil pointer evaluating interface {}.b',
  'template: web/templates/a.yaml:1:6: executing "web/templates/a.yaml" at <index (list) 3>: error calling index',
  'execution error at (web/templates/a.yaml:1:6): set a host, or else: connection refused',
  'chart requires kubeVersion: <1.20 which is incompatible with Kubernetes v1.36.0',
  'execution error at (web/templates/crds.yaml:1:6): set a host',
  'library charts are not installable',
  'validation: chart.metadata.version is required',
])('no other attempt renders the chart: %s', (problem) => {
  expect(isPermanent(`Error: INSTALLATION FAILED: ${problem}`)).toBe(true);
});

test.each([
  'Required CRDs are missing. Please install the corresponding CRD chart before installing this chart.',
  'You have to deploy monitoring.coreos.com/v1 first',
])('a chart that checks for CRDs may succeed later: %s', (problem) => {
  expect(isPermanent(`Error: INSTALLATION FAILED: execution error at (web/a.yaml:1:6): ${problem}`)).toBe(
    false,
  );
});

test('a lookup may succeed later', () => {
  expect(
    isPermanent('executing "a" at <lookup "v1" "Secret" "" "">: error calling lookup: connection refused'),
  ).toBe(false);
});

test('a missing kind is final once it has recurred and no other chart is being installed', () => {
  const run = { error: 'no matches for kind "Page"', status: '', failures: 4, areOthersBusy: false };
  const others = [{ failures: 3 }, { areOthersBusy: true }, { error: 'i/o timeout' }];
  expect(isFinal(run)).toBe(true);
  expect(others.map((other) => isFinal({ ...run, ...other }))).toEqual([false, false, false]);
});
