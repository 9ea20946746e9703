import { expect, test } from 'vitest';
import type { Backup } from '../../../src/k3s/backups/folder.ts';
import { stagesOf, type Way } from '../../../src/k3s/recovery/stages.ts';
import { claimOfDirectory } from '../../../src/k3s/volumes/spares.ts';
import { randomOf, seed } from '../../up/random-moments.ts';
import { hosts, type Request, World } from './world.ts';

const claims = ['shop/db', 'shop/files', 'mail/queue', 'shop/cache'];

/** The writes whose loss the `!` lines of a plan have announced. Each kind of line stands only for what it says. */
function announced(world: World, way: Way): number[] {
  const ofClaim = (claim: string) =>
    [...world.acknowledged].flatMap(([write, owner]) => (owner === claim ? write : []));
  const inDirectory = (host: string, path: string) => [...(world.directoryAt(host, path)?.writes ?? [])];
  const onDisks = writesOnDisks(world, true);
  const inBackups = [...world.contents.values()].flatMap((writes) => [...writes]);
  return world.dangersOf(way).flatMap(({ subject: { type, values } }) => {
    const [first = '', second = ''] = values;
    // It does not stand for the newest data of a claim that comes back.
    const isBack = world.snapshots
      .get(world.backups[0] as Backup)
      ?.volumes.some(({ claim }) => claim === claimOfDirectory(second));
    const isBound = stagesOf(way, 'bind', 'fill').some(
      (stage) =>
        stage.volume.claim === claimOfDirectory(second) &&
        (stage.kind === 'bind' || stage.because === 'named'),
    );
    if (type === 'unowned-directory') return isBack && !isBound ? [] : inDirectory(first, second);
    if (type === 'gone-node')
      return [...world.machine(first).disk.keys()].flatMap((path) =>
        world.machine(first).isUp ? [] : inDirectory(first, path),
      );
    if (type === 'empty-volume' || type === 'lost-volume')
      return ofClaim(first).filter(
        (write) => !onDisks.includes(write) && (type === 'empty-volume' || !inBackups.includes(write)),
      );
    // It offers the backup's copy and the earlier directory in place of the newer one.
    if (type === 'newer-directory')
      return ofClaim(first).filter((write) => !inDirectory(second, values[2] ?? '').includes(write));
    return [];
  });
}

function writesOnDisks(world: World, onlyReachable = false): number[] {
  return [...world.machines].flatMap(([host, { disk, isUp }]) =>
    onlyReachable && !isUp
      ? []
      : [...disk.keys()].flatMap((path) => [...(world.directoryAt(host, path)?.writes ?? [])]),
  );
}

function live(start: number): { story: string[]; faults: string[]; restores: number } {
  const random = randomOf(start);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const world = new World(random() < 0.5);
  // The first backups do not tell that the kubelet has made a directory anew, so the command only warns then.
  const isFormat1 = !world.isHostPath && random() < 0.3;
  world.excluded = ['shop/cache'];
  for (const claim of claims) world.create(claim, pick(hosts));
  world.save(isFormat1);
  const [story, faults] = [
    [
      `hostPath: ${world.isHostPath}, format 1: ${isFormat1}`,
      world.store?.volumes.map(({ claim, node }) => `${claim} on ${node}`).join() ?? '',
    ],
    [] as string[],
  ];
  const excused = new Set<number>();
  const deleted = new Set<number>();
  let restores = 0;

  const restore = (): void => {
    const off = hosts.filter((host) => !world.machine(host).isUp);
    const named =
      world.backups[0]?.volumes.filter(({ claim }) => world.volumeOf(claim)).map(({ claim }) => claim) ?? [];
    const request: Request = {
      gone: random() < 0.4 ? off : [],
      claims: random() < 0.1 ? named.slice(0, 1) : [],
    };
    const plan = world.decide(request);
    story.push(
      `restore ${JSON.stringify(request)}: ${world
        .dangersOf(plan)
        .map(({ what }) => what)
        .join('; ')}`,
    );
    for (const write of announced(world, plan)) excused.add(write);
    for (const { because, volume, has, copy } of stagesOf(plan, 'fill').filter(
      ({ own }) => own !== undefined,
    )) {
      const isSavedOne =
        copy?.saved.directory?.bornS === (world.directoryAt(volume.node, volume.path)?.bornMs ?? 0) / 1000;
      if (because !== 'named' && (has === 'data' || isSavedOne))
        faults.push(`${volume.claim} is filled unasked`);
    }
    const excuseNamed = () => {
      const lines = world.dangersOf(plan).filter(({ subject }) => subject.type === 'named-volume');
      for (const [write, claim] of world.acknowledged)
        if (lines.some(({ subject }) => subject.values[0] === claim)) excused.add(write);
    };
    excuseNamed();
    const steps = world.restoring(request, plan);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) {
        // It stops as an approved run does. But only a backup between two halves of a restore may lead to that.
        if (step.value === 'not planned')
          return void (story.includes('killed') || faults.push('a danger was not planned'));
        const isMissing = (way: Way) => way.left?.errors.some(({ code }) => code === 'VOLUME_DATA_MISSING');
        if (typeof step.value === 'object' && isMissing(plan) && !isMissing(step.value))
          faults.push('a loss was hidden');
        for (const host of request.gone ?? []) world.wipe(host).switchOff(host);
        return void (step.value === 'has got data' || check(step.value));
      }
      if (random() < 0.1) return void story.push('killed');
      // The applications start as soon as they can.
      for (const claim of claims) world.write(claim);
      excuseNamed();
    }
  };

  const check = (way: Way): void => {
    restores++;
    const told = (way.left?.errors ?? []).map(({ message }) => message).join();
    const newest = claims.flatMap((claim) => {
      const copy = world.backups.flatMap(({ volumes }) => volumes).find((one) => one.claim === claim);
      return [...((copy && world.contents.get(copy)) ?? [])];
    });
    const surviving = new Set([...writesOnDisks(world), ...newest]);
    for (const [write, claim] of world.acknowledged) {
      const isOnSilent = writesOnDisks(world).includes(write) && !writesOnDisks(world, true).includes(write);
      const isThere = world.directoryOf(claim)?.writes.has(write);
      if (told.includes(claim) || isOnSilent) continue;
      if (surviving.has(write) && !isThere && !excused.has(write))
        faults.push(`the write ${write} of ${claim} is missing`);
      // Nobody expects it back later.
      if (!isThere) deleted.add(write);
    }
    for (const write of deleted) world.acknowledged.delete(write);
  };

  for (let step = 0; step < 25 && faults.length === 0; step++) {
    const [claim, host] = [pick(claims), pick(hosts)];
    const agent = pick(hosts.slice(1));
    const events: Record<string, () => unknown> = {
      write: () => claims.map((one) => world.write(one)),
      empty: () => world.empty(claim),
      delete: () => world.delete(claim),
      create: () => world.create(claim, host),
      remake: () => world.delete(claim).create(claim, host),
      move: () => world.move(claim, host),
      save: () => world.save(isFormat1),
      'lose volumes': () => world.loseVolumes(host),
      wipe: () => world.wipe(host),
      'wipe the server': () => world.wipe('s1'),
      off: () => world.switchOff(agent),
      on: () => world.switchOff(agent, true),
      restore,
    };
    const name = pick([...Object.keys(events), 'restore', 'restore', 'write', 'on', 'save']);
    story.push(`${name} ${claim} ${name === 'off' || name === 'on' ? agent : host}`);
    events[name]?.();
  }
  return { story, faults, restores };
}

const lives = Number(process.env.FLEET_TEST_LIVES ?? 2000);

test(`in ${lives} lives no surviving write is missing unless a ! line or an error has said so`, () => {
  const all = Array.from({ length: lives }, (_, index) => ({ seed: seed + index, ...live(seed + index) }));
  const failed = all
    .filter(({ faults }) => faults.length > 0)
    .sort((one, other) => one.story.length - other.story.length);
  expect(failed.slice(0, 4), `${failed.length} lives have failed`).toEqual([]);
  expect(all.reduce((sum, { restores }) => sum + restores, 0)).toBeGreaterThan(lives);
}, 400_000);
