import { expect, it } from 'vitest';
import {
  isTooOldForNewCluster,
  needs,
  newerVersionWarning,
  supportedReleases,
} from '../../../src/k3s/rules/supported-releases.ts';
import { isBeforeMinor, mustParseVersion } from '../../../src/k3s/rules/version.ts';

it.each([
  ['v1.29.15+k3s1', { begins: false, isKnown: true }],
  ['v1.30.0+k3s1', { begins: true, isKnown: true }],
  ['v1.30.2+k3s1', { begins: true, isKnown: true }],
  ['v1.36.1+k3s1', { begins: true, isKnown: true }],
  ['v1.37.0-rc1+k3s1', { begins: true, isKnown: true }],
  ['v1.38.0-rc1+k3s1', { begins: true, isKnown: false }],
  ['v1.100.0+k3s1', { begins: true, isKnown: false }],
  ['v2.0.0+k3s1', { begins: true, isKnown: false }],
])('%s: %o', (text, { begins, isKnown }) => {
  const version = mustParseVersion(text);
  expect(isTooOldForNewCluster(version)).toBe(!begins);
  expect(newerVersionWarning(version) === undefined).toBe(isKnown);
});

it('has all that fleet needs in the oldest release for a new cluster', () => {
  for (const { what, since } of needs)
    expect(isBeforeMinor(mustParseVersion(`${since}+k3s1`), supportedReleases.oldest), what).toBe(true);
});
