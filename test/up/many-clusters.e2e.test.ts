import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, inject, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { dockerClient } from '../fleet/docker.ts';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { git } from '../gitops/pipelines/repository.ts';
import { QueueLab } from '../queue/queue-lab.ts';
import type { Ended } from './fleet-cli.ts';
import { clusterNodes, on, withOneLogin } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Three clusters of one node each: built together, upgraded with a canary while one of them is broken, then upgraded by workers. */

const { first: old, patch: next, minor } = testedReleases;
const names = ['canary', 'east', 'west'] as const;

interface Inventory {
  readonly k3s_cluster: {
    readonly vars: Readonly<Record<string, unknown>>;
    readonly children: { readonly server: { readonly hosts: Readonly<Record<string, unknown>> } };
  };
}

describe('three clusters in one folder', () => {
  let lab: UpgradeLab;
  let clusters: string;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: names }, [old, next, minor].filter(Boolean) as [string]);
    clusters = path.join(lab.nodes.directory, 'clusters');
    await mkdir(path.join(clusters, 'group_vars'), { recursive: true });
    const { k3s_cluster: all } = parse(await readFile(lab.nodes.inventoryPath, 'utf8')) as Inventory;
    await want(all.vars, old);
    for (const name of names) {
      const vars = { cluster_labels: { tier: name === 'canary' ? 'canary' : 'main' } };
      const inventory = { server: { hosts: { [name]: all.children.server.hosts[name] }, vars } };
      await writeFile(path.join(clusters, `${name}.yml`), stringify(inventory));
    }
  });

  afterAll(async () => {
    await lab?.stop();
  });

  /** Writes what all clusters have in common. */
  async function want(vars: Readonly<Record<string, unknown>>, version: string): Promise<void> {
    const text = stringify({ ...vars, k3s_version: version });
    await writeFile(path.join(clusters, 'group_vars', 'all.yml'), text);
  }

  const fleet = (expected: number, ...args: readonly string[]): Promise<Ended> =>
    lab.cli.run([...args, '--all'], { inventory: clusters, expect: expected });

  /** The clusters that a run has worked on, in order. */
  const begun = ({ stderr }: Ended): string[] =>
    Array.from(stderr.matchAll(/^(\w+): started$/gm), ([, name = '']) => name);

  const versions = async (): Promise<(string | undefined)[]> =>
    Promise.all(names.map(async (name) => (await clusterNodes(lab.cli, name))[name]?.version));

  test('are built side by side, and each has a context of its own', async () => {
    const built = await withOneLogin(lab, names, () => fleet(0, 'up', '--yes'));
    expect(begun(built).sort()).toEqual([...names]);
    expect(await versions()).toEqual([old, old, old]);
    expect((await fleet(0, 'plan')).stdout).toMatch(/canary +no changes/);
    const { stdout: page } = await lab.cli.run(['report'], { inventory: null });
    expect([...page.matchAll(/<summary><b>([^<]*)/g)].map(([, name]) => name).sort()).toEqual([...names]);
  });

  test(
    'a broken one stops the upgrade by the rule; once mended, the same command continues',
    variant,
    async () => {
      await fleet(0, 'up', '--yes');
      await writeFile(
        path.join(clusters, 'waves.yml'),
        'at_once: 1\nstop_after: 1\nwaves:\n  - {clusters: tier=canary, pause: 1s}\n  - clusters: all\n',
      );
      const vars = parse(await readFile(path.join(clusters, 'group_vars', 'all.yml'), 'utf8')) as object;
      await want({ ...vars }, next);
      await on(lab, 'east', 'systemctl stop k3s');

      const stopped = await fleet(3, 'upgrade', '--yes');
      expect(begun(stopped)).toEqual(['canary', 'east']);
      const status = await fleet(1, 'status', '--output', 'json');
      const rows = (
        JSON.parse(status.stdout) as { clusters: { name: string; state: string; versions: string[] }[] }
      ).clusters;
      expect(rows.map(({ name, state, versions: running }) => [name, state, running])).toEqual([
        ['canary', 'well', [next]],
        ['east', 'failed', []],
        ['west', 'changed', [old]],
      ]);

      await on(lab, 'east', 'systemctl start k3s');
      const finished = await fleet(0, 'upgrade', '--yes');
      expect(begun(finished)).toEqual(['east', 'west']);
      expect(await versions()).toEqual([next, next, next]);
      // Nothing is left, so that the next upgrade begins with the canary again.
      expect(await readdir(path.join(lab.cli.folder, '.fleet', 'waves'))).toEqual([]);
    },
  );

  /** The inventories for a repository: without the key, which only workers have, and with a manifest of the repository. */
  async function filesToCommit(): Promise<Record<string, string>> {
    const read = (name: string): Promise<string> => readFile(path.join(clusters, name), 'utf8');
    const { ansible_ssh_private_key_file: _key, ...vars } = parse(await read('group_vars/all.yml'));
    const changed = { k3s_version: minor, extra_manifests: ['{{ inventory_dir }}/../shop.yaml'] };
    const files = await Promise.all(
      names.map(async (name) => [`clusters/${name}.yml`, await read(`${name}.yml`)]),
    );
    return {
      ...Object.fromEntries(files),
      'clusters/group_vars/all.yml': stringify({ ...vars, ...changed }),
      'clusters/waves.yml': 'waves:\n  - clusters: tier=canary\n  - clusters: all\n',
      'shop.yaml': 'apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n',
    };
  }

  test.skipIf(minor === '')(
    'workers apply a saved plan, one of them in a closed network, and undo no newer commit',
    async () => {
      const { gateway } = lab.nodes.network;
      await using queue = await QueueLab.start(await filesToCommit(), () => [`bind 127.0.0.1 ${gateway}`]);
      const key = ['--private-key', lab.nodes.key];
      await on(lab, 'west', 'iptables -I INPUT -i eth0 -p tcp --syn -j REJECT --reject-with tcp-reset');
      await queue.worker(key);
      const before = await queue.run(['status', '--all']);
      expect(before.stdout).toMatch(/^west +failed.*HOST_UNREACHABLE.*\ncanary +drifted.*\neast +drifted/m);

      const { State } = await (await dockerClient()).container
        .getById(lab.nodes.node('west').containerId)
        .inspect();
      const site = await queue.worker([...key, '--cluster', 'west'], {
        program: ['nsenter', `--net=/proc/${State.Pid}/ns/net`, process.execPath, inject('fleetCommand')],
        env: { FLEET_QUEUE: queue.redis.url(gateway) },
      });
      const planned = await queue.run(['plan', '--all', '--out', 'upgrade.plan']);
      expect(planned, planned.stdout + planned.stderr).toMatchObject({ code: 2 });
      const applied = await queue.run(['up', 'upgrade.plan']);
      expect(applied, applied.stdout + applied.stderr).toMatchObject({ code: 0 });
      expect(begun(applied).slice(-3)[0]).toBe('canary');
      expect(site.stderr).toMatch(/^west: up at \w+ changed/m);
      for (const name of names) {
        const running = await on(lab, name, 'k3s kubectl get nodes --output json');
        expect(JSON.parse(running).items[0].status.nodeInfo.kubeletVersion).toBe(minor);
      }
      const after = await queue.run(['plan', '--all']);
      expect(after, after.stdout + after.stderr).toMatchObject({ code: 0 });

      // A fix from a laptop that was never pushed: only the cluster knows that the branch is behind.
      const cwd = await queue.newClone();
      await writeFile(
        path.join(cwd, 'shop.yaml'),
        'apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {fixed: a}}\n',
      );
      await git(cwd, 'commit', '--quiet', '--all', '--message', 'Fix the shop');
      const canary = ['up', '--all', '--yes', '--cluster', 'canary'];
      expect(await queue.run([...canary, ...key], { cwd, env: { FLEET_QUEUE: undefined } })).toMatchObject({
        code: 0,
      });
      expect((await queue.run(canary)).stderr).toContain('error[CHECKOUT_BEHIND]');
      const history = await queue.run(['history', '-i', 'clusters/canary.yml', ...key, '--output', 'json']);
      expect(JSON.parse(history.stdout).entries.slice(-2)).toMatchObject(
        await Promise.all(
          ['HEAD~1', 'HEAD'].map(async (ref) => ({
            git: { commit: (await git(cwd, 'rev-parse', ref)).trim(), modified: false },
          })),
        ),
      );
      expect(await queue.leftovers()).toEqual([]);
    },
  );
});
