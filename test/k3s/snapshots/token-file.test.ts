import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { clustersOf } from '../../../src/k3s/inventory/cluster.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { tokenFileOf } from '../../../src/k3s/snapshots/token-file.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

const full = (password: string): Secret => new Secret(`K10${'a'.repeat(64)}::server:${password}`);
const earlierName = join('.fleet', 'k3s-ansible.token');

beforeEach(() => {
  const before = process.cwd();
  process.chdir(realpathSync(emptyFolder()));
  onTestFinished(() => process.chdir(before));
});

interface Tokens {
  readonly now: string;
  readonly old?: readonly string[];
}

/** The note of the cluster in an inventory of this folder. */
async function noteOf(inventory: string, { now, old = [] }: Tokens, vars = 'token: first'): Promise<string> {
  mkdirSync(dirname(inventory), { recursive: true });
  writeFileSync(inventory, `k3s_cluster: {children: {server: {hosts: {s1: }}}, vars: {${vars}}}\n`);
  const fleet = await loadFleet({ sources: [inventory] });
  const [cluster] = clustersOf(fleet);
  const [server] = cluster?.servers ?? [];
  if (cluster === undefined || server === undefined) throw new Error('the inventory has no cluster');
  const observed = {
    node: { settings: settingsOf(server) },
    data: { token: full(now) },
    oldTokens: old.map((password) => ({ until: new Date(), token: full(password) })),
  } as unknown as Parameters<typeof tokenFileOf>[0];
  return tokenFileOf(observed, { fleet, cluster: () => cluster });
}

function noted(path: string, token: string): void {
  mkdirSync('.fleet', { recursive: true });
  writeFileSync(path, `${token}\n`);
}

it('two clusters in one folder have a file each', async () => {
  const notes = [await noteOf('shop.yml', { now: 'a' }), await noteOf('lab/inventory.yml', { now: 'b' })];
  expect(notes).toEqual([join('.fleet', 'shop.token'), join('.fleet', 'lab.token')]);
});

it('is called like the context if the cluster has one of its own', async () => {
  expect(await noteOf('shop.yml', { now: 'a' }, 'token: first, cluster_context: 北京 1')).toBe(
    join('.fleet', '北京_1.token'),
  );
});

it('is not needed without a token in the inventory', async () => {
  expect(await noteOf('shop.yml', { now: 'a' }, 'x: 1')).toBe('');
});

it('goes on with the file of an earlier version that has a token of this cluster', async () => {
  noted(earlierName, 'second');
  expect(await noteOf('shop.yml', { now: 'second' })).toBe(earlierName);
  expect(await noteOf('shop.yml', { now: 'third', old: ['first', 'second'] })).toBe(earlierName);
  expect(await noteOf('lab.yml', { now: 'other' })).toBe(join('.fleet', 'lab.token'));
});

it('never takes the file of another cluster, even of the same name', async () => {
  const note = await noteOf('north/shop.yml', { now: 'a' });
  noted(note, 'rotated');
  expect(await noteOf('north/shop.yml', { now: 'rotated' })).toBe(note);
  const other = await noteOf('south/shop.yml', { now: 'b' });
  expect(existsSync(other)).toBe(false);
  expect(readFileSync(note, 'utf8')).toBe('rotated\n');
});
