import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { reinstall } from './bank-cluster.ts';
import { on } from './lab.ts';
import { Notebooks, names } from './life/notebooks.ts';
import { busybox, patiently, storage } from './shop.ts';

describe.skipIf(realReleases() === undefined)('a restore', () => {
  let cluster: Notebooks;
  const restore = (more = '', code = 0) => cluster.fleet(`${cluster.restoring}${more}`, code);
  const plan = () => cluster.fleet(cluster.restoring.replace('--yes --confirm shop', '--check'), 2);

  beforeAll(async () => {
    cluster = await Notebooks.start(['server-1', 'nas']);
    for (const name of names) await cluster.inVolume(name, 'echo > saved');
  });
  afterAll(() => cluster?.lab.stop());

  test('leaves a queue empty that its application has emptied, and gives an excluded claim an empty volume', async () => {
    await cluster.save();
    await cluster.inVolume('queue', 'rm saved');
    await on(cluster.lab, 'agent-1', `rm -r ${storage}/*_db ${storage}/*_cache`);
    expect(await plan()).toMatch(/! Begin the claim shop\/cache anew, with an empty volume/);
    expect(await restore()).toMatch(/shop\/queue is left empty.* 1 saved file.*--claim shop\/queue/s);
    expect(await Promise.all(names.map((name) => cluster.filesOf(name)))).toEqual([
      ['saved'],
      [],
      ['saved'],
      [],
    ]);
    expect(await restore(' --claim shop/queue')).not.toContain('warning');
    expect(await cluster.filesOf('queue')).toEqual(['saved']);
    expect(await restore()).not.toContain('warning');
  });

  test('fills all claims of a deleted namespace, also one that no pod has used since', async () => {
    const job = (script: string) => {
      const container = {
        name: 'main',
        image: busybox,
        command: ['sh', '-c', script],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      };
      const spec = {
        containers: [container],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'reports' } }],
      };
      return cluster.kubectl(
        `run report --image ${busybox} --restart Never --overrides '${JSON.stringify({ spec })}'`,
      );
    };
    const untilDone = () =>
      cluster.kubectl('wait pod/report --for jsonpath={.status.phase}=Succeeded --timeout 120s');
    await job('echo > /data/report');
    await untilDone();
    await cluster.save();
    await cluster.kubectl('delete namespace shop');
    expect(await restore()).toMatch(
      /saved claims no longer exist: .*shop\/db.*fleet up.*fleet snapshot restore/s,
    );
    await cluster.fleet('up --yes');
    expect(await restore(' --claim shop/*')).toMatch(/made by hand.*fleet snapshot restore/s);
    expect(await cluster.filesOf('db')).toEqual(['saved']);
    await job('test -e /data/report');
    await untilDone();
    await cluster.kubectl('delete pod report');
    await cluster.fleet('status --wait');
  });

  test('keeps the newer directory of a claim that was made again, after the diagnosis of every command', async () => {
    const { lab } = cluster;
    await cluster.save();
    await cluster.remake('db');
    await cluster.inVolume('db', 'echo > newer');
    await lab.nodes.kill(lab.nodes.node('server-1'));
    for (const command of ['status', 'up --yes'])
      expect((await lab.cli.run(command.split(' '))).stderr).toMatch(
        /lost for good.*fleet backup restore DIR/s,
      );
    await lab.nodes.start(lab.nodes.node('server-1'));
    await reinstall(lab.nodes, 'server-1');
    for (const command of ['status', 'plan', 'up --yes'])
      expect(await cluster.fleet(command, 1)).toMatch(/CLUSTER_DATA_LOST.*fleet backup restore/s);
    expect(await plan()).toMatch(
      /! Keep the newer directory of the claim shop\/db.*written .* ago.*--claim shop\/db/s,
    );
    await restore();
    expect([await cluster.filesOf('db'), await cluster.filesOf('notes')]).toEqual([['newer'], ['saved']]);
    await restore(' --claim shop/db');
    expect(await cluster.filesOf('db')).toEqual(['saved']);
    expect(await cluster.fleet('status --wait')).toMatch(
      /before-restore.* kB, .*what the claim shop\/db had before a restore/,
    );
  });

  test('refuses new hardware while the old server runs, and moves it once that is off', async () => {
    const { lab } = cluster;
    await cluster.save();
    await cluster.useServer('nas');
    expect(await restore('', 1)).toMatch(/HOST_ALIVE.*finds k3s running at.*switch that machine off/s);
    expect(await on(lab, 'nas', 'ls /usr/local/bin')).not.toContain('k3s');
    await lab.nodes.kill(lab.nodes.node('server-1'));
    await restore();
    await vi.waitFor(async () => expect(await cluster.filesOf('notes')).toEqual(['saved']), patiently);
    expect(await cluster.kubectl('get nodes -o jsonpath={..metadata.name}')).toBe('agent-1 nas');
  });
});
