/** Seeded lives of a cluster. See "The life of a cluster" in test/fleet/README.md. */

import { test } from 'vitest';
import { restartServers } from '../lab.ts';
import { randomOf, seedsOr } from '../random-moments.ts';
import { episodes, etcdEpisodes, save } from './episodes.ts';
import { Machines } from './machines.ts';
import { Operator } from './operator.ts';

const episodesPerLife = 2;

/** The first draws a rollback and servers that return. With the others and recover.e2e.test.ts, every episode is played. */
const tables = seedsOr([18], [7, 42, 113, 120, 126, 133]);

for (const [seeds, options] of tables)
  test.concurrent.for(seeds)(
    'FLEET_TEST_SEEDS=%i',
    { ...options, timeout: 2_400_000 },
    async (seed, { expect, onTestFinished }) => {
      const random = randomOf(seed);
      // Drawn first, so that a seed has the same episodes however long the commands take.
      const servers = random() < 0.3 ? 1 : 3;
      const drawn = Object.entries(servers === 1 ? episodes : { ...episodes, ...etcdEpisodes })
        .map(([name, episode]) => ({ name, episode, order: random() }))
        .sort((a, b) => a.order - b.order)
        .slice(0, episodesPerLife);
      await using machines = await Machines.start({ servers, agents: 1 });
      const operator = new Operator(machines, random);
      onTestFinished(({ task }) => {
        const hasPassed = task.result?.state === 'pass';
        const story = hasPassed && process.env.FLEET_TEST_HISTORY !== '1' ? [] : operator.story;
        const errors = task.result?.errors?.map(({ message }) => message) ?? [];
        const names = drawn.map(({ name }) => name).join(', ');
        const title = `seed ${seed}: ${hasPassed ? 'ok' : 'FAILED'} | servers: ${servers} | ${names}`;
        process.stdout.write(`${[title, ...story, ...errors].join('\n  ')}\n`);
      });

      expect(await operator.run('up')).toMatchObject({ code: 0 });
      for (const { name, episode } of drawn) {
        operator.story.push(`== ${name}`);
        await operator.write();
        await save(operator);
        await operator.write();
        await episode(operator);
      }
      await operator.write();
      expect(await operator.run('status')).toMatchObject({ code: 0 });
      await restartServers(machines.lab);
    },
  );
