import { describe, expect, test } from 'vitest';
import { placed } from '../../../src/k3s/backup-restore/refills.ts';
import { decide } from '../../../src/k3s/recovery/decide.ts';
import { stagesOf, type Way } from '../../../src/k3s/recovery/stages.ts';
import { backupOn } from '../backups/backups.ts';
import { restoreOnS1 } from '../rules/identities-of.ts';
import { observedOf, ready, stopped } from './observed-of.ts';
import { type Request, World } from './world.ts';

const saved = (isFormat1 = false) =>
  new World().create('shop/db', 'a1').create('mail/queue', 'a1').save(isFormat1);
const linesOf = (world: World, request?: Request) =>
  world
    .dangersOf(world.decide(request))
    .map(({ what }) => what)
    .join('\n');

function shown({ stages, left, warnings = [] }: Way): string {
  const texts = stages.map((stage) => {
    if (stage.kind === 'fill') return `fill ${stage.volume.claim} on ${stage.host} (${stage.because})`;
    if (stage.kind === 'bind') return `bind ${stage.volume.claim} to ${stage.spare.host}`;
    return [stage.kind, 'host' in stage ? stage.host : 'node' in stage ? stage.node : []].flat().join(' ');
  });
  return [...texts, ...[...(left?.errors ?? []), ...warnings].map(({ code }) => code)].join(', ');
}

const db = 'fill shop/db on a1';

test.each<[string, (world: World) => unknown, Request, string]>([
  ['nothing is lost', () => {}, {}, ''],
  ['a claim is named', () => {}, { claims: ['shop/db'] }, `${db} (named)`],
  ['a namespace is named', () => {}, { claims: ['shop/*'] }, `${db} (named)`],
  ['a queue is emptied', (one) => one.empty('mail/queue'), {}, 'CLAIM_NOT_RESTORED'],
  ['a disk has died', (one) => one.delete('mail/queue').loseVolumes('a1'), {}, `${db} (lost)`],
  ['an agent is new', (one) => one.delete('mail/queue').wipe('a1'), {}, `join a1, ${db} (lost)`],
  ['an agent is off', (one) => one.switchOff('a1'), { claims: ['shop/db'] }, 'VOLUME_NOT_RESTORED'],
  [
    'an agent is gone',
    (one) => one.delete('mail/queue').switchOff('a1'),
    { gone: ['a1'] },
    'delete node a1, fill shop/db on undefined (lost)',
  ],
  ['the server is new', (one) => one.wipe('s1'), {}, 'reset, join s1'],
  [
    'a volume has moved before that',
    (one) => one.move('shop/db', 'a2').write('shop/db').wipe('s1'),
    {},
    'reset, join s1, bind shop/db to a2',
  ],
  [
    'a claim was made again before that',
    (one) => one.delete('shop/db').create('shop/db', 'a2').wipe('s1'),
    {},
    'reset, join s1, bind shop/db to a2',
  ],
  [
    'the copy of that claim is named',
    (one) => one.delete('shop/db').create('shop/db', 'a2').wipe('s1'),
    { claims: ['shop/db'] },
    `reset, join s1, ${db} (named)`,
  ],
  [
    'only an earlier claim of that name has a copy',
    (one) => one.delete('shop/db').create('shop/db', 'a2').loseVolumes('a2'),
    {},
    'VOLUME_DATA_MISSING',
  ],
  [
    'the newest backup lacks a lost volume',
    (one) => one.delete('mail/queue').loseVolumes('a1').save(),
    {},
    `${db} (lost)`,
  ],
  [
    'a named claim has no volume yet',
    (one) => one.delete('shop/db').store?.unbound.push('shop/db'),
    { claims: ['shop/*'] },
    'fill shop/db on undefined (named)',
  ],
])('if %s', (_name, happen, request, expected) => {
  const world = saved();
  happen(world);
  expect(shown(world.decide(request))).toBe(expected);
});

describe('a ! line', () => {
  test('shows both copies of a claim that was made again, and how to get the other one', () => {
    const world = saved().delete('shop/db').create('shop/db', 'a2').wipe('s1');
    expect(linesOf(world)).toMatch(
      /keep the newer directory of the claim shop\/db.* on a2 \(4.1 kB, written .* ago\).*the backup of 2027.* MB\) instead, add --claim shop\/db/,
    );
  });

  test('names a directory that no volume will own', () => {
    expect(linesOf(saved().create('shop/later', 'a2').wipe('s1'))).toMatch(
      /claim shop\/later without a volume: it stays in \S+ on a2 \(4.1 kB, written/,
    );
  });

  test('says that an empty directory is refilled, if the backup does not tell whether it is the saved one', () => {
    expect(linesOf(saved(true).empty('mail/queue'))).toMatch(
      /mail\/queue.*may not be the one that was saved.* 1 saved file/,
    );
  });

  test.each([false, true])(
    'says that an excluded claim comes back empty, also with an earlier backup: %s',
    (isFormat1) => {
      const world = Object.assign(new World(), { excluded: ['shop/cache'] })
        .create('shop/cache', 's1')
        .save(isFormat1)
        .wipe('s1');
      expect(linesOf(world)).toMatch(/shop\/cache.* empty volume.*backup_exclude/);
      expect(world.restore()).toMatchObject({ left: { errors: [] } });
      expect(world.directoryOf('shop/cache')?.writes.size).toBe(0);
    },
  );
});

test('a volume that has begun anew is left to the user', () => {
  const world = new World(true).create('shop/db', 'a1').save().loseVolumes('a1').write('shop/db');
  expect(shown(world.decide())).toBe('VOLUME_BEGUN_ANEW');
});

test('a claim whose PersistentVolume was deleted by a move is bound to its directory', () => {
  const world = new World().create('shop/db', 'a1').save().move('shop/db', 'a2');
  const [observation, { storage, ...wish }] = [world.observation(), world.wish({})];
  const { name = '', manifest: blank } = storage?.volumes[0] ?? {};
  const spares = world.wipe('s1').wish({}).spares;
  const claims = [{ claim: 'shop/db', volume: name, isLost: true, blank }];
  const way = decide(observation, {
    ...wish,
    spares,
    judged: [],
    storage: storage && { ...storage, volumes: [], claims },
  });
  expect(shown(way)).toBe('bind shop/db to a2');
});

test.each<[Request, string]>([
  [{ gone: ['a2'] }, 'is reachable'],
  [{ gone: ['agent1'] }, 'is not a host'],
  [{ claims: ['db'] }, 'the backup has no claim'],
  [{ claims: ['mail/queue'] }, 'the cluster has no claim mail/queue'],
])('%j is refused: %s', (request, message) => {
  expect(() => saved().delete('mail/queue').decide(request)).toThrow(message);
});

test('a Node that still renews its lease is not gone, and one that may is awaited', () => {
  const world = saved();
  const { nodes } = world.observation();
  const observation = { ...world.switchOff('a1').observation(), nodes };
  const withLeases = (renewed: string[]) =>
    decide(observation, { ...world.wish({ gone: ['a1'] }), leases: { renewed, silent: [] } });
  expect(() => withLeases(['a1'])).toThrow('still reports to the cluster');
  expect(withLeases([]).awaits?.what).toBe('a sign of life from a1');
  expect(stagesOf(withLeases([]), 'delete node')).toHaveLength(1);
});

test('a volume that no node can take is left alone, and the others get the nodes of the plan', () => {
  const way = saved()
    .switchOff('a1')
    .decide({ gone: ['a1'] });
  const hosts = new Map(stagesOf(way, 'fill').map(({ volume }, index) => [volume.name, ['a2'][index]]));
  const result = placed(way, { hosts, errors: [] });
  expect([shown(result), result.left?.claims]).toEqual([
    'delete node a1, fill shop/db on a2 (lost)',
    ['mail/queue'],
  ]);
});

test('the plan for a restore that has started on the second server names the server that the decision afterwards names', () => {
  const wish = {
    ...new World().save().wish({}),
    backups: [backupOn(1, { volumes: [], nodes: [] })] as const,
  };
  const restore = { ...restoreOnS1, on: 's2', phase: 'started' } as const;
  const before = decide(observedOf([stopped, ready], { restore }), wish);
  const after = decide(observedOf([ready, ready]), { ...wish, followsReset: true });
  expect([shown(before), shown(after)]).toEqual(['reset, join s1', 'join s1']);
});
