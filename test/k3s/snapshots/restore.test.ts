import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { AnyStep, HostView } from '../../../src/engine/step.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { PendingRestore, RestoreState } from '../../../src/k3s/facts/restore-state.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sRestoreAsideStep } from '../../../src/k3s/snapshots/restore-aside.ts';
import { k3sRestoreBackStep } from '../../../src/k3s/snapshots/restore-back.ts';
import { k3sRestoreBeginStep } from '../../../src/k3s/snapshots/restore-begin.ts';
import { k3sRestoreEndStep, k3sRestoreOverStep } from '../../../src/k3s/snapshots/restore-end.ts';
import { k3sRestoreResetStep } from '../../../src/k3s/snapshots/restore-reset.ts';
import { k3sRestoreStartedStep } from '../../../src/k3s/snapshots/restore-started.ts';
import { k3sRestoreStoppedStep } from '../../../src/k3s/snapshots/restore-stopped.ts';
import { type AnyPlan, type Nodes, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { running as active, member as running, serverNode, stopped } from '../rules/seen-of.ts';

const stamp = '20261121-003000';
const snapshot = 'nightly-s1-1';
const data = '/var/lib/rancher/k3s';

const nothing: RestoreState = { pending: undefined, movedAside: [], keptFolders: [] };
const at = (phase: PendingRestore['phase']): RestoreState => ({
  ...nothing,
  pending: { stamp, snapshot, phase },
});
const moved: RestoreState = { ...nothing, movedAside: [stamp] };
const failed: InUse = { ...stopped, state: 'failed' };
const member: ServerData = { ...running, running: false };
const there: Installation = {
  manager: 'systemd',
  envPath: '/etc/systemd/system/k3s.service.env',
  args: ['server'],
  env: new Map(),
  envMode: '0600',
  uninstaller: true,
  otherRole: false,
};

const three: Nodes = { servers: ['s1', 's2', 's3'] };

async function planned(
  step: AnyStep,
  args: object,
  observed: object,
  on = 's1',
  nodes = three,
): Promise<AnyPlan> {
  const host: HostView = (await nodesOf(nodes))(on);
  return step.plan(observed, args, host) as AnyPlan;
}

describe('stopping servers for a restore', () => {
  const stop = (service: InUse, own: RestoreState, target: RestoreState, on: string) =>
    planned(k3sRestoreStoppedStep, { target: 's1' }, { service, own, target }, on);

  it.each<[string, InUse, RestoreState, RestoreState, string, AnyPlan['verdict']]>([
    ['a server at work', active, nothing, at('begun'), 's2', 'change'],
    ['the server that is set back', active, at('begun'), at('begun'), 's1', 'change'],
    ['one that is stopped', stopped, nothing, at('begun'), 's2', 'unchanged'],
    ['one that failed when it was stopped', failed, nothing, at('begun'), 's2', 'unchanged'],
    ['the restored one, in a run that goes on', active, at('reset'), at('reset'), 's1', 'unchanged'],
    ['one that has joined it', active, moved, at('reset'), 's2', 'unchanged'],
    ['one that somebody started with the old database', active, nothing, at('reset'), 's3', 'change'],
    ['one that was moved aside, and runs before the restore', active, moved, at('begun'), 's2', 'change'],
  ])('%s', async (_what, service, own, target, on, verdict) => {
    expect((await stop(service, own, target, on)).verdict).toBe(verdict);
  });

  it('a stopped server without a database is only disabled, and its plan says so', async () => {
    const onEmpty: RestoreState = {
      ...nothing,
      pending: { stamp, snapshot, phase: 'begun', isOnEmpty: true },
    };
    expect(await stop({ ...stopped, enabled: true }, onEmpty, onEmpty, 's1')).toMatchObject({
      does: ['disable k3s at boot'],
    });
    expect(await stop(active, onEmpty, onEmpty, 's1')).toMatchObject({ verdict: 'change', does: undefined });
  });
});

describe('the database of another server', () => {
  const aside = (state: RestoreState, own: ServerData, service = stopped) =>
    planned(k3sRestoreAsideStep, { stamp }, { service, state, data: own }, 's2');

  /** The data folder of a stopped server, in which the script of a step runs. */
  const onDisk = () => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-restore-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const server = join(folder, 'server');
    for (const name of ['db/etcd', 'db/snapshots', 'tls/etcd', 'cred', 'manifests'])
      mkdirSync(join(server, name), { recursive: true });
    for (const name of ['db/snapshots/one', 'tls/server-ca.crt', 'cred/passwd', 'token'])
      writeFileSync(join(server, name), 'old');
    symlinkSync(join(server, 'token'), join(server, 'node-token'));
    const run = async (step: AnyStep, state: RestoreState): Promise<void> => {
      const vars = { k3s_server_location: folder };
      const observed = { service: stopped, state, data: member };
      execFileSync('sh', [
        '-c',
        scriptsIn(await planned(step, { stamp }, observed, 's2', { ...three, vars })),
      ]);
    };
    return { server, aside: join(server, `db-before-restore-${stamp}`), run };
  };

  it('is moved completely after an interruption at any point, with all files that k3s would find newer than the snapshot', async () => {
    for (const broken of [0, 1, 2, 3, 4]) {
      const { server, aside: kept, run } = onDisk();
      // The progress of the script.
      if (broken > 0) mkdirSync(join(server, 'db.fleet-next'));
      if (broken > 1) renameSync(join(server, 'db', 'snapshots'), join(server, 'db.fleet-next', 'snapshots'));
      if (broken > 2) renameSync(join(server, 'db'), kept);
      if (broken > 3) {
        renameSync(join(server, 'tls'), join(kept, 'tls'));
        // k3s creates it whenever it starts.
        mkdirSync(join(server, 'tls'));
      }
      await run(k3sRestoreAsideStep, nothing);
      expect(readdirSync(server).filter((name) => name !== 'tls')).toEqual([
        'db',
        `db-before-restore-${stamp}`,
        'manifests',
      ]);
      expect(readdirSync(join(server, 'db'))).toEqual(['snapshots']);
      expect(readdirSync(join(server, 'db', 'snapshots'))).toEqual(['one']);
      expect(readdirSync(kept).sort()).toEqual(['cred', 'etcd', 'node-token', 'tls', 'token']);
      expect(readdirSync(join(kept, 'tls'))).toContain('server-ca.crt');
    }
  });

  it('is restored with its snapshots if even the move was interrupted', async () => {
    for (const broken of [1, 2, 3]) {
      const { server, aside: kept, run } = onDisk();
      mkdirSync(join(server, 'db.fleet-next'));
      if (broken > 1) renameSync(join(server, 'db', 'snapshots'), join(server, 'db.fleet-next', 'snapshots'));
      if (broken > 2) renameSync(join(server, 'db'), kept);
      await run(k3sRestoreBackStep, { ...nothing, isHalfMoved: true });
      expect(readdirSync(server).sort()).toEqual(['cred', 'db', 'manifests', 'node-token', 'tls', 'token']);
      expect(readdirSync(join(server, 'db')).sort()).toEqual(['etcd', 'snapshots']);
      expect(readdirSync(join(server, 'db', 'snapshots'))).toEqual(['one']);
    }
  });

  it('is restored completely, replacing what k3s has created since', async () => {
    const { server, run } = onDisk();
    await run(k3sRestoreAsideStep, nothing);
    mkdirSync(join(server, 'tls'));
    writeFileSync(join(server, 'tls', 'server-ca.crt'), 'new');
    await run(k3sRestoreBackStep, moved);
    expect(readdirSync(server).sort()).toEqual(['cred', 'db', 'manifests', 'node-token', 'tls', 'token']);
    expect(readdirSync(join(server, 'db')).sort()).toEqual(['etcd', 'snapshots']);
    expect(readFileSync(join(server, 'tls', 'server-ca.crt'), 'utf8')).toBe('old');
  });

  it('is not moved twice, so that a server that has joined the restored cluster keeps its data', async () => {
    expect((await aside(moved, member)).verdict).toBe('unchanged');
    expect((await aside(nothing, { ...member, datastore: 'none' })).verdict).toBe('unchanged');
  });

  it('is not moved while k3s runs', async () => {
    expect((await aside(nothing, member, failed)).verdict).toBe('change');
    expect(await aside(nothing, member, active)).toMatchObject({
      verdict: 'refuse',
      because: 'k3s is active',
    });
  });
});

describe('resetting etcd', () => {
  const servers = (...others: (ServerData | undefined)[]) =>
    new Map([['s1', member], ...others.map((one, index) => [`s${index + 2}`, one] as const)]);
  const emptied = { ...member, datastore: 'none' as const };
  const observed = (more: object = {}) => ({
    state: at('begun'),
    there,
    service: stopped,
    servers: servers(emptied, emptied),
    ...more,
  });
  const reset = (more: object = {}, nodes: Nodes = three, args: object = {}) =>
    planned(k3sRestoreResetStep, { snapshot, stamp, ...args }, observed(more), 's1', nodes);

  it('runs k3s once with the arguments of its unit, without a token in the command line', async () => {
    const script = scriptsIn(await reset());
    expect(script).toContain(
      `k3s server --server= --cluster-reset --cluster-reset-restore-path=${data}/server/db/snapshots/${snapshot} >`,
    );
    expect(script).toContain('set -a; . /etc/systemd/system/k3s.service.env; set +a');
  });

  it('does not let a server join that once joined another, wherever that is written', async () => {
    const args = ['server', '--server', 'https://10.0.0.2:6443', '--flannel-backend=none'];
    expect(scriptsIn(await reset({ there: { ...there, args } }))).toContain(
      'server --server https://10.0.0.2:6443 --flannel-backend=none --server= --cluster-reset',
    );
  });

  it('reads the file, or the object store if the snapshot is there', async () => {
    const vars = { server_config_yaml: 'etcd-s3: true\netcd-snapshot-dir: /backup\n' };
    expect(scriptsIn(await reset({}, { ...three, vars }))).toContain(
      `--cluster-reset-restore-path=/backup/${snapshot} --etcd-s3=false`,
    );
    expect(scriptsIn(await reset({}, { ...three, vars }, { stored: true }))).toContain(
      `--cluster-reset-restore-path=${snapshot} >`,
    );
  });

  /** Runs the script of the step with a k3s that looks for the snapshot as the real one does. */
  const onDisk = async (name: string, more: { env?: string; fails?: boolean; stored?: boolean } = {}) => {
    const root = mkdtempSync(join(tmpdir(), 'fleet-restore-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const server = join(root, 'data', 'server');
    const snapshots = join(server, 'db', 'snapshots');
    for (const folder of [snapshots, join(server, 'fleet-ca-rotation')])
      mkdirSync(folder, { recursive: true });
    writeFileSync(join(server, 'token'), 'K10aa::server:new\n');
    writeFileSync(join(snapshots, 'nightly'), 'another file of the user');
    writeFileSync(join(snapshots, 'nightly.zip'), 'packed');
    writeFileSync(join(root, 'env'), more.env ?? 'K3S_TOKEN=new\n');
    const k3s = join(root, 'k3s');
    writeFileSync(
      k3s,
      `#!/bin/sh
for arg; do case $arg in --cluster-reset-restore-path=*) path=\${arg#*=} ;; esac; done
case $path in /*) ;; *) cp ${snapshots}/nightly.zip ${snapshots}/stored.zip; path=${snapshots}/$path ;; esac
[ -e "$path" ] || exit 1
case $path in *.zip) cp "${snapshots}$path" "${snapshots}\${path%.zip}" || exit 1; path=\${path%.zip} ;; esac
cat "$path" > ${root}/restored
${more.fails === true ? 'exit 1' : ''}`,
      { mode: 0o755 },
    );
    const vars = { k3s_server_location: join(root, 'data') };
    const installed = { ...there, envPath: join(root, 'env') };
    const plan = await reset(
      { there: installed },
      { ...three, vars },
      { snapshot: name, stored: more.stored },
    );
    const script = scriptsIn(plan).replaceAll('/usr/local/bin/k3s', k3s).replaceAll('/run/fleet', root);
    const { status } = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
    const old = join(server, 'fleet-old-tokens');
    return {
      status,
      restored: readFileSync(join(root, 'restored'), 'utf8'),
      snapshots: readdirSync(snapshots).sort(),
      server: readdirSync(server),
      oldTokens: readdirSync(old).map((file) => readFileSync(join(old, file), 'utf8')),
    };
  };

  it('restores a compressed snapshot, and leaves no other file in the folder or changed', async () => {
    expect(await onDisk('nightly.zip')).toMatchObject({
      status: 0,
      restored: 'packed',
      snapshots: ['nightly', 'nightly.zip'],
    });
    expect(await onDisk('nightly')).toMatchObject({ status: 0, restored: 'another file of the user' });
    expect(await onDisk('stored.zip', { stored: true })).toMatchObject({
      status: 0,
      restored: 'packed',
      snapshots: ['nightly', 'nightly.zip', 'stored.zip'],
    });
  });

  it('keeps the token from before the restore if the snapshot has another, because later snapshots need it', async () => {
    expect((await onDisk('nightly')).oldTokens).toEqual([]);
    expect((await onDisk('nightly', { env: 'K3S_TOKEN=K10bb::server:old\n' })).oldTokens).toEqual([
      'K10aa::server:new\n',
    ]);
    expect((await onDisk('nightly', { env: 'K3S_TOKEN=old\n', fails: true })).oldTokens).toEqual([]);
  });

  it('ends a rotation that was interrupted, unless the restore fails', async () => {
    const after = (await onDisk('nightly')).server;
    expect(after).not.toContain('fleet-ca-rotation');
    expect(after).toContain(`fleet-ca-rotation-before-restore-${stamp}`);
    expect((await onDisk('nightly', { fails: true })).server).toContain('fleet-ca-rotation');
  });

  it('is refused while another server still has the old database, because there would be two clusters', async () => {
    expect(await reset({ servers: servers(emptied, member) })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/s3 still has the old database/),
    });
  });

  it('is not done twice', async () => {
    expect((await reset({ state: at('reset') })).verdict).toBe('unchanged');
  });

  it('is refused if no restore has begun or k3s runs', async () => {
    expect((await reset({ state: nothing })).verdict).toBe('refuse');
    expect((await reset({ service: active })).verdict).toBe('refuse');
    expect((await reset({ service: failed })).verdict).toBe('change');
  });
});

describe('the beginning', () => {
  const file = { name: snapshot, sizeBytes: 7, at: new Date(0) };
  const begin = (state: RestoreState, files: readonly object[], args: object = {}, local?: object) =>
    planned(
      k3sRestoreBeginStep,
      { snapshot, stamp, ...args },
      { state, there, snapshots: { folder: `${data}/server/db/snapshots`, files }, ...local },
    );

  it('sends a file that is missing, or differs at the same size', async () => {
    const sent = async (files: readonly object[], sha256?: string): Promise<boolean> => {
      const plan = await begin(
        nothing,
        files,
        { file: '/backup/nightly-s1-1' },
        { local: { sizeBytes: 7, sha256: 'a' }, copy: { sha256 } },
      );
      return plan.verdict === 'change' && plan.actions.some(({ kind }) => kind === 'upload');
    };
    expect([await sent([]), await sent([file], 'b'), await sent([file], 'a')]).toEqual([true, true, false]);
  });

  it('names all that the end of the restore deletes, although no API answers yet', async () => {
    const gone = ['s3'];
    const snapshots = { folder: '/snapshots', files: [{ name: snapshot, sizeBytes: 1, at: new Date(0) }] };
    const plans = [
      await planned(k3sRestoreBeginStep, { snapshot, stamp, gone }, { state: nothing, there, snapshots }),
      await planned(
        k3sRestoreEndStep,
        { gone },
        { state: at('reset'), nodes: { nodes: [serverNode('s3')] } },
      ),
    ];
    const [first, last] = plans.map((plan) => (plan.verdict === 'change' ? dangersOf(plan) : []));
    expect(last).toMatchObject([
      { subject: { type: 'gone-node', values: ['s3'] }, plural: 'delete the Nodes of s3' },
    ]);
    expect(first).toEqual(expect.arrayContaining([...(last ?? [])]));
  });

  it('is not repeated after it has begun', async () => {
    expect((await begin(at('reset'), [file])).verdict).toBe('unchanged');
  });

  it('is refused for an unknown snapshot', async () => {
    expect((await begin(nothing, [])).verdict).toBe('refuse');
  });
});

describe('a machine that replaces an older one of the same name', () => {
  const started = (service: InUse) =>
    planned(
      k3sRestoreStartedStep,
      {},
      { hostName: { inUse: 'S1', onDisk: 'S1', hasHostnamectl: true }, service },
    );

  it('can join after the old node password is deleted, if k3s reports it', async () => {
    const script = scriptsIn(await started(stopped));
    expect(script).toContain('start --no-block k3s');
    expect(script).toContain('delete secret s1.node-password.k3s');
    expect(script.indexOf('Node password rejected')).toBeLessThan(script.indexOf('delete secret'));
  });

  it('and so can every other node: no node password of the snapshot is left', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-restore-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const k3s = join(folder, 'k3s');
    writeFileSync(
      k3s,
      `#!/bin/sh\ncase $2 in get) printf '%s\\n' secret/a.node-password.k3s secret/k3s-serving secret/b.node-password.k3s ;; *) echo "$@" ;; esac`,
      { mode: 0o755 },
    );
    const plan = await started(stopped);
    const last = plan.verdict === 'change' ? plan.actions.at(-1) : undefined;
    const script = last?.kind === 'run' ? last.script.text.replaceAll('/usr/local/bin/k3s', k3s) : '';
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toMatch(
      /^kubectl delete .* secret\/a\.node-password\.k3s secret\/b\.node-password\.k3s\n$/,
    );
  });

  it('is not started twice', async () => {
    expect(scriptsIn(await started({ ...stopped, state: 'activating' }))).not.toContain('start --no-block');
    expect(await started(active)).toMatchObject({
      actions: [{ what: 'delete the node passwords of the snapshot' }],
    });
    expect(await started({ ...stopped, state: 'activating' })).toMatchObject({
      does: ['wait for k3s to start', 'delete the restored node passwords'],
    });
  });
});

describe('fleet up', () => {
  const over = (state: RestoreState) =>
    planned(
      k3sRestoreOverStep,
      {},
      {
        servers: new Map([
          ['s1', state],
          ['s2', undefined],
        ]),
      },
      's2',
    );

  it('an interrupted restore is refused, with the ways to finish it', async () => {
    expect(await over(at('begun'))).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringContaining('fleet snapshot restore --back'),
    });
    // The others can now join the restored server.
    expect((await over(at('reset'))).verdict).toBe('unchanged');
    expect((await over(nothing)).verdict).toBe('unchanged');
  });
});

describe('going back', () => {
  const back = (state: RestoreState, service = stopped) =>
    planned(k3sRestoreBackStep, { stamp }, { service, state });

  it('undoing a restore affects only the servers that it has changed', async () => {
    expect([
      (await back(moved)).verdict,
      (await back(moved, failed)).verdict,
      (await back(at('begun'))).verdict,
      (await back(nothing)).verdict,
      (await back(moved, active)).verdict,
    ]).toEqual(['change', 'change', 'change', 'unchanged', 'refuse']);
  });

  it.each<[string, RestoreState, string[] | undefined]>([
    ['a database that was moved aside', moved, undefined],
    ['a database that is still in place', at('begun'), ['cancel the restore']],
    [
      'no database',
      { ...nothing, pending: { stamp, snapshot, phase: 'begun', isOnEmpty: true } },
      ['delete the restored data'],
    ],
  ])('the plan says what happens to a server with %s', async (_case, state, does) => {
    expect(await back(state)).toMatchObject({ verdict: 'change', does });
  });
});
