import { expect, it } from 'vitest';
import { firstWithFeature, hasFeature } from '../../../src/k3s/rules/k3s-features.ts';
import {
  isTooOldForNewCluster,
  newerVersionWarning,
  supportedReleases,
} from '../../../src/k3s/rules/supported-releases.ts';
import { mustParseVersion, parseVersion } from '../../../src/k3s/rules/version.ts';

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

it.each(['tokenRotate', 'voterCondition', 'agentCertificateRotate'] as const)(
  'the oldest release for a new cluster has %s',
  (feature) => {
    expect(hasFeature(mustParseVersion(`${supportedReleases.oldest}.0+k3s1`), feature)).toBe(true);
  },
);

it.each([
  ['v1.30.6+k3s1', 'disarmsOnlyOwnAlarm', 'v1.30.7+k3s1'],
  ['v1.31.0+k3s1', 'rotateKeys', 'v1.31.1+k3s1'],
  ['v1.31.2+k3s1', 'disarmsOnlyOwnAlarm', 'v1.31.3+k3s1'],
  ['v1.31.14+k3s1', 'copiesOnlyEtcdDatabase', 'v1.33.9+k3s1'],
  ['v1.35.0+k3s1', 'enableEncryptionLater', 'v1.35.0+k3s3'],
  ['v1.32.5+k3s1', 'sqliteMigration', 'v1.32.6+k3s1'],
  ['v1.34.12+k3s1', 'cgroupV1Refused', 'v1.35'],
] as const)('%s lacks %s, which comes with %s', (text, feature, first) => {
  const version = mustParseVersion(text);
  expect(hasFeature(version, feature)).toBe(false);
  expect(firstWithFeature(version, feature)).toBe(first);
  expect(hasFeature(parseVersion(first) ?? mustParseVersion(`${first}.0-rc1+k3s1`), feature)).toBe(true);
});

it.each(['v1.29.15+k3s1', 'v1.32.4+k3s1', 'v1.33.0+k3s1'])('%s is from before a regression', (text) => {
  expect(hasFeature(mustParseVersion(text), 'sqliteMigration')).toBe(true);
});
