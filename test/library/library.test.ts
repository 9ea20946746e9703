import { getEventListeners } from 'node:events';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Redactor } from '../../src/core/secrets/secret.ts';
import * as library from '../../src/index.ts';
import { hostsUnavailable } from '../../src/k3s/planner/error-codes.ts';
import { call } from '../../src/library/call.ts';
import { emptyFolder } from '../cli/run-fleet.ts';

const { apply, FleetError, listSnapshots, loadCluster, plan, removeNodes, reset } = library;

/** A cluster whose only server is a closed port of this machine. */
const inventory = (vars: Readonly<Record<string, unknown>> = {}): library.Inventory => ({
  server: {
    hosts: { 'server-1': { ansible_host: '127.0.0.1' } },
    vars: {
      ansible_port: 1,
      k3s_version: 'v1.33.4+k3s1',
      cluster_context: 'lab',
      artifact_url: 'https://releases.invalid',
      k3s_install_url: 'https://releases.invalid',
      ...vars,
    },
  },
});

const confirm = (): boolean => true;

async function errorOf(call: Promise<unknown>): Promise<library.FleetError> {
  const error: unknown = await call.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(FleetError);
  return error as library.FleetError;
}

beforeEach(() => {
  const before = process.cwd();
  process.chdir(realpathSync(emptyFolder()));
  onTestFinished(() => process.chdir(before));
});

it('exports exactly this, for good', () => {
  const source = readFileSync(join(import.meta.dirname, '../../src/index.ts'), 'utf8');
  const names = [...source.matchAll(/\{([^}]*)\}/g)].flatMap(
    ([, list = '']) => list.replaceAll('type ', '').match(/\w+/g) ?? [],
  );
  const values = Object.keys(library).sort();
  expect(values.join(' ')).toBe(
    'FleetError apply history listBackups listSnapshots loadCluster plain plan recover removeNodes reset restoreBackup restoreSnapshot rollback saveBackup saveSnapshot status upgrade verifyBackups',
  );
  expect(names.filter((name) => !values.includes(name)).join(' ')).toBe(
    'ApplyOptions Backup BackupList BackupVerification Cluster Confirm Danger FleetEvent History HistoryEntry Inventory LoadOptions NodeStatus OperationOptions Plan PlannedChange PlanOptions ' +
      'RecoverOptions RecoverResult RemoveOptions ResetOptions RestoreBackupOptions RestoreBackupResult RestoreOptions RestoreResult Result RollbackOptions RollbackResult SaveBackupOptions SavedSnapshot SaveSnapshotOptions Snapshot SnapshotList Status ' +
      'StatusOptions UpgradeOptions VerifyBackupsOptions ErrorDetails Plain PlainValue',
  );
});

describe('loadCluster', () => {
  it('reads a file with its group_vars, and an object without those of the working directory', async () => {
    mkdirSync('group_vars');
    writeFileSync('group_vars/server.yml', 'cluster_context: beside\n');
    writeFileSync('lab.json', JSON.stringify(inventory()));
    expect(await loadCluster('lab.json')).toEqual({ name: 'beside', servers: ['server-1'], agents: [] });
    expect((await loadCluster(inventory())).name).toBe('lab');
    expect((await loadCluster(inventory(), { extraVars: { cluster_context: 'extra' } })).name).toBe('extra');
  });

  it('gives the name that confirms a reset, not the cluster_context that many clusters share', async () => {
    writeFileSync('shop.json', JSON.stringify(inventory({ cluster_context: 'k3s-ansible' })));
    const cluster = await loadCluster('shop.json');
    expect(cluster.name).toBe('shop');
    const codeWith = async (clusterName: string): Promise<string> =>
      (await errorOf(reset(cluster, { confirm, clusterName }))).code;
    expect(await codeWith('k3s-ansible')).toBe('WRONG_CLUSTER');
    expect(await codeWith(cluster.name)).toBe('HOST_UNREACHABLE');
  });

  const circle: Record<string, unknown> = {};
  circle.vars = circle;
  it.each<[unknown, string, string]>([
    [undefined, 'INVENTORY_OBJECT', 'inventory must be a path or a plain object'],
    [[], 'INVENTORY_OBJECT', 'inventory must be a path or a plain object'],
    [inventory({ token: undefined }), 'INVENTORY_OBJECT', 'inventory.server.vars.token is undefined'],
    [inventory({ api_port: Number.NaN }), 'INVENTORY_OBJECT', 'inventory.server.vars.api_port is NaN'],
    [{ server: new Map() }, 'INVENTORY_OBJECT', 'inventory.server is an instance of a class'],
    [{ server: circle }, 'INVENTORY_OBJECT', 'inventory.server.vars contains itself'],
    [inventory({ api_port: 'many' }), 'VARIABLE_TYPE', '"api_port" must be'],
    ['missing.yml', 'INVENTORY_NOT_FOUND', 'missing.yml'],
  ])('refuses invalid inventory %# with one error', async (given, code, message) => {
    const { errors } = await errorOf(loadCluster(given as library.Inventory));
    expect(errors).toEqual([
      { code, message: expect.stringContaining(message), fix: expect.any(String), host: errors[0].host },
    ]);
  });

  it('shows no secret in its result or its error', async () => {
    const secret = 'tulip-harbour-49';
    const cluster = await loadCluster(inventory({ token: secret }));
    const error = await errorOf(loadCluster(inventory({ ansible_password: secret, api_port: secret })));
    expect(error.message).toContain('[secret]');
    expect(inspect([cluster, error], { depth: null, showHidden: true })).not.toContain('tulip');
  });
});

describe('before any connection', () => {
  it.each<
    [string, string, (cluster: library.Cluster, options: library.OperationOptions) => Promise<unknown>]
  >([
    [
      'a missing confirm',
      'OPTION_INVALID',
      (cluster, options) => apply(cluster, options as library.ApplyOptions),
    ],
    [
      'an unknown option',
      'OPTION_INVALID',
      (cluster, options) => apply(cluster, { ...options, confirm, approved: true } as library.ApplyOptions),
    ],
    [
      'no hosts to remove',
      'OPTION_INVALID',
      (cluster, options) => removeNodes(cluster, { ...options, confirm, hosts: [] }),
    ],
    ['a copy of the cluster', 'OPTION_INVALID', (cluster, options) => plan({ ...cluster }, options)],
    [
      'a reset without the name',
      'OPTION_INVALID',
      (cluster, options) => reset(cluster, { ...options, confirm } as never),
    ],
    [
      'a reset with another name',
      'WRONG_CLUSTER',
      (cluster, options) => reset(cluster, { ...options, confirm, clusterName: 'prod' }),
    ],
    [
      'an aborted signal',
      'ABORTED',
      (cluster, options) => apply(cluster, { ...options, confirm, signal: AbortSignal.abort() }),
    ],
  ])('%s is refused', async (_what, code, call) => {
    const emit = vi.fn();
    expect(await errorOf(call(await loadCluster(inventory()), { emit }))).toMatchObject({ code });
    expect(emit).not.toHaveBeenCalled();
  });

  it('networks that k3s cannot start with forbid apply, but not loading', async () => {
    const cluster = await loadCluster(
      inventory({ cluster_cidr: '10.42.0.0/16,fd00:42::/56', service_cidr: '10.43.0.0/16,fd00:43::/16' }),
    );
    expect(await errorOf(apply(cluster, { confirm }))).toMatchObject({ code: 'K3S_NETWORK' });
  });
});

it.each<[string, (error: Error) => unknown]>([
  [
    'throws',
    (error) => {
      throw error;
    },
  ],
  ['rejects', (error) => Promise.reject(error)],
])('an emit that %s ends the operation with its error', async (_how, fail) => {
  const error = new Error('the log is full');
  await expect(plan(await loadCluster(inventory()), { emit: () => fail(error) })).rejects.toBe(error);
});

it('two clusters with the same host names keep their addresses, events, secrets and signals apart', async () => {
  // The port of the second cluster is a part of the first one's secret, and must stay readable in the second.
  const clusters = [
    await loadCluster(inventory({ ansible_port: 1, token: '127.0.0.1:2' })),
    await loadCluster(inventory({ ansible_port: 2, token: 'another-long-token' })),
    await loadCluster(inventory({ ansible_port: 3 })),
  ];
  const third = new AbortController();
  const shared = new AbortController();
  const runs: string[][] = [[], [], []];
  const errors = await Promise.all(
    clusters.map((cluster, index) =>
      errorOf(
        plan(cluster, {
          signal: index === 2 ? third.signal : shared.signal,
          emit: (event) => {
            if (event.kind === 'run-started') runs[index]?.push(event.run);
            if (index === 2) third.abort();
          },
        }),
      ),
    ),
  );
  expect(errors).toMatchObject([
    { code: 'HOST_UNREACHABLE', host: 'server-1', message: expect.stringContaining('127.0.0.1:1') },
    { code: 'HOST_UNREACHABLE', host: 'server-1', message: expect.stringContaining('127.0.0.1:2') },
    { code: 'ABORTED' },
  ]);
  expect(new Set(runs.flat()).size).toBe(3);
  expect(getEventListeners(shared.signal, 'abort')).toEqual([]);
});

it('lists unreachable servers beside the snapshots', async () => {
  expect(await listSnapshots(await loadCluster(inventory()))).toMatchObject({
    snapshots: [],
    errors: [{ code: 'HOST_UNREACHABLE', host: 'server-1' }],
  });
});

it('names the option, not the flag, in errors and in events', async () => {
  const [first] = Object.values(inventory()) as { hosts: object }[];
  const hosts = { ...first?.hosts, 'server-2': { ansible_host: '127.0.0.2' } };
  const limited = await loadCluster({ server: { ...first, hosts } }, { limit: 'server-1' });
  const { message, fix } = await errorOf(removeNodes(limited, { confirm, hosts: ['server-2'] }));
  expect(`${message} ${fix}`).toMatch(/option limit/);
  expect(`${message} ${fix}`).not.toMatch(/--limit/);

  const error = { ...hostsUnavailable.example(), host: 'server-1' };
  expect(error.fix).toMatch(/--[a-z]/);
  const events: library.FleetEvent[] = [];
  await call(
    { sources: [], redactor: new Redactor() },
    { emit: (event) => events.push(event) },
    async ({ emit }) => emit({ kind: 'run-failed', at: '', sequence: 1, error }),
  );
  expect(events).toMatchObject([{ error: { fix: expect.not.stringMatching(/--[a-z]/) } }]);
});
