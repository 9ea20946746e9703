import { describe, expect, it } from 'vitest';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sUpgradePathStep, newTraefikCharts } from '../../../src/k3s/preflight/upgrade-path.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';
import { dataOn, member, noData } from '../rules/seen-of.ts';

const release = (text: string) => mustParseVersion(`${text}+k3s1`);

async function planned(
  running: readonly string[],
  desired: string,
  {
    data = member,
    hasValues = false,
    etcdMinor,
  }: { etcdMinor?: number; data?: ServerData; hasValues?: boolean } = {},
) {
  const names = running.map((_one, index) => `s${index + 1}`);
  const each = <Value>(value: (index: number) => Value) =>
    new Map(names.map((name, index) => [name, value(index)]));
  const observed = {
    wanted: release(desired),
    installed: each((index) => ({ machine: 'x86_64', version: release(running[index] ?? '') })),
    data: each(() => data),
    etcdMinors: each(() => etcdMinor),
    hasTraefikValues: each(() => hasValues),
  };
  return decided(k3sUpgradePathStep, observed, (await nodesOf({ servers: names }))('s1'));
}

describe('the way to a release', () => {
  it('of etcd 3.6 leads through etcd 3.5.26', async () => {
    expect(await planned(['v1.33.4', 'v1.33.4', 'v1.33.4'], 'v1.34.1')).toMatchObject({
      verdict: 'refuse',
      code: 'ETCD_PATH',
      because: expect.stringMatching(/run v1\.33\.4\+k3s1/),
      fix: expect.stringMatching(/k3s_version to v1\.33\.10\+k3s1/),
    });
  });

  it('of etcd 3.7 leads through etcd 3.6.11', async () => {
    expect(await planned(['v1.36.3', 'v1.36.1', 'v1.36.3'], 'v1.37.0')).toMatchObject({
      code: 'ETCD_PATH',
      fix: expect.stringContaining('k3s_version to v1.36.2+k3s1 or a later patch'),
    });
  });

  it.each<[string, readonly string[], string, ServerData | undefined]>([
    ['from etcd 3.5.26', ['v1.33.8'], 'v1.34.1', undefined],
    ['of SQLite', ['v1.33.4'], 'v1.34.1', dataOn.sqlite],
    ['of an external database', ['v1.33.4'], 'v1.34.1', dataOn.external],
    ['of a new cluster', ['v1.33.4'], 'v1.34.1', noData],
    ['of an upgrade that has begun', ['v1.34.1', 'v1.33.4'], 'v1.34.1', undefined],
  ])('is free: %s', async (_case, running, desired, data) => {
    expect(await planned(running, desired, data && { data })).toMatchObject({ verdict: 'unchanged' });
  });

  it.each<[string, readonly string[], Parameters<typeof planned>[2], string | undefined]>([
    ['all servers run etcd 3.6', ['v1.33.11', 'v1.33.12'], { etcdMinor: 6 }, 'ETCD_DOWNGRADE'],
    ['the last one has just started it', ['v1.33.11', 'v1.33.11'], { etcdMinor: 5 }, 'ETCD_DOWNGRADE'],
    [
      'the last one has run it, and was rolled back',
      ['v1.33.11', 'v1.33.10'],
      { etcdMinor: 6 },
      'ETCD_DOWNGRADE',
    ],
    ['one has never run it', ['v1.33.11', 'v1.33.10'], { etcdMinor: 5 }, undefined],
    [
      'the only one has not started it',
      ['v1.33.11'],
      { etcdMinor: 5, data: { ...member, running: false } },
      undefined,
    ],
    ['the server has SQLite', ['v1.33.11'], { data: dataOn.sqlite }, undefined],
  ])('back to etcd 3.5, if %s', async (_case, running, observed, code) => {
    const plan = await planned(running, 'v1.33.10', observed);
    expect(plan).toMatchObject(code === undefined ? { verdict: 'unchanged' } : { code });
  });

  it('warns of a chart of Traefik that may not accept the values of the cluster', async () => {
    expect(await planned(['v1.36.1'], 'v1.36.3', { hasValues: true })).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'TRAEFIK_VALUES', message: expect.stringContaining('service.spec.type') },
    });
    const others = [
      await planned(['v1.36.1'], 'v1.36.3'),
      await planned(['v1.36.2'], 'v1.36.3', { hasValues: true }),
    ];
    for (const plan of others) expect(plan).not.toHaveProperty('warning');
  });
});

it.each([
  ['v1.31.9', 'v1.32.4', [34]],
  ['v1.32.4', 'v1.33.4', []],
  ['v1.35.0', 'v1.36.3', [39, 40]],
  ['v1.36.0', 'v1.36.1', []],
  ['v1.36.3', 'v1.37.0', [41]],
  ['v1.36.3', 'v1.36.5', []],
])('from %s to %s the chart of Traefik changes: %j', (from, to, versions) => {
  expect(newTraefikCharts(release(from), release(to)).map(({ version }) => version)).toEqual(versions);
});

it('warns that the values of Traefik are not checked, only in an upgrade to an unknown patch', async () => {
  expect(await planned(['v1.37.0'], 'v1.37.40', { hasValues: true })).toMatchObject({
    warning: { code: 'TRAEFIK_VALUES', message: expect.stringContaining('could not be checked') },
  });
  expect(await planned(['v1.37.40'], 'v1.37.40', { hasValues: true })).not.toHaveProperty('warning');
});
