import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Operation, RestoreRecord } from '../../../src/k3s/facts/cluster-record.ts';
import { admission } from '../../../src/k3s/history/operation-table.ts';
import { type Cure, findCure } from '../../../src/k3s/recovery/etcd-cure.ts';
import { rotationWork } from '../../../src/k3s/recovery/open-rotation.ts';
import { dataAdvice } from '../../../src/k3s/status/data-advice.ts';
import { restoreOnS1 } from '../rules/identities-of.ts';
import {
  away,
  type Found,
  missing,
  moved,
  observedOf,
  planOf,
  ready,
  stamp,
  starting,
  stopped,
} from './observed-of.ts';

const damaged: Found = { ...starting, fault: 'damaged' };
const behind: Found = { ...starting, fault: 'behind' };
const full: Found = { fault: 'full' };
const unlisted: Found = { is: 'unlisted' };
const alone: Found = { knows: ['s1'], generations: ['new', 'initial'] };
const rotated: Found = { tokens: ['second', 'first'] };
const resetByHand: Found = { ...stopped, knows: ['s1'], disk: { member: 's1-00000002' } };
const reinstalled: Found = { ...starting, disk: { ...missing.disk, isInstalled: false } };
const emptied: Found = { ...missing, isEmptied: true };
const other: Found = { knows: ['s2'], generations: ['other', 'initial'] };

function shown(cure: Cure): string {
  if (cure.next === 'nothing') return 'nothing';
  if (cure.next === 'refuse')
    return `${cure.problem.code}: ${/`fleet (.*?)`/.exec(cure.problem.fix ?? '')?.[1] ?? '-'}`;
  const { resets, source, joining, gone } = cure.plan;
  return [
    resets ? 'reset' : 'keep',
    source,
    ...joining.map((host) => `+${host}`),
    ...gone.map(({ host }) => `-${host}`),
  ].join(' ');
}

it.each<[string, Found[], string, string?]>([
  ['a healthy cluster', [ready, ready, ready], 'nothing'],
  ['a healthy cluster, with --from', [ready, ready, ready], 'nothing', 's2'],
  ['all stopped', [stopped, stopped, stopped], 'RECOVERY_NOT_NEEDED: start'],
  ['a reinstalled server', [ready, ready, reinstalled], 'RECOVERY_NOT_NEEDED: up'],
  ['servers that cannot reach each other', [starting, starting, starting], 'API_SILENT: up'],
  ['one is lost', [ready, ready, away], 'keep s1 -s3'],
  ['one is lost, and the others are stopped', [stopped, stopped, away], 'keep s1 -s3'],
  ['two are lost', [away, away, starting], 'reset s3 -s1 -s2'],
  ['two are lost, and have left the inventory', [unlisted, unlisted, stopped], 'reset s3 -s1 -s2'],
  ['two run outside of the inventory', [unlisted, unlisted, ready], 'nothing'],
  ['two are reinstalled', [reinstalled, reinstalled, starting], 'reset s3'],
  ['two are unreachable, and still vote', [away, away, ready], 'HOST_ALIVE: -'],
  ['two are no members any more', [alone, away, away], 'nothing'],
  [
    'three of five are lost',
    [away, starting, away, { ...starting, revision: 101 }, away],
    'reset s4 +s2 -s1 -s3 -s5',
  ],
  ['a revision is unknown', [moved, moved, { ...moved, ...stopped }], 'RECOVERY_SOURCE: recover --from HOST'],
  ['a revision is unknown, with --from', [moved, moved, { ...moved, ...stopped }], 'reset s3 +s1 +s2', 's3'],
  ['one has moved', [moved, ready, ready], 'keep s2 +s1'],
  ['two have moved, and still vote', [moved, moved, ready], 'keep s3 +s1 +s2'],
  ['all have moved', [moved, { ...moved, revision: 101 }, moved], 'reset s2 +s1 +s3'],
  ['the only one has moved while it runs', [{ hasMoved: true }], 'reset s1'],
  ['stale servers have a quorum and higher revisions', [alone, { revision: 999 }, ready], 'keep s1 +s2 +s3'],
  ['the newer generation has moved', [{ ...alone, ...moved }, { revision: 999 }, ready], 'reset s1 +s2 +s3'],
  ['--from a stale server', [alone, ready, ready], 'RECOVERY_SOURCE: recover', 's2'],
  ['--from no server', [moved, moved, moved], 'RECOVERY_SOURCE: recover', 'a1'],
  ['an old disk', [behind, ready, ready], 'keep s2 +s1'],
  ['an old token', [stopped, rotated, rotated], 'keep s2 +s1'],
  [
    'a stopped server with the newer token',
    [{ ...stopped, ...rotated }, ready, ready],
    'RECOVERY_NOT_NEEDED: start',
  ],
  [
    'a member that the others have removed',
    [stopped, { knows: ['s2', 's3'] }, { knows: ['s2', 's3'] }],
    'keep s2 +s1',
  ],
  ['one of two is damaged', [{ ...damaged, revision: 999 }, starting], 'reset s2 +s1'],
  ['--from a damaged server', [damaged, starting], 'RECOVERY_SOURCE: recover', 's1'],
  ['no intact data', [damaged, missing, away], 'CLUSTER_DATA_LOST: snapshot restore NAME --gone s3'],
  ['only old data', [behind, missing, missing], 'CLUSTER_DATA_LOST: snapshot restore NAME'],
  ['only old data, with --from', [behind, missing, missing], 'reset s1 +s2 +s3', 's1'],
  ['a reset by hand that has run', [resetByHand, ready, ready], 'RECOVERY_SOURCE: recover --from HOST'],
  ['that reset is chosen', [resetByHand, ready, ready], 'reset s1 +s2 +s3', 's1'],
  ['that reset is given up', [resetByHand, ready, ready], 'keep s2 +s1', 's2'],
  ['generations have diverged', [alone, other], 'TWO_CLUSTERS: recover --from HOST'],
  ['one of them is chosen', [alone, other], 'keep s2 +s1', 's2'],
  [
    'a disk is not mounted',
    [{ disk: { ...missing.disk, isRecordedMountPresent: false } }, starting],
    'DATA_NOT_MOUNTED: start',
  ],
  ['a full etcd', [full, full, full], 'ETCD_FULL: up'],
  ['a full etcd that nobody can join', [full, full, missing], 'reset s1 +s2 +s3'],
])('%s', (_what, servers, expected, from) => {
  expect(shown(findCure(observedOf(servers), { from }))).toBe(expected);
});

describe('during a rotation', () => {
  const during = (servers: Found[], of: 'ca' | 'token' = 'token') =>
    observedOf(servers, { rotation: { of, phase: 'loaded', on: 's1' } });
  const old: Found = { tokens: ['first', 'first'] };

  it('a recovery comes first, if one is needed', () => {
    const observed = during([alone, starting, starting]);
    const { conditions, dataErrors } = dataAdvice(observed, false);
    expect(shown(findCure(observed))).toBe('keep s1 +s2 +s3');
    expect(conditions.flatMap(({ problem }) => problem.fix ?? [])).toEqual([]);
    expect(dataErrors).toMatchObject([{ code: 'REJOIN_NEEDED' }]);
    expect(admission('recover', observed.identity).warnings).toMatchObject([
      { fix: 'Afterwards run `fleet rotate token`.' },
    ]);
    expect(shown(findCure(during([ready, ready, ready])))).toBe('ROTATION_UNDER_WAY: rotate token');
  });

  it.each([[[full]], [[full, full, full]]])(
    'a full etcd needs a reset, because up is refused: %j',
    (servers) => {
      const observed = during(servers);
      const { conditions, dataErrors } = dataAdvice(observed, false);
      expect(planOf(observed).resets).toBe(true);
      expect(conditions.flatMap(({ problem }) => problem.fix ?? [])).toEqual([]);
      expect(dataErrors).toMatchObject([
        { code: 'ETCD_FULL', fix: expect.stringContaining('`fleet recover`') },
      ]);
    },
  );

  it.each<[string, ReturnType<typeof during>, string, string]>([
    ['new CAs', during([ready, ready, away], 'ca'), 'first', '- s1,s2'],
    ['its server has the token', during([{ ...missing, ...rotated }, old, old]), 'first', 'second s2,s3'],
    ['its lost server has passed it on', during([away, old, old]), 'second', 'second s2,s3'],
    ['its stale server returns with it', during([rotated, { ...old, ...other }]), 'first', 'second s2'],
    ['no server knows the old one', during([away, ready, ready]), 'first', '- '],
    ['only its lost server has it', during([away, old, old]), 'first', '- '],
    [
      'its server has an old disk',
      during([{ ...behind, tokens: ['oldest'] }, old, old]),
      'second',
      'second s2,s3',
    ],
    ['that disk has kept the old token', during([{ ...behind, ...old }, old, old]), 'second', 'second s2,s3'],
    ['a reset', during([away, away, { ...starting, ...old }]), 'second', 'second '],
  ])('the token and the restarts: %s', (_what, observed, startToken, expected) => {
    const { token, reloaded } = rotationWork(observed, planOf(observed), new Secret(startToken));
    expect(`${token?.reveal() ?? '-'} ${reloaded}`).toBe(expected);
  });
});

it('waits for a server that may still fail, and not for a stopped one', () => {
  expect(findCure(observedOf([starting, ready, ready])).awaits).toContain('s1');
  expect(findCure(observedOf([stopped, ready, ready])).awaits).toBeUndefined();
});

it('names the servers whose writes may be lost', () => {
  const servers = [moved, { ...moved, revision: 101 }, { ...moved, revision: 99 }, away];
  expect(planOf(observedOf(servers), 's1').mayBeNewer).toEqual(['s4', 's2']);
  expect(planOf(observedOf([{ ...alone, ...moved }, { revision: 1 }])).mayBeNewer).toEqual(['s2']);
});

describe('after an interruption', () => {
  const open = (phase: RestoreRecord['phase'], ...lost: string[]): Operation => {
    const gone = lost.map((host) => ({ host, node: host, addresses: [] }));
    const intact = ['s1', 's2', 's3'].filter((host) => !lost.includes(host));
    return {
      restore: {
        ...restoreOnS1,
        phase,
        recovery: { gone, intact, formerAddresses: [], restartsAgents: true },
      },
    };
  };
  const source: Found = { knows: ['s1'], isEmptied: true };
  const halfReset: Found = { ...resetByHand, isEmptied: true };

  it.each<[string, Found[], Operation, string, string?]>([
    ['all databases are aside', [emptied, emptied, emptied], open('begun'), 'reset s1 +s2 +s3'],
    ['another source is chosen', [halfReset, emptied, emptied], open('begun'), 'reset s3 +s1 +s2', 's3'],
    ['the source is lost too', [away, emptied, emptied], open('started'), 'reset s2 +s3 -s1'],
    [
      'the source has accepted writes',
      [{ ...source, ...stopped }, emptied, emptied],
      open('started'),
      'keep s1 +s2 +s3',
    ],
    ['only the end is left', [source, away, away], open('started', 's2', 's3'), 'keep s1 -s2 -s3'],
    [
      'the gone servers have a quorum again',
      [halfReset, ready, ready],
      open('restored', 's2', 's3'),
      'keep s2 +s1',
    ],
    [
      'one of them is back',
      [halfReset, starting, away],
      open('begun', 's2', 's3'),
      'RECOVERY_SOURCE: recover --gone s3 --from HOST',
    ],
    [
      'of a restore',
      [emptied, emptied, emptied],
      { restore: restoreOnS1 },
      'RESTORE_UNFINISHED: snapshot restore nightly-s1-1',
    ],
  ])('%s', (_what, servers, operation, expected, from) => {
    const cure = findCure(observedOf(servers, operation), { from });
    expect(shown(cure)).toBe(expected);
    if (cure.next === 'recover') expect(cure.plan.stamp).toBe(stamp);
  });

  it('a second reset keeps the writes since the first one', () => {
    const cure = findCure(observedOf([{ ...source, ...moved }, emptied, emptied], open('started')));
    expect(cure).toMatchObject({ plan: { resets: true, source: 's1', stamp: undefined } });
  });

  it('the plan names the loss if the recovered data is damaged', () => {
    expect(planOf(observedOf([{ ...source, ...damaged }], open('started'))).mayBeNewer).toEqual(['s1']);
    expect(shown(findCure(observedOf([damaged], open('started'))))).toMatch(/^CLUSTER_DATA_LOST/);
  });

  it('up is refused while it would delete the Node of a server', () => {
    const refusal = (last: Found) =>
      admission('up', observedOf([ready, ready, last], open('started')).identity).refusal?.code;
    expect([refusal(emptied), refusal(ready)]).toEqual(['RECOVERY_UNFINISHED', undefined]);
  });
});

it.each<[Found[], string[]]>([
  [[{ sizeBytes: 799 }], []],
  [[{ sizeBytes: 800 }], ['ETCD_NEARLY_FULL: up']],
  [[{ ...full, ...starting, sizeBytes: 1000 }], ['ETCD_FULL: up']],
  [[ready, ready, away], []],
  [[stopped, stopped, stopped], ['RECOVERY_NOT_NEEDED: start']],
  [[away, away, starting], ['QUORUM_LOST: recover --gone s1 --gone s2']],
  [
    [alone, ready, away],
    ['STALE_SERVERS: -', 'REJOIN_NEEDED: recover --gone s3'],
  ],
  [
    [starting, missing, missing],
    ['SERVER_DATA_LOST: -', 'QUORUM_LOST: recover'],
  ],
])('status prints one command for %j', (servers, expected) => {
  const { conditions, dataErrors, dataWarnings } = dataAdvice(observedOf(servers), false);
  const problems = [...conditions.map(({ problem }) => problem), ...dataErrors, ...dataWarnings];
  expect(problems.map((problem) => shown({ next: 'refuse', problem }))).toEqual(expected);
});
