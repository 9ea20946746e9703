import { describe, expect, it } from 'vitest';
import { type UpgradePath, upgradePath } from '../../../src/k3s/rules/upgrade-path.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';

const versions = (...texts: string[]) => texts.map((text) => mustParseVersion(`${text}+k3s1`));
const shown = ({ between }: UpgradePath): readonly string[] =>
  between.map(({ minor, release }) => release ?? minor);

it.each([
  [['v1.33.4'], 'v1.33.9', 'v1.33.4', []],
  [['v1.33.4'], 'v1.34.1', 'v1.33.4', []],
  [['v1.31.2'], 'v1.34.1', 'v1.31.2', ['v1.32', 'v1.33']],
  // A broken-off upgrade: the server that is behind decides.
  [['v1.34.1', 'v1.33.4', 'v1.33.2'], 'v1.35.0', 'v1.33.2', ['v1.34']],
])('from %j to %s: from %s over %j', (running, to, from, between) => {
  const path = upgradePath(versions(...running), mustParseVersion(`${to}+k3s1`), false);
  expect(path.from.text).toBe(`${from}+k3s1`);
  expect(shown(path)).toEqual(between);
});

describe('with embedded etcd', () => {
  const ready = 'v1.33.10+k3s1';

  it.each([
    ['the next minor version', ['v1.33.4'], 'v1.34.1', [ready]],
    ['a patch release with etcd 3.6', ['v1.33.4'], 'v1.33.13', [ready]],
    ['a patch release without it', ['v1.33.4'], 'v1.33.9', []],
    ['from a release that is ready', ['v1.33.8'], 'v1.34.1', []],
    ['from one of the minor version before', ['v1.32.13'], 'v1.33.13', []],
    ['several minor versions', ['v1.31.2'], 'v1.35.1', ['v1.32', ready, 'v1.34']],
    ['if one server is not ready', ['v1.33.8', 'v1.33.4'], 'v1.34.1', [ready]],
    ['after an upgrade that has begun', ['v1.34.1', 'v1.33.4'], 'v1.34.1', []],
    ['later', ['v1.34.1'], 'v1.36.3', ['v1.35']],
    ['to etcd 3.7 from 3.6.7', ['v1.36.1'], 'v1.37.0', ['v1.36']],
    ['to etcd 3.7 from 3.6.12', ['v1.36.2'], 'v1.37.0', []],
    ['to etcd 3.7 if one server is not ready', ['v1.36.3', 'v1.36.0'], 'v1.37.1', ['v1.36']],
    ['over both versions of etcd', ['v1.33.4'], 'v1.38.1', [ready, 'v1.34', 'v1.35', 'v1.36', 'v1.37']],
  ])('%s', (_case, running, to, between) => {
    expect(shown(upgradePath(versions(...running), mustParseVersion(`${to}+k3s1`), true))).toEqual(between);
  });

  it('the way to etcd 3.7 leads through v1.36.2 or later, also from an older minor version', () => {
    const [stop] = upgradePath(versions('v1.35.7'), mustParseVersion('v1.37.0+k3s1'), true).between;
    expect(versions('v1.36.1', 'v1.36.2', 'v1.36.9').map((one) => stop?.accepts(one))).toEqual([
      false,
      true,
      true,
    ]);
  });

  it('other releases with etcd 3.5.26 will do too', () => {
    const [stop] = upgradePath(versions('v1.32.5'), mustParseVersion('v1.34.1+k3s1'), true).between;
    const accepted = ['v1.33.4', 'v1.33.8', 'v1.33.10', 'v1.33.11'].filter((text) =>
      stop?.accepts(mustParseVersion(`${text}+k3s1`)),
    );
    expect(accepted).toEqual(['v1.33.8', 'v1.33.10']);
  });
});
