import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realReleases } from '../../fleet/k3s-artifacts.ts';
import { reinstall } from '../bank-cluster.ts';
import { afterKilled, shortLease } from '../killed-move.ts';
import { on } from '../lab.ts';
import { randomOf, seedsOr } from '../random-moments.ts';
import { storage } from '../shop.ts';
import { type Notebook, Notebooks, names, notebooks } from './notebooks.ts';

const further = Array.from({ length: 18 }, (_, index) => index + 3);

/** The lives follow each other on one cluster, so each also has the backups and the leftovers of the earlier ones. */
describe.skipIf(realReleases() === undefined)('a life with volumes and backups', () => {
  let cluster: Notebooks;
  let serial = 0;

  beforeAll(async () => {
    cluster = await Notebooks.start();
  });
  afterAll(() => cluster?.lab.stop());

  async function writeAll(): Promise<Map<Notebook, string[]>> {
    const file = `write-${++serial}`;
    const written = names.map(
      async (name) => [name, (await cluster.inVolume(name, `echo > ${file}; sync; ls`)).split('\n')] as const,
    );
    return new Map(await Promise.all(written));
  }

  for (const [seeds, options] of seedsOr([1, 2], further))
    test.each(seeds)(
      'keeps every write that has survived, with the seed %d',
      { ...options, timeout: 900_000 },
      async (seed) => {
        const random = randomOf(seed * 7919);
        const pick = <Item>(items: readonly Item[]): Item =>
          items[Math.floor(random() * items.length)] as Item;
        const { lab } = cluster;
        const saved = await writeAll();
        await cluster.save();
        const remade = random() < 0.4 ? pick(['db', 'queue'] as const) : undefined;
        if (remade !== undefined) await cluster.remake(remade);
        const present = await writeAll();
        const emptied = random() < 0.4 ? pick(names) : undefined;
        if (emptied !== undefined)
          present.set(emptied, [await cluster.inVolume(emptied, 'rm *')].filter(Boolean));
        const isOld = random() < 0.3;
        if (isOld) {
          cluster.commitSetting(`life-${seed}`);
          await cluster.fleet('up --yes');
        }
        const newest = cluster.git('rev-parse', 'HEAD');
        if (isOld) cluster.git('reset', '-q', '--hard', 'HEAD~');
        const disaster = pick(['server-1', 'server-1', 'agent-1', 'the volumes of agent-1']);
        if (disaster.startsWith('the')) {
          await on(lab, 'agent-1', `rm -rf ${storage}/*`);
        } else await reinstall(lab.nodes, disaster);

        const killedAfter =
          random() < 0.5 ? Math.ceil(random() * (disaster.startsWith('the') ? 1 : 70)) : undefined;
        const story = JSON.stringify({ remade, emptied, isOld, disaster, killedAfter });
        process.stderr.write(`life ${seed}: ${story}\n`);
        const args = cluster.restoring.split(' ');
        if (killedAfter !== undefined) {
          const running = lab.cli.start([...args, '--output', 'json'], { env: shortLease });
          let tasks = 0;
          await running
            .until((event) => event.kind === 'task-started' && ++tasks >= killedAfter)
            .catch(() => {});
          running.kill('SIGKILL');
          await running.ended;
        }
        const { code, stdout, stderr } = await afterKilled(lab.cli, args);
        const screen = `${story}\n${stdout}${stderr}`;
        const isLost = (name: Notebook) => notebooks[name].isOnServer === (disaster === 'server-1');
        // Nothing is left of its new volume, and the copy of the deleted one comes only on request.
        const hasNoCopy = remade !== undefined && isLost(remade);
        expect(code, screen).toBe(hasNoCopy ? 1 : 0);
        if (hasNoCopy) {
          expect(screen).toContain(`--claim shop/${remade}`);
          await cluster.fleet(`${cluster.restoring} --claim shop/${remade}`);
        }
        for (const name of names) {
          const expected = !isLost(name) ? present.get(name) : name === 'cache' ? [] : saved.get(name);
          expect(await cluster.filesOf(name), `${name}: ${screen}`).toEqual(expected);
        }
        if (isOld && disaster !== 'server-1')
          expect(await cluster.kubectl('get -n default configmap setting -o jsonpath={.data.value}')).toBe(
            `life-${seed}`,
          );
        cluster.git('reset', '-q', '--hard', newest);
        await cluster.fleet('status --wait');
      },
    );
});
