import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Backup } from '../../../src/k3s/backups/folder.ts';
import { labelOf, type SavedVolume } from '../../../src/k3s/backups/format.ts';
import { retentionOf } from '../../../src/k3s/backups/retention.ts';
import { backupOn, database } from './backups.ts';

const dayMs = 86_400_000;
const claims = ['shop/db', 'shop/files', 'ci/cache'];

/** One directory of one PersistentVolume. */
interface Volume {
  readonly name: string;
  readonly claim: string;
  readonly bornS: number;
  readonly origin: string;
}

const idOf = ({ name, directory }: SavedVolume) => `${name} ${directory?.bornS}`;
const isGood = (backup: Backup, { archive }: SavedVolume) => !backup.damaged.includes(archive.name);

/** A cluster and the directory of its backups, which only `retentionOf` cleans. */
class World {
  day = 0;
  /** `undefined` for a claim that is not bound. */
  readonly volumes = new Map<string, Volume | undefined>();
  readonly failing = new Set<string>();
  readonly excluded = new Set<string>();
  /** Newest first. */
  backups: Backup[] = [];
  #serial = 0;

  constructor(readonly keep: number) {}

  happen(event: Event, claim: string): void {
    const [present, bornS] = [this.volumes.get(claim), ++this.#serial];
    const toggle = (set: Set<string>) => set.delete(claim) || set.add(claim);
    if (event === 'comes')
      this.volumes.set(claim, { name: `pvc-${bornS}`, claim, bornS, origin: `${bornS}` });
    if (event === 'is unbound') this.volumes.set(claim, undefined);
    if (event === 'goes') this.volumes.delete(claim);
    if (event === 'fails or recovers') toggle(this.failing);
    if (event === 'is excluded or not') toggle(this.excluded);
    if (event === 'moves' && present) this.volumes.set(claim, { ...present, bornS });
    if (event === 'begins anew' && present)
      this.volumes.set(claim, { ...present, bornS, origin: `${bornS}` });
    const [newest, ...older] = this.backups;
    if (event === 'is damaged' && newest)
      this.backups = [{ ...newest, damaged: [...newest.damaged, claim] }, ...older];
  }

  /** @returns the backups before the deletions, and the claims of the warnings */
  save(afterDays: number): { before: Backup[]; warned: SavedVolume[] } {
    this.day += afterDays;
    const present = [...this.volumes.values()].filter((one) => one !== undefined);
    const wanted = present.filter(({ claim }) => !this.excluded.has(claim));
    const volumes = wanted
      .filter(({ claim }) => !this.failing.has(claim))
      .map(({ name, claim, bornS, origin }) => ({
        ...database,
        name,
        claim,
        archive: { ...database.archive, name: claim },
        directory: { inode: '1', bornS, origin, writtenAtS: [] },
      }));
    const createdAt = new Date(this.day * dayMs).toISOString();
    const newest = backupOn(1, { name: createdAt, createdAt, volumes });
    const { holds, held, expired } = retentionOf(newest, this.backups, {
      keep: this.keep,
      existing: new Set([...this.volumes.keys(), ...present.map(({ name }) => name)]),
      isExcluded: (claim) => this.excluded.has(claim),
    });
    const before = [{ ...newest, holds }, ...this.backups];
    this.backups = before.flatMap((backup) => {
      const { held: volumes } = expired.find((one) => one.backup === backup) ?? {};
      if (volumes === undefined) return backup;
      return volumes.length === 0
        ? []
        : { ...backup, volumes: [...volumes], holds: undefined, isExpired: true };
    });
    return { before, warned: held.flatMap(({ saved, warns }) => (warns ? saved : [])) };
  }
}

const events = [
  'comes',
  'comes',
  'goes',
  'is unbound',
  'fails or recovers',
  'moves',
  'begins anew',
  'is excluded or not',
  'is damaged',
] as const;
type Event = (typeof events)[number];

const goodCopies = (backups: readonly Backup[]) =>
  backups.flatMap((backup) =>
    backup.volumes.flatMap((saved) => (isGood(backup, saved) ? { backup, saved } : [])),
  );

const stretch = fc.record({
  changes: fc.array(fc.tuple(fc.constantFrom(...events), fc.constantFrom(...claims)), { maxLength: 3 }),
  saves: fc.constantFrom(1, 1, 2, 5, 30),
  everyDays: fc.constantFrom(1, 1, 1, 7, 45),
});

test('over years of claims that come, go, fail, move and begin anew, --keep holds to its three rules', () => {
  const years = fc.array(stretch, { minLength: 10, maxLength: 40, size: 'max' });
  const property = fc.property(fc.integer({ min: 1, max: 7 }), years, (keep, stretches) => {
    const world = new World(keep);
    /** By volume: the day of the first save that missed it, and the last day on which anything spoke for its copies. */
    const [missedOn, neededOn] = [new Map<string, number>(), new Map<string, number>()];
    for (const { changes, saves, everyDays } of stretches) {
      for (const [event, claim] of changes) world.happen(event, claim);
      for (let count = 0; count < saves; count += 1) {
        const { before } = world.save(everyDays);
        const { day, backups } = world;
        const [had, has] = [goodCopies(before), goodCopies(backups)];
        const stays = (copy?: (typeof had)[number]) =>
          copy === undefined || has.some(({ saved }) => saved === copy.saved);

        // A claim that exists keeps its last good copy.
        const lastOfClaims = [...world.volumes.keys()].map((claim) =>
          had.find(({ saved }) => saved.claim === claim),
        );
        expect(lastOfClaims.filter((copy) => !stays(copy))).toEqual([]);

        // The last good copy of a volume stays for 90 days after the first save that missed it.
        for (const copy of new Map(had.toReversed().map((one) => [idOf(one.saved), one])).values()) {
          const id = idOf(copy.saved);
          if (copy.backup === before[0]) missedOn.delete(id);
          else if (!missedOn.has(id)) missedOn.set(id, day);
          if (day - (missedOn.get(id) ?? day) < 90 && !world.excluded.has(copy.saved.claim))
            expect(stays(copy), `${id} on day ${day}`).toBe(true);
        }

        // There are N backups, and beyond them only the last copies of volumes that were needed within 90 days.
        expect(backups.slice(0, keep).map(({ name }) => name)).toEqual(
          before.slice(0, keep).map(({ name }) => name),
        );
        expect(backups.filter(({ isExpired }) => !isExpired).length).toBeLessThanOrEqual(keep);
        for (const [at, backup] of before.entries())
          for (const saved of backup.volumes) {
            const newer = goodCopies(before.slice(0, at)).map((one) => one.saved);
            const key = `${backup.name} ${idOf(saved)}`;
            const isLast = !newer.some((one) => idOf(one) === idOf(saved));
            const isOfClaim =
              world.volumes.has(saved.claim) && !newer.some(({ claim }) => claim === saved.claim);
            // The 90 days begin with the next save.
            if (at === 0 || !isLast || isOfClaim || world.excluded.has(saved.claim)) neededOn.delete(key);
            else if (!neededOn.has(key)) neededOn.set(key, day);
            if (at < keep || !backups.some(({ volumes }) => volumes.includes(saved))) continue;
            expect([isLast, isOfClaim || day - (neededOn.get(key) ?? -90) < 90], key).toEqual([true, true]);
          }
      }
    }
  });
  fc.assert(property, {
    seed: Number(process.env.FLEET_SEED ?? 127),
    numRuns: Number(process.env.FLEET_SOAK ?? 60),
  });
});

describe('with --keep 2 and a save each day', () => {
  /** @returns the days after the change on which a save warns, and the day on which the last copy from before is deleted */
  function storyOf(change: (world: World) => void, later: Record<number, Event> = {}): [number[], number] {
    const world = new World(2);
    world.happen('comes', 'shop/db');
    for (const _day of [1, 2, 3]) world.save(1);
    const [last] = world.backups[0]?.volumes ?? [];
    change(world);
    const warnings: number[] = [];
    for (let day = 0; day < 400; day += 1) {
      if (day in later) world.happen(later[day] as Event, 'shop/db');
      if (world.save(1).warned.includes(last as SavedVolume)) warnings.push(day);
      if (!world.backups.some(({ volumes }) => volumes.includes(last as SavedVolume))) return [warnings, day];
    }
    return [warnings, Number.POSITIVE_INFINITY];
  }
  const lastWeek = (end: number) => [7, 6, 5, 4, 3, 2, 1].map((days) => end - days);

  test.each<[Event[], Record<number, Event>, number[], number]>([
    [['goes'], {}, [0, ...lastWeek(90)], 90],
    [['comes'], {}, [0, ...lastWeek(90)], 90],
    [['begins anew'], {}, [0, ...lastWeek(90)], 90],
    [['moves'], {}, [], 90],
    [['goes', 'is excluded or not'], {}, [], 1],
    [['is excluded or not'], {}, [], Number.POSITIVE_INFINITY],
    [['fails or recovers'], {}, [], Number.POSITIVE_INFINITY],
    [['fails or recovers'], { 100: 'goes' }, [100, ...lastWeek(190)], 190],
    [['is unbound'], { 100: 'comes' }, [0, 100, ...lastWeek(190)], 190],
  ])(
    'a claim that %j, and later %j, warns on the days %j and loses that copy on day %d',
    (now, later, warnings, end) => {
      const change = (world: World) => now.map((event) => world.happen(event, 'shop/db'));
      expect(storyOf(change, later)).toEqual([warnings, end]);
    },
  );
});

test('a copy that does not tell its directory is held only if its node was reinstalled since', () => {
  const heldAfter = (installation: string) => {
    const directory = { inode: '1', bornS: 1, origin: '1', writtenAtS: [] };
    const newest = backupOn(2, { volumes: [{ ...database, directory, installation }] });
    const rules = { keep: 1, existing: new Set([database.claim, database.name]), isExcluded: () => false };
    return retentionOf(newest, [backupOn(1, { volumes: [database] })], rules).held.map(({ saved }) =>
      labelOf(saved),
    );
  };
  expect([heldAfter(database.installation), heldAfter('other')]).toEqual([[], [database.claim]]);
});

test('a retained volume keeps the last copy that has its claim, without a warning', () => {
  const rules = { keep: 1, existing: new Set([database.name]), isExcluded: () => false };
  const newest = backupOn(2, { volumes: [{ ...database, claim: '' }] });
  expect(retentionOf(newest, [backupOn(1, { volumes: [database] })], rules).held).toMatchObject([
    { warns: false },
  ]);
});
