import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { binaryPath } from '../../../src/k3s/rules/paths.ts';
import { scheduleScript } from '../../../src/k3s/snapshots/schedule-script.ts';
import { availableShells, startOf } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { withRecordIn } from '../rules/identities-of.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { sqliteFile } from './sqlite-file.ts';

const named = (time: number, kind = ''): string => `auto${kind}-${1_700_000_000 + time}.sqlite.tar`;

describe.each(availableShells())('the scheduled script in %s', (shell) => {
  /** A server that keeps two snapshots, and has those of the times 10 and 11. */
  async function server() {
    const data = emptyFolder();
    const at = (path: string): string => join(data, path);
    const snapshots = at('server/db/snapshots');
    mkdirSync(snapshots, { recursive: true });
    for (const time of [10, 11]) writeFileSync(join(snapshots, named(time)), '');
    writeFileSync(at('fleet-cluster.json'), JSON.stringify({ cluster: 'ours', format: 1 }, undefined, 2));
    writeFileSync(at('k3s'), `#!/bin/sh\ncat ${at('answer')}`, { mode: 0o755 });
    const view = (await nodesOf({ servers: ['s1'], vars: { k3s_server_location: data } }))('s1');
    const script = withRecordIn(data, scheduleScript(k3sNode(view), 'auto', 2))
      .replaceAll(binaryPath, at('k3s'))
      .replaceAll('/proc/uptime', at('uptime'));
    const answer = (uid: string): string => JSON.stringify({ metadata: { uid } });
    /** @param cluster the UID that the API reports; `null` if it is down */
    return (time: number, cluster: string | null, { database = sqliteFile('data'), uptimeS = 9000 } = {}) => {
      writeFileSync(at('server/db/state.db'), database);
      writeFileSync(at('uptime'), `${uptimeS}.50 1.00\n`);
      if (cluster === null) rmSync(at('answer'), { force: true });
      else writeFileSync(at('answer'), answer(cluster));
      // The API comes up while the script waits.
      const stubs = `date() { echo ${1_700_000_000 + time}; }; sleep() { echo '${answer('ours')}' > ${at('answer')}; }`;
      const [program, ...options] = startOf(shell);
      const { status, stderr } = spawnSync(program, [...options, '-c', `${stubs}\n${script}`], {
        encoding: 'utf8',
      });
      return { status, stderr, names: readdirSync(snapshots).sort() };
    };
  }

  test('replaces the oldest snapshot of a running cluster, also after the clock was set back', async () => {
    const fire = await server();
    expect(fire(12, 'ours')).toEqual({ status: 0, stderr: '', names: [named(11), named(12)] });
    expect(fire(1, 'ours').names).toEqual([named(1), named(12)]);
  });

  test.each([
    ['overwritten', sqliteFile('data').fill('y', 0, 100)],
    ['truncated', sqliteFile('data').subarray(0, 512)],
    ['emptied', Buffer.alloc(0)],
  ])('saves and deletes nothing if the database is %s', async (_how, database) => {
    const fire = await server();
    for (const cluster of [null, 'ours'])
      expect(fire(12, cluster, { database })).toEqual({
        status: 1,
        stderr: expect.stringMatching(/state\.db is damaged.*fleet snapshot restore/),
        names: [named(10), named(11)],
      });
  });

  test('keeps the snapshots if k3s has begun another cluster', async () => {
    expect((await server())(12, 'new')).toEqual({
      status: 1,
      stderr: expect.stringContaining('another cluster'),
      names: [named(10), named(11)],
    });
  });

  test('keeps them while the API is down, with the first and the last copy of that time', async () => {
    const fire = await server();
    for (const time of [12, 13, 14]) expect(fire(time, null).status).toBe(0);
    expect(fire(15, null).names).toEqual([
      named(10),
      named(11),
      named(12, '-api-down'),
      named(15, '-api-down'),
    ]);
    expect(fire(16, 'ours').names).toEqual([named(11), named(16)]);
  });

  test('waits for the API after a boot', async () => {
    expect((await server())(12, null, { uptimeS: 20 }).names).toEqual([named(11), named(12)]);
  });
});
