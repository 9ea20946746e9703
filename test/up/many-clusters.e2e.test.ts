import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import type { Ended } from './fleet-cli.ts';
import { clusterNodes, on } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Three clusters of one node each: built together, then upgraded with a canary while one of them is broken. */

const { first: old, patch: next } = testedReleases;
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
    lab = await startUpgradeLab({ servers: names }, [old, next]);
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
    const built = await fleet(0, 'up', '--yes');
    expect(begun(built).sort()).toEqual([...names]);
    expect(await versions()).toEqual([old, old, old]);
    expect((await fleet(0, 'plan')).stdout).toMatch(/canary +no changes/);
    const { stdout: page } = await lab.cli.run(['report'], { inventory: null });
    expect([...page.matchAll(/<summary><b>([^<]*)/g)].map(([, name]) => name).sort()).toEqual([...names]);
  });

  test('a broken one stops the upgrade by the rule; once mended, the same command continues', async () => {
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
  });
});
