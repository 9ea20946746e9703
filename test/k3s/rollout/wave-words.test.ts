import { expect, test } from 'vitest';
import type { ClusterWave, DesiredCluster, ObservedHost } from '../../../src/k3s/planner/cluster-plan.ts';
import { wordsOf } from '../../../src/k3s/rollout/wave-words.ts';

const desired = {
  servers: [{ host: 's1', version: 'v1.36.3+k3s1' }],
  agents: [{ host: 'a1', version: 'v1.36.3+k3s1' }],
} as unknown as DesiredCluster;

test.each<[string, Partial<ClusterWave>, string, string | undefined, string[]]>([
  [
    'a first server',
    { kind: 'bootstrap' },
    'install k3s v1.36.3+k3s1',
    undefined,
    ['begin a new cluster on s1'],
  ],
  [
    'an upgrade',
    {
      kind: 'upgrade',
      versionChanges: [{ from: 'v1.35.6+k3s1', to: 'v1.36.3+k3s1' }],
      isApiDown: true,
    },
    'upgrade k3s v1.35.6+k3s1 → v1.36.3+k3s1',
    'the API is away for some seconds',
    ['restart s1: the API is away for some seconds'],
  ],
  [
    'a downgrade',
    { kind: 'upgrade', versionChanges: [{ from: 'v1.36.10+k3s1', to: 'v1.36.3+k3s1' }] },
    'downgrade k3s v1.36.10+k3s1 → v1.36.3+k3s1',
    'the API of each is away for some seconds, while the others serve',
    [],
  ],
])('a short plan names the work and the interruption of %s', (_, wave, what, interrupts, dangers) => {
  const whole = { hosts: ['s1'], because: '', disruption: 'none', gates: [], ...wave } as ClusterWave;
  const words = wordsOf(whole, { desired, hosts: new Map() });
  expect([words.what, words.role, words.interrupts]).toEqual([what, 'server', interrupts]);
  expect(words.dangers?.map((danger) => danger.what) ?? []).toEqual(dangers);
});

test.each([
  ['restart', 'restart s1: the API is away for some seconds'],
  ['reboot', 'reboot s1: the API is away during the reboot'],
  ['undeclared', 'run tasks on s1: the API is away if k3s restarts'],
] as const)('the only server with the effect %s has the same danger in other words', (effect, what) => {
  const wave = {
    kind: 'restart',
    hosts: ['s1'],
    because: '',
    disruption: '',
    gates: [],
    isApiDown: true,
  } as const;
  const hosts = new Map([['s1', { effect } as ObservedHost]]);
  expect(wordsOf(wave, { desired, hosts }).dangers).toMatchObject([
    { what, subject: { type: 'api-outage', values: ['s1'] } },
  ]);
});

test('the first of several upgrades names the later ones', () => {
  const wave = { kind: 'upgrade', hosts: ['a1'], because: '', disruption: 'none', gates: [] } as const;
  const { dangers } = wordsOf(wave, {
    desired,
    hosts: new Map(),
    laterVersions: ['v1.37.2+k3s1'],
  });
  expect(dangers).toMatchObject([{ kind: 'interrupts', what: expect.stringContaining('v1.37.2+k3s1') }]);
});

const versions = [{ from: 'v1.35.6+k3s1', to: 'v1.36.3+k3s1' }];

test.each<[string, Partial<ClusterWave>, string | undefined, object]>([
  ['a first server', { kind: 'bootstrap', hosts: ['s1'] }, undefined, { installs: true }],
  ['a new agent', { kind: 'join', hosts: ['a1'] }, undefined, { installs: true }],
  ['a server that joins again', { kind: 'join', hosts: ['s1'] }, undefined, {}],
  ['an upgrade', { kind: 'upgrade', versionChanges: versions }, undefined, { versions }],
  ['an in-place rollout', { kind: 'upgrade', versionChanges: versions }, 'restart k3s', {}],
])('installations and versions are set only if the description names them: %s', (_, wave, work, fields) => {
  const whole = { hosts: ['a1'], because: '', disruption: '', gates: [], ...wave } as ClusterWave;
  const hosts = new Map([['s1', { installedRole: 'server' } as ObservedHost]]);
  const words = wordsOf(whole, { desired, hosts, work });
  expect({ installs: words.installs, versions: words.versions }).toEqual(fields);
});
