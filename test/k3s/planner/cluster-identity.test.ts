import { describe, expect, test } from 'vitest';
import type { Operation } from '../../../src/k3s/facts/cluster-record.ts';
import type { ServerIdentity } from '../../../src/k3s/facts/server-identity.ts';
import {
  type Activity,
  activities,
  admission,
  conditionsOf,
} from '../../../src/k3s/history/operation-table.ts';
import {
  type ClusterIdentity,
  hostsThatAre,
  identifyCluster,
  type ObservedIdentities,
} from '../../../src/k3s/planner/cluster-identity.ts';
import { recordChanges } from '../../../src/k3s/planner/desired-records.ts';
import { randomOf } from '../../up/random-moments.ts';
import { identitiesOf, recordedServer, restoreOnS1 } from '../rules/identities-of.ts';

const hosts = ['s1', 's2', 's3'];
const rollback = {
  format: 1,
  serial: 1,
  phase: 'begun',
  stamp: '1',
  from: 'v2',
  to: 'v1',
  departed: [] as string[],
} as const;

const refusalOf = (activity: Activity, identity: ClusterIdentity) =>
  admission(activity, identity).refusal?.code;

/** The servers after a run has written their records. */
function written(identity: ClusterIdentity): ObservedIdentities {
  const changes = recordChanges(identity);
  return new Map(
    [...identity.observed].map(([host, server]) => [
      host,
      server && changes.has(host)
        ? { ...server, record: changes.get(host), unreadable: undefined, hasGuard: true }
        : server,
    ]),
  );
}

const withoutDisk = (server: ServerIdentity, realPath = '/mnt/ssd/server/db', mount = '/') => ({
  ...server,
  realPath,
  mount,
  isRecordedMountPresent: false,
});

describe('a database on a server whose recorded mount is missing', () => {
  const identityAt = (realPath: string, mount: string) =>
    identifyCluster(
      new Map([['s1', withoutDisk(recordedServer('s1', {}, { mount: '/mnt/ssd' }), realPath, mount)]]),
    );

  test.each([
    ['/mnt/ssd/server/db', '/'],
    ['/mnt/ssd', '/mnt'],
  ])('in %s on %s is an old copy, which is neither used nor recorded', (realPath, mount) => {
    const identity = identityAt(realPath, mount);
    const allowed = activities.filter((one) => refusalOf(one, identity) !== 'DATA_NOT_MOUNTED');
    expect(allowed).toEqual(['read', 'stop', 'remove lost', 'reset']);
    expect(recordChanges(identity).size).toBe(0);
  });

  test.each([
    ['/mnt/ssd2/server/db', '/'],
    ['/mnt/ssd/server/db', '/mnt/ssd/server'],
  ])('in %s on %s has moved, and the record follows', (realPath, mount) => {
    const identity = identityAt(realPath, mount);
    expect([conditionsOf(identity), recordChanges(identity).get('s1')?.server.mount]).toEqual([[], mount]);
  });
});

describe('random clusters', () => {
  /** Each generation with its ancestors. `b` and `x` have diverged. */
  const lineages = [['initial'], ['a', 'initial'], ['b', 'a', 'initial'], ['x', 'a', 'initial']];
  const operations: readonly Operation[] = [
    {},
    { rollback },
    ...(['begun', 'restored', 'started'] as const).map((phase) => ({ restore: { ...restoreOnS1, phase } })),
    ...(['token', 'ca', 'encryption-keys'] as const).map((of) => ({
      rotation: { of, phase: 'loaded' as const, on: 's1' },
    })),
  ];
  const fates = [
    'well',
    'well',
    'well',
    'well',
    'off',
    'lost',
    'unmounted',
    'old copy',
    'no record',
    'damaged record',
  ] as const;

  function draw(seed: number) {
    const random = randomOf(seed);
    const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item;
    const possible = pick([lineages.slice(0, 1), lineages.slice(1, 2), lineages.slice(0, 3), lineages]);
    const operation = random() < 0.5 ? {} : pick(operations);
    const servers = Array.from({ length: pick([1, 3, 3, 5]) }, (_, index) => ({
      host: `s${index + 1}`,
      lineage: pick(possible),
      fate: pick(fates),
    }));
    const observed = servers.map(({ host, lineage, fate }): [string, ServerIdentity | undefined] => {
      const [generation, ...ancestors] = lineage;
      const server = recordedServer(host, { generation, ancestors, operation });
      const members = servers
        .filter((one) => one.lineage === lineage && one.fate !== 'lost')
        .map((one) => `${one.host}-00000001`);
      const unrecorded = { ...server, record: undefined, live: { cluster: 'uid', members } };
      const empty = { ...server, found: [], member: undefined };
      const byFate = {
        well: server,
        off: undefined,
        lost: empty,
        unmounted: { ...empty, ca: undefined, isRecordedMountPresent: false },
        'old copy': withoutDisk(
          recordedServer(host, { generation, ancestors, operation }, { mount: '/mnt/ssd' }),
        ),
        'no record': unrecorded,
        'damaged record': { ...unrecorded, unreadable: 'damaged' as const },
      };
      return [host, byFate[fate]];
    });
    return { servers, operation, identity: identifyCluster(new Map(observed)) };
  }

  const cases = Array.from({ length: 4000 }, (_, seed) => ({ seed, ...draw(seed) }));
  /** The seeds of the cases that break a rule, which must apply to some. */
  const breaking = (rule: (drawn: (typeof cases)[number]) => boolean | undefined): number[] => {
    const results = cases.map(rule);
    expect(results.filter((holds) => holds !== undefined).length).toBeGreaterThan(50);
    return cases
      .filter((_, index) => results[index] === false)
      .map(({ seed }) => seed)
      .slice(0, 5);
  };
  const hasData = ({ fate }: { fate: string }) => fate === 'well' || fate.endsWith('record');

  test('the descendant is the cluster, and a server without a record is on the side of its etcd peers', () => {
    const broken = breaking(({ servers, identity }) => {
      const witnessed = servers.filter(({ fate }) => fate === 'well').map(({ lineage }) => lineage);
      const reachable = servers.filter(({ fate }) => fate !== 'off');
      const [newest] = reachable.map(({ lineage }) => lineage).sort((a, b) => b.length - a.length);
      const isChain = reachable.every(({ lineage }) => newest?.includes(lineage[0] ?? ''));
      if (
        !isChain ||
        reachable.some(({ fate, lineage }) => fate.endsWith('record') && !witnessed.includes(lineage))
      )
        return undefined;
      const stale = servers.filter((one) => hasData(one) && one.lineage !== newest).map(({ host }) => host);
      return (
        identity.shared.generation === (newest?.[0] ?? 'initial') &&
        hostsThatAre(identity, 'stale').join() === stale.join()
      );
    });
    expect(broken).toEqual([]);
  });

  test('if neither side descends from the other, no command changes the cluster', () => {
    const broken = breaking(({ servers, identity }) => {
      const has = (generation: string) =>
        servers.some(({ fate, lineage }) => fate === 'well' && lineage[0] === generation);
      if (!has('b') || !has('x')) return undefined;
      // `recover` asks for a side.
      const others = activities.filter((one) => one !== 'recover');
      return others.filter((one) => refusalOf(one, identity) === undefined).join() === 'read,stop,reset';
    });
    expect(broken).toEqual([]);
  });

  test('up never runs on a missing disk, beside stale data, or without any data', () => {
    const broken = breaking(({ servers, identity }) => {
      const isUnsafe =
        servers.some(({ fate }) => fate === 'unmounted' || fate === 'old copy') ||
        servers.every(({ fate }) => fate === 'lost') ||
        hostsThatAre(identity, 'stale').length > 0;
      return isUnsafe ? refusalOf('up', identity) !== undefined : undefined;
    });
    expect(broken).toEqual([]);
  });

  test('written records need no second write, change no side, and never forget a database', () => {
    const broken = breaking(({ identity }) => {
      if (identity.split !== undefined) return undefined;
      const after = identifyCluster(written(identity));
      const sides = ({ servers }: ClusterIdentity) => servers.map(({ state }) => state).join();
      const changes = [...recordChanges(identity).values()];
      return (
        recordChanges(after).size === 0 &&
        sides(after) === sides(identity) &&
        changes.every((one) => one?.server.hadDatabase)
      );
    });
    expect(broken).toEqual([]);
  });

  test('the order of the inventory does not matter', () => {
    const broken = breaking(({ identity }) => {
      const reversed = identifyCluster(new Map([...identity.observed].reverse()));
      return activities.every((one) => refusalOf(one, reversed) === refusalOf(one, identity));
    });
    expect(broken).toEqual([]);
  });

  test('an open operation refuses every other change, except a restore or a rollback', () => {
    const broken = breaking(({ servers, operation, identity }) => {
      const isPlain = servers.every(
        ({ fate, lineage }) => fate === 'well' && lineage === servers[0]?.lineage,
      );
      if (!isPlain) return undefined;
      const isOpen = Object.keys(operation).length > 0;
      const rotations = activities.filter(
        (one) => one.startsWith('rotate') && one !== `rotate ${operation.rotation?.of}`,
      );
      return (
        [...rotations, 'restart' as const, 'remove' as const].every(
          (one) => (refusalOf(one, identity) !== undefined) === isOpen,
        ) &&
        (['restore', 'rollback', 'reset', 'read'] as const).every(
          (one) => refusalOf(one, identity) === undefined,
        ) &&
        conditionsOf(identity).length === Number(isOpen)
      );
    });
    expect(broken).toEqual([]);
  });

  test('each refusal names a way out', () => {
    const broken = breaking(({ identity }) => {
      const refusals = activities.flatMap((one) => admission(one, identity).refusal ?? []);
      return refusals.length === 0 ? undefined : refusals.every(({ fix }) => fix?.includes('fleet '));
    });
    expect(broken).toEqual([]);
  });
});

describe('a server with data from before a restore is stale', () => {
  const restored = { generation: 'a', ancestors: ['initial'] };
  const staleOf = (s1: ServerIdentity, s2: ServerIdentity) =>
    hostsThatAre(identifyCluster(new Map(Object.entries({ s1, s2 }))), 'stale');

  test('without a record, if the restore has declared it gone', () => {
    const returned = { ...recordedServer('s2'), record: undefined };
    expect(staleOf(recordedServer('s1', { ...restored, gone: ['s2'] }), returned)).toEqual(['s2']);
  });

  test('with a current record, if its old database was put back', () => {
    const putBack = { ...recordedServer('s2', restored, { formerMembers: ['s2-old'] }), member: 's2-old' };
    expect(staleOf(recordedServer('s1', restored), putBack)).toEqual(['s2']);
  });
});

describe('what a person has done by the manual of k3s', () => {
  const withS3 = (changes: Partial<ServerIdentity>, operation: Operation = {}) =>
    identifyCluster(
      new Map(identitiesOf(hosts, operation)).set('s3', {
        ...recordedServer('s3', { operation }),
        ...changes,
      }),
    );

  test('a reset begins a generation, and ends the open operation', () => {
    const member = 's3-7f7f7f7f';
    const identity = withS3(
      { member, live: { cluster: 'uid', members: [member] } },
      { restore: restoreOnS1 },
    );
    expect(hostsThatAre(identity, 'stale')).toEqual(['s1', 's2']);
    expect(identity.shared).toMatchObject({ generation: '7f7f7f7f', ancestors: ['initial'] });
    expect(identity.shared.operation).toEqual({});
  });

  describe('a reset whose server has not started', () => {
    const reset = { member: 's3-7f7f7f7f', isJustReset: true };

    test('lets only that server start, and calls no data stale yet', () => {
      const identity = withS3(reset);
      for (const activity of ['up', 'start', 'save', 'kubeconfig'] as const)
        expect(admission(activity, identity).refusal?.fix).toContain('fleet recover --from s3');
      expect(admission('start', identity, ['s3']).refusal).toBeUndefined();
      expect([hostsThatAre(identity, 'stale'), recordChanges(identity).size]).toEqual([[], 0]);
    });

    test('on two servers prefers neither, and allows a restore', () => {
      const s2 = { ...recordedServer('s2'), ...reset, member: 's2-8e8e8e8e' };
      const identity = identifyCluster(new Map(withS3(reset).observed).set('s2', s2));
      for (const host of hosts)
        expect(admission('start', identity, [host]).refusal?.code).toBe('TWO_CLUSTERS');
      expect(refusalOf('restore', identity)).toBeUndefined();
    });

    test('refuses nothing without old members', () => {
      expect(conditionsOf(identifyCluster(new Map([['s3', { ...recordedServer('s3'), ...reset }]])))).toEqual(
        [],
      );
    });

    test('is not named during a restore or a rollback, which refuse that start', () => {
      expect(refusalOf('up', withS3(reset, { restore: restoreOnS1 }))).toBe('RESTORE_UNFINISHED');
      expect(refusalOf('up', withS3(reset, { rollback }))).toBe('ROLLBACK_UNFINISHED');
    });
  });

  test('a server that has joined again, or has new CAs, is of the cluster', () => {
    const live = { cluster: 'uid', members: ['s1-00000001', 's2-00000001', 's3-new'] };
    for (const identity of [
      withS3({ member: 's3-new', live }),
      withS3({ ca: 'rotated', member: 's3-new', live }),
    ])
      expect([conditionsOf(identity), [...recordChanges(identity).keys()]]).toEqual([[], ['s3']]);
  });

  test('the record of an uninstalled server does not count', () => {
    const identity = withS3({ isInstalled: false, found: [], member: undefined, ca: undefined });
    expect([conditionsOf(identity), [...recordChanges(identity)]]).toEqual([[], [['s3', undefined]]]);
  });

  test('a new cluster in the place of the recorded one is named', () => {
    const server = {
      ...recordedServer('s1'),
      ca: 'new',
      member: 's1-new',
      live: { cluster: 'other', members: ['s1-new'] },
    };
    expect(refusalOf('up', identifyCluster(new Map([['s1', server]])))).toBe('CLUSTER_REPLACED');
  });
});
