import { copyFile, mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { Redactor } from '../../src/core/secrets/secret.ts';
import { ClusterDigests } from '../../src/gitops/cluster-digests.ts';
import { readPlan } from '../../src/gitops/saved-plan/format.ts';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs } from './fleet-cli.ts';
import { clusterNodes, kubectl, on, remains, serviceStarts } from './lab.ts';
import { windowIn } from './maintenance-window.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** `plan --out` and `up FILE`: what was reviewed is what runs, or nothing. */

const { first: old, patch: next } = testedReleases;
const password = 'Xq7-registry-Vw2';
const registries = (secret: string): string =>
  `configs:\n  registry.invalid:\n    auth: {username: lab, password: "${secret}"}\n`;

describe('a server and an agent', () => {
  let lab: UpgradeLab;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 1 }, [old, next]);
    await want();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const want = (vars: Readonly<Record<string, unknown>> = {}): Promise<void> =>
    lab.write({ registries_config_yaml: registries(password), ...vars });

  const save = (expect = 2): Promise<Ended> => lab.cli.run(['plan', '--out', 'lab.plan'], { expect });

  /** `fleet up lab.plan`. The inventory is that of the plan. */
  const up = (expected: number, ...args: readonly string[]): Promise<Ended> =>
    lab.cli.run(['up', 'lab.plan', ...args], { inventory: null, expect: expected });

  /** Whether the plan would run now. */
  const fits = async (): Promise<void> => void (await up(2, '--check'));

  /** Refused without a change. @returns what differs */
  const refused = async (): Promise<string> => {
    const before = await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node).catch(() => {})));
    const { stderr } = await up(4);
    expect(stderr).toContain('PLAN_STALE');
    const after = await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node).catch(() => {})));
    expect(after).toEqual(before);
    return stderr;
  };

  describe('with the plan of their installation', () => {
    beforeAll(async () => {
      await save();
    });

    test('the file is private and has no secret', async () => {
      const file = path.join(lab.cli.folder, 'lab.plan');
      expect((await stat(file)).mode & 0o777).toBe(0o600);
      const text = await readFile(file, 'utf8');
      expect(text).toContain('registry.invalid');
      expect(text).not.toContain(password);
      expect(text).not.toContain(Buffer.from(password).toString('base64'));
    });

    test('it fits although the inventory has another comment, another variable and another folder', async () => {
      await want({ my_note: 'of no interest to fleet' });
      const moved = path.join(lab.nodes.directory, 'moved');
      await mkdir(moved);
      const text = await readFile(lab.nodes.inventoryPath, 'utf8');
      await writeFile(path.join(moved, 'inventory.yml'), `# Merged.\n${text}`);
      await up(2, '--check', '-i', path.join(moved, 'inventory.yml'));
      await want();
    });

    test('it does not fit after a change of only a secret', async () => {
      await want({ registries_config_yaml: registries('Another-9f3') });
      const said = await refused();
      expect(said.toLowerCase()).toContain('registries');
      expect(said).not.toContain('Another-9f3');
      await want();
    });

    test('it does not fit while a node is down, and fits once the node is back', variant, async () => {
      const agent = lab.nodes.node('agent-1');
      await lab.nodes.kill(agent);
      expect(await refused()).toMatch(/- agent-1 has failed: /);
      for (const node of lab.nodes.nodes.filter((one) => one !== agent))
        expect(await remains(lab, node)).toEqual([]);

      await lab.nodes.start(agent);
      await fits();
    });

    test('it runs as fleet show describes it', async () => {
      const planned = await lab.cli.run(['show', 'lab.plan', '--diff'], { inventory: null, expect: 0 });
      const done = await up(0, '--output', 'json');
      for (const [name, sentence] of [
        ['k3s binary', 'Install k3s v1.'],
        ['Start or restart k3s', 'Start or restart k3s'],
      ]) {
        expect(planned.stdout).toContain(sentence);
        expect(endedAs(done.events, 'changed')).toContain(`agent-1: ${name}`);
      }
      expect(Object.keys(await clusterNodes(lab.cli)).sort()).toEqual(['agent-1', 'server-1']);
    });

    test('it does not fit a second time', async () => {
      expect(await refused()).toContain('nothing is left to change');
    });
  });

  test("without a token in the inventory, the key of the digests is the servers' token", async () => {
    const changed = { token: null, registries_config_yaml: registries('Another-9f3') };
    await want(changed);
    await save();
    const { salt, clusters } = await readPlan(path.join(lab.cli.folder, 'lab.plan'));
    const token = (await on(lab, 'server-1', 'cat /var/lib/rancher/k3s/server/token')).split(':').at(-1);
    const run = { digestKey: '', serverToken: () => token, redactor: new Redactor() };
    expect(clusters[0]?.tokenDigest).toBe(new ClusterDigests(salt, run).of('', []));
    await fits();
    await want({ ...changed, registries_config_yaml: registries('Another-8e2') });
    expect(await refused()).toContain('Private registries');
    await want();
  });

  describe('with the plan of an upgrade', { ...variant }, () => {
    beforeAll(async () => {
      await want();
      await lab.cli.up();
      await want({
        k3s_version: next,
        registries_config_yaml: registries('After-review-5x'),
        maintenance_window: windowIn(72),
      });
      await save();
    });

    test('it fits after a restart of k3s, and of a machine', async () => {
      await on(lab, 'server-1', 'systemctl restart k3s');
      await lab.nodes.restart(lab.nodes.node('agent-1'));
      await on(lab, 'agent-1', 'systemctl start k3s-agent');
      await fits();
    });

    test('it does not fit while there is a node that somebody added', async () => {
      const file = path.join(lab.nodes.directory, 'node.json');
      await writeFile(file, '{"apiVersion":"v1","kind":"Node","metadata":{"name":"by-hand"}}');
      expect((await kubectl(lab.cli, 'create', '-f', file)).code).toBe(0);
      expect(await refused()).toContain('not in the inventory: by-hand');
      expect((await kubectl(lab.cli, 'delete', 'node', 'by-hand')).code).toBe(0);
      await fits();
    });

    test('it does not fit after a file that it replaces was edited by hand', async () => {
      const file = '/etc/rancher/k3s/registries.yaml';
      await on(lab, 'agent-1', `cp -p ${file} /root/kept && echo '# by hand' >> ${file}`);
      expect(await refused()).toMatch(/changed since the plan: Private registries \(agent-1\)/);
      await on(lab, 'agent-1', `cp -p /root/kept ${file}`);
    });

    test('outside of the maintenance window nothing begins, so that it still fits later', async () => {
      expect((await up(1)).stderr).toContain('OUTSIDE_WINDOW');
      await fits();
    });

    test('it runs as it was saved', async () => {
      await up(0, '--now');
      expect(await lab.versions()).toEqual({ 'server-1': next, 'agent-1': next });
    });
  });

  test('a plan without changes is saved, and has nothing to do', variant, async () => {
    await lab.cli.up({ args: ['--now'] });
    await save(0);
    expect((await up(0)).stderr).toContain('Nothing to change.');
  });

  test('a plan in which a host failed is not saved, unless hosts may be down', variant, async () => {
    const agent = lab.nodes.node('agent-1');
    await lab.nodes.kill(agent);
    const file = path.join(lab.cli.folder, 'lab.plan');
    const before = await readFile(file, 'utf8');
    expect((await save(1)).stderr).toContain('PLAN_NOT_SAVED');
    expect(await readFile(file, 'utf8')).toBe(before);
    await lab.cli.run(['plan', '--out', 'lab.plan', '--tolerate-down'], { expect: 0 });
    await up(0);
    await lab.nodes.start(agent);
  });
});

interface Inventory {
  readonly k3s_cluster: {
    readonly vars: Readonly<Record<string, unknown>>;
    readonly children: { readonly server: { readonly hosts: Readonly<Record<string, unknown>> } };
  };
}

describe('two clusters', variant, () => {
  const names = ['east', 'west'] as const;
  let lab: UpgradeLab;
  let clusters: string;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: names }, [old]);
    clusters = path.join(lab.cli.folder, 'clusters');
    await mkdir(clusters);
    const { k3s_cluster: all } = parse(await readFile(lab.nodes.inventoryPath, 'utf8')) as Inventory;
    for (const name of names) {
      const inventory = { server: { hosts: { [name]: all.children.server.hosts[name] }, vars: all.vars } };
      await writeFile(path.join(clusters, `${name}.yml`), stringify(inventory));
    }
    await writeFile(
      path.join(clusters, 'waves.yml'),
      'waves:\n  - {clusters: east, pause: ask}\n  - clusters: all\n',
    );
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const fleet = (expected: number, ...args: readonly string[]): Promise<Ended> =>
    lab.cli.run(args, { inventory: null, expect: expected });

  test('none begins if the plan of one does not fit any more', async () => {
    await fleet(2, 'plan', '--all', '-i', 'clusters', '--out', 'all.plan');
    const west = path.join(clusters, 'west.yml');
    await copyFile(west, `${west}~`);
    await writeFile(
      west,
      (await readFile(west, 'utf8')).replace('vars:', 'vars:\n    timezone: Europe/Berlin'),
    );
    const { stderr, stdout } = await fleet(4, 'up', 'all.plan');
    expect(stderr).toContain('no cluster was changed');
    expect(stdout).toMatch(/east +\d+ to change/);
    expect(stdout).toMatch(/west +failed .*PLAN_STALE.*Time zone/);
    await copyFile(`${west}~`, west);
  });

  test('another order of the clusters does not fit, another cluster beside them does not matter', async () => {
    const waves = path.join(clusters, 'waves.yml');
    const text = await readFile(waves, 'utf8');
    await writeFile(waves, text.replace('clusters: east', 'clusters: west'));
    expect((await fleet(4, 'up', 'all.plan')).stderr).toContain('different cluster order: west; then east');
    await writeFile(waves, text);
    await writeFile(path.join(clusters, 'new.yml'), 'server: {hosts: {new: {ansible_host: 127.0.0.99}}}\n');
    await fleet(2, 'up', 'all.plan', '--check');
  });

  test('after a pause that nobody answers the same command continues', async () => {
    const begun = ({ stderr }: Ended): string[] =>
      Array.from(stderr.matchAll(/^(\w+): started$/gm), ([, name = '']) => name);
    expect(begun(await fleet(3, 'up', 'all.plan'))).toEqual(['east']);
    await fleet(2, 'up', 'all.plan', '--check');
    expect(begun(await fleet(0, 'up', 'all.plan'))).toEqual(['west']);
    for (const name of names) expect((await clusterNodes(lab.cli, name))[name]?.ready).toBe(true);
  });
});
