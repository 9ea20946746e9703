import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { AnyStep, HostView } from '../../../src/engine/step.ts';
import { asideFolder } from '../../../src/k3s/facts/aside-folders.ts';
import type { RestoreRecord } from '../../../src/k3s/facts/cluster-record.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import type { ObservedIdentities } from '../../../src/k3s/planner/cluster-identity.ts';
import { k3sRestoreAsideStep } from '../../../src/k3s/restore/restore-aside.ts';
import { k3sRestoreBackStep } from '../../../src/k3s/restore/restore-back.ts';
import { k3sRestoreBeginStep } from '../../../src/k3s/restore/restore-begin.ts';
import { k3sRestoreEndStep, k3sRestoreOverStep } from '../../../src/k3s/restore/restore-end.ts';
import { k3sRestoreResetStep } from '../../../src/k3s/restore/restore-reset.ts';
import { k3sRestoreStartedStep } from '../../../src/k3s/restore/restore-started.ts';
import { k3sRestoreStoppedStep } from '../../../src/k3s/restore/restore-stopped.ts';
import type { SnapshotSource } from '../../../src/k3s/restore/rules/restore-plan.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { assessed } from '../../engine/assessed.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { disk, runningWithDefaults, spaceOn } from '../disk/space-fixtures.ts';
import {
  identitiesOf,
  recordedServer,
  reporting,
  restoreOnS1,
  withRecordIn,
} from '../rules/identities-of.ts';
import { type AnyPlan, decided, type Nodes, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import {
  running as active,
  dataOn,
  noConfigFiles,
  member as running,
  serverNode,
  stopped,
} from '../rules/seen-of.ts';
import { restoreOf } from './rules/restore-requests.ts';

const stamp = '20261121-003000';
const snapshot = 'nightly-s1-1';
const data = '/var/lib/rancher/k3s';

const member: ServerData = { ...running, running: false };
const nothing: ServerData = member;
const moved: ServerData = { ...member, movedAside: [stamp], hasClusterFiles: false };
/** The servers with a report that has this state of a move. */
const withMove = (identities: ObservedIdentities, { movedAside, isHalfMoved }: ServerData) =>
  reporting(identities, {
    keptFolders: movedAside.map((one) => asideFolder(data, one)),
    ...(isHalfMoved ? { found: ['db.fleet-next'] } : {}),
  });
const hosts = ['s1', 's2', 's3'];
const closed = identitiesOf(hosts);
const at = (phase: RestoreRecord['phase'], more: Partial<RestoreRecord> = {}, isHeld = false) =>
  identitiesOf(hosts, { restore: { ...restoreOnS1, phase, ...more } }, { isHeld });
const failed: InUse = { ...stopped, state: 'failed' };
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
  { gone, stamp: other = stamp, ...source }: Partial<SnapshotSource> & { gone?: string[]; stamp?: string },
  observed: object,
  on = 's1',
  nodes = three,
): Promise<AnyPlan> {
  const inputs = restoreOf({ name: snapshot, ...source }, { gone, stamp: other });
  const host: HostView = (await nodesOf({ ...nodes, inputs }))(on);
  return step.plan(observed, {}, host) as AnyPlan;
}

describe('stopping servers for a restore', () => {
  const stop = (service: InUse, identities: ObservedIdentities, on: string) =>
    planned(k3sRestoreStoppedStep, {}, { service, identities }, on);
  const generation = { generation: 'restored', ancestors: ['initial'] };
  const operation = { restore: { ...restoreOnS1, phase: 'started' as const } };
  const withStale = new Map(closed).set('s1', recordedServer('s1', { ...generation, operation }));

  it.each<[string, InUse, ObservedIdentities, string, AnyPlan['verdict']]>([
    ['a server at work', active, at('begun'), 's2', 'change'],
    ['the server that is set back', active, at('begun'), 's1', 'change'],
    ['one that is stopped and held', stopped, at('begun', {}, true), 's2', 'unchanged'],
    ['one that failed when it was stopped', failed, at('begun', {}, true), 's2', 'unchanged'],
    ['the restored one, in a run that goes on', active, at('started'), 's1', 'unchanged'],
    ['one that has joined it', active, at('started'), 's2', 'unchanged'],
    ['one that runs with the old database', active, withStale, 's3', 'change'],
    ['one that somebody started although it is held', active, at('begun', {}, true), 's2', 'change'],
  ])('%s', async (_what, service, identities, on, verdict) => {
    expect((await stop(service, identities, on)).verdict).toBe(verdict);
  });

  it('with its pods, a node stops again in a run that goes on, and no longer starts at boot', async () => {
    const host = (await nodesOf({ ...three, inputs: restoreOf({}) }))('s2');
    const plan = decided(
      k3sRestoreStoppedStep,
      { service: stopped, identities: at('started'), there, ...noConfigFiles },
      host,
      { pods: true },
    );
    expect(plan).toMatchObject({ does: ['stop k3s and its pods'], dangers: [{ kind: 'interrupts' }] });
    expect(scriptsIn(plan)).toMatch(/systemctl disable.*stop/s);
  });

  it('a server is held before it stops, and one that is stopped is only held', async () => {
    expect(scriptsIn(await stop(active, at('begun'), 's1'))).toMatch(/"isHeld": true.*stop/s);
    expect(await stop(stopped, at('begun'), 's1')).toMatchObject({ does: ['keep k3s from starting'] });
  });
});

describe('the database of another server', () => {
  const aside = (state: ServerData, service = stopped, identities = at('begun')) =>
    planned(k3sRestoreAsideStep, {}, { service, data: state, identities }, 's2');

  const inPlace = (server: string) =>
    readdirSync(server)
      .filter((name) => name !== 'fleet-old-tokens')
      .sort();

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
    const run = async (step: AnyStep, state: ServerData): Promise<void> => {
      const vars = { k3s_server_location: folder };
      const observed = { service: stopped, data: state, identities: withMove(at('begun'), state) };
      execFileSync('sh', [
        '-c',
        withRecordIn(folder, scriptsIn(await planned(step, {}, observed, 's2', { ...three, vars }))),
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
        'fleet-old-tokens',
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
      expect(inPlace(server)).toEqual(['cred', 'db', 'manifests', 'node-token', 'tls', 'token']);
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
    expect(inPlace(server)).toEqual(['cred', 'db', 'manifests', 'node-token', 'tls', 'token']);
    expect(readdirSync(join(server, 'db')).sort()).toEqual(['etcd', 'snapshots']);
    expect(readFileSync(join(server, 'tls', 'server-ca.crt'), 'utf8')).toBe('old');
  });

  it.each(
    [k3sRestoreAsideStep, k3sRestoreBackStep].flatMap((step) =>
      ['etcd/member/wal/0.wal', 'etcd/member/snap/db', 'state.db-wal'].map((file) => ({ step, file })),
    ),
  )('$step.name deletes no $file that has appeared since the move', async ({ step, file }) => {
    const { server, run } = onDisk();
    await run(k3sRestoreAsideStep, nothing);
    mkdirSync(dirname(join(server, 'db', file)), { recursive: true });
    writeFileSync(join(server, 'db', file), 'later writes');
    await run(step, { ...moved, hasClusterFiles: true });
    const discarded = readdirSync(server).find((name) => name.startsWith('db-discarded-')) ?? '';
    expect(readFileSync(join(server, discarded, file), 'utf8')).toBe('later writes');
    expect(readdirSync(join(server, 'db'), { recursive: true })).not.toContain('etcd/member');
  });

  it('is not moved twice, so that a server that has joined the restored cluster keeps its data', async () => {
    expect((await aside(moved)).verdict).toBe('unchanged');
    expect((await aside({ ...moved, hasClusterFiles: true }, active, at('started'))).verdict).toBe(
      'unchanged',
    );
  });

  it('is not moved while k3s runs', async () => {
    expect((await aside(nothing, failed)).verdict).toBe('change');
    expect(await aside(nothing, active)).toMatchObject({
      verdict: 'refuse',
      because: 'k3s is active',
    });
  });
});

describe('resetting etcd', () => {
  const servers = (...others: (ServerData | undefined)[]) =>
    new Map([['s1', member], ...others.map((one, index) => [`s${index + 2}`, one] as const)]);
  const emptied = dataOn.none;
  const observed = (more: object = {}) => ({
    identities: at('begun'),
    there,
    service: stopped,
    servers: servers(emptied, emptied),
    ...more,
  });
  const reset = (more: object = {}, nodes: Nodes = three, args: object = {}) =>
    planned(k3sRestoreResetStep, args, observed(more), 's1', nodes);

  it('runs k3s once with the arguments of its unit, without a token in the command line', async () => {
    const script = scriptsIn(await reset());
    expect(script).toContain(
      `k3s server --server= --cluster-reset "$@"\n}\n(exec_reset --cluster-reset-restore-path=${data}/server/db/snapshots/${snapshot})`,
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
      `--etcd-s3=false "$@"\n}\n(exec_reset --cluster-reset-restore-path=/backup/${snapshot})`,
    );
    expect(scriptsIn(await reset({}, { ...three, vars }, { isStored: true }))).toContain(
      `--cluster-reset "$@"\n}\n(exec_reset --cluster-reset-restore-path=${snapshot})`,
    );
  });

  /** Runs the script of the step with a k3s that looks for the snapshot as the real one does. */
  const onDisk = async (
    name: string,
    more: {
      env?: string;
      fails?: boolean;
      stored?: boolean;
      alarm?: 'goes' | 'stays';
      /** What k3s does while there is an alarm. */
      onAlarm?: string;
      onSuccess?: string;
      inServer?: string;
    } = {},
  ) => {
    const root = mkdtempSync(join(tmpdir(), 'fleet-restore-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const server = join(root, 'data', 'server');
    const snapshots = join(server, 'db', 'snapshots');
    for (const folder of [snapshots, join(server, 'fleet-ca-rotation')])
      mkdirSync(folder, { recursive: true });
    writeFileSync(join(server, 'token'), 'K10aa::server:new\n');
    writeFileSync(join(snapshots, 'nightly'), 'another file of the user');
    writeFileSync(join(snapshots, 'nightly.zip'), 'packed');
    writeFileSync(join(server, 'mine-s1-1700000000'), 'a copy of the user');
    utimesSync(join(server, 'mine-s1-1700000000'), 1, 1);
    writeFileSync(join(root, 'env'), more.env ?? 'K3S_TOKEN=new\n');
    if (more.alarm) writeFileSync(join(root, 'alarm'), '{"memberID":"77","alarm":"NOSPACE"}');
    writeFileSync(
      join(root, 'curl'),
      `#!/bin/sh
[ -e ${root}/etcd-runs ] || exit 7
case $* in *DEACTIVATE*'"77"'*) [ ${more.alarm} = stays ] || rm ${root}/alarm ;; *) cat ${root}/alarm; true ;; esac`,
      { mode: 0o755 },
    );
    const k3s = join(root, 'k3s');
    writeFileSync(
      k3s,
      `#!/bin/sh
for arg; do case $arg in --cluster-reset-restore-path=*) path=\${arg#*=} ;; esac; done
case $* in *listen-client-urls*) : > ${root}/etcd-runs; exec sleep 60 ;; esac
finish() { [ ! -e ${root}/alarm ] || { ${more.onAlarm ?? ':'}; }; ${more.onSuccess ?? "echo 'membership has been reset'"}; }
[ -n "$path" ] || { echo 'the repeated reset'; finish; exit; }
case $path in /*) ;; *) cp ${snapshots}/nightly.zip ${snapshots}/stored.zip; path=${snapshots}/$path ;; esac
[ -e "$path" ] || exit 1
case $path in *.zip) cp "${snapshots}$path" "${snapshots}\${path%.zip}" || exit 1; path=\${path%.zip} ;; esac
cat "$path" > ${root}/restored
cd ${server}; ${more.inServer ?? ''}
${more.fails === true ? 'exit 1' : 'mkdir -p db/etcd/member/wal; touch db/etcd/member/wal/0.wal; finish'}`,
      { mode: 0o755 },
    );
    const vars = { k3s_server_location: join(root, 'data') };
    const installed = { ...there, envPath: join(root, 'env') };
    const plan = await reset(
      { there: installed },
      { ...three, vars },
      { name, isStored: more.stored === true },
    );
    const script = withRecordIn(root, scriptsIn(plan))
      .replaceAll('/usr/local/bin/k3s', k3s)
      .replaceAll('/run/fleet', root);
    const { status, stderr } = spawnSync('sh', ['-c', script], {
      env: { PATH: `${root}:${process.env.PATH}` },
    });
    const old = join(server, 'fleet-old-tokens');
    return {
      status,
      stderr: stderr.toString(),
      restored: readFileSync(join(root, 'restored'), 'utf8'),
      snapshots: readdirSync(snapshots).sort(),
      inServer: readdirSync(server),
      aside: readdirSync(join(server, `db-before-restore-${stamp}`)).sort(),
      wasEtcdAsked: readdirSync(root).includes('etcd-runs'),
      isRecorded: readdirSync(root).includes('fleet-cluster.json'),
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

  it.each([
    ['nightly-s1-1763682000', 'cut', { fails: true }],
    ['nightly-s1-1763682000', 'data', { stored: true }],
    ['my backup.db', '0123456789abcdef\\355\\332\\014\\355', {}],
  ])('deletes the copy %s that an older k3s unpacks into server/', async (copy, content, more) => {
    const script = `printf '${content}' > '${copy}'; echo x > token`;
    const { inServer } = await onDisk('nightly.zip', { ...more, inServer: script });
    expect(inServer).not.toContain(copy);
    expect(inServer).toEqual(expect.arrayContaining(['token', 'mine-s1-1700000000']));
  });

  it.each([
    "echo 'failed to save bootstrap data: etcdserver: mvcc: database space exceeded'; exit 0",
    "echo 'panic: etcdserver: mvcc: database space exceeded'; exit 2",
    'exit 0',
  ])('disarms the alarm of a former member, and fails if it stays, when k3s does: %s', async (onAlarm) => {
    const [goes, stays] = [
      await onDisk('nightly', { alarm: 'goes', onAlarm }),
      await onDisk('nightly', { alarm: 'stays', onAlarm }),
    ];
    expect(goes).toMatchObject({ status: 0, isRecorded: true, wasEtcdAsked: true });
    expect(stays).toMatchObject({ status: 1, isRecorded: false });
    expect(stays.stderr).toMatch(/the repeated reset.*exceeds the quota/s);
  });

  it.each([
    [{}, { status: 0, wasEtcdAsked: false }],
    [{ onSuccess: 'echo done' }, { status: 0, wasEtcdAsked: true }],
    [{ onSuccess: 'exit 3' }, { status: 3, wasEtcdAsked: true }],
    [
      { fails: true, alarm: 'goes' as const },
      { status: 1, wasEtcdAsked: false },
    ],
  ])('without an alarm or a database, the exit code of k3s decides: %j', async (more, expected) => {
    expect(await onDisk('nightly', more)).toMatchObject(expected);
  });

  it('keeps the token from before the restore, because later snapshots need it', async () => {
    const { oldTokens } = await onDisk('nightly', { env: 'K3S_TOKEN=K10bb::server:old\n' });
    expect(oldTokens).toEqual(['K10aa::server:new\n']);
  });

  it.each([false, true])(
    'keeps the files of a rotation for --back, and records only a success (fails: %s)',
    async (fails) => {
      expect(await onDisk('nightly', { fails })).toMatchObject({
        aside: expect.arrayContaining(['fleet-ca-rotation', 'token']),
        isRecorded: !fails,
      });
    },
  );

  it('is refused while another server still has the old database, because there would be two clusters', async () => {
    expect(await reset({ servers: servers(emptied, member) })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/s3 still has the old database/),
    });
  });

  it('is not done twice', async () => {
    expect((await reset({ identities: at('restored') })).verdict).toBe('unchanged');
  });

  it('is refused if no restore has begun or k3s runs', async () => {
    expect((await reset({ identities: closed })).verdict).toBe('refuse');
    expect((await reset({ service: active })).verdict).toBe('refuse');
    expect((await reset({ service: failed })).verdict).toBe('change');
  });
});

describe('the beginning', () => {
  const file = { name: snapshot, sizeBytes: 7, at: new Date(0) };
  const begin = (
    identities: ObservedIdentities,
    files: readonly object[],
    args: object = {},
    local?: object,
  ) =>
    planned(k3sRestoreBeginStep, args, {
      identities,
      generation: 'new',
      spaces: new Map(),
      there,
      snapshots: { folder: `${data}/server/db/snapshots`, files },
      ...local,
    });

  it.each([
    ['no room for a write-ahead log', closed, {}, 'NO_SPACE'],
    ['a spare write-ahead log', closed, { spareLog: 64e6 }, undefined],
    ['no k3s', closed, { binary: 0 }, undefined],
    ['no room in an open restore', at('restored'), {}, undefined],
  ])('another server with %s', async (_, identities, bytesOf, code) => {
    const spaces = new Map([['s2', spaceOn(disk(10e6), { bytesOf })]]);
    const plan = await begin(identities, [file], { stamp: '20270101-000000' }, { spaces });
    expect(plan).toMatchObject(
      code ? { code, because: expect.stringContaining('s2 needs 64.0 MB') } : { verdict: 'change' },
    );
  });

  it('a version that copies the logs of etcd needs room for them', async () => {
    const spaces = new Map([['s2', spaceOn(disk(200e6), { release: mustParseVersion('v1.33.3+k3s1') })]]);
    expect(await begin(closed, [file], {}, { spaces })).toMatchObject({
      because: expect.stringContaining('s2 needs 256 MB'),
    });
  });

  it('evictions on another server are a warning', async () => {
    const spaces = new Map([['s2', spaceOn(disk(1.65e9, { sizeBytes: 32e9 }))]]);
    const plan = await begin(closed, [file], {}, { spaces });
    expect(assessed(plan.verdict === 'change' ? plan.impact : [], runningWithDefaults)).toEqual([
      expect.stringMatching(/^EVICTION_THRESHOLD.* of s2 .* with the new database/),
    ]);
  });

  it('sends a file that is missing, or differs at the same size', async () => {
    const sent = async (files: readonly object[], sha256?: string): Promise<boolean> => {
      const plan = await begin(
        closed,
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
      await planned(
        k3sRestoreBeginStep,
        { gone },
        { identities: closed, generation: 'new', spaces: new Map(), there, snapshots },
      ),
      await planned(
        k3sRestoreEndStep,
        { gone },
        { identities: at('started'), nodes: { nodes: [serverNode('s3')] }, names: new Map() },
      ),
    ];
    const [first, last] = plans.map((plan) => (plan.verdict === 'change' ? dangersOf(plan) : []));
    expect(last).toMatchObject([
      { subject: { type: 'gone-node', values: ['s3'] }, plural: 'delete the Nodes of s3' },
    ]);
    expect(first).toEqual(expect.arrayContaining([...(last ?? [])]));
  });

  it('is not repeated after it has begun', async () => {
    expect((await begin(at('restored'), [file])).verdict).toBe('unchanged');
  });

  it('is refused for an unknown snapshot', async () => {
    expect((await begin(closed, [])).verdict).toBe('refuse');
  });
});

describe('a machine that replaces an older one of the same name', () => {
  const started = (service: InUse) =>
    planned(
      k3sRestoreStartedStep,
      {},
      { hostName: { inUse: 'S1', onDisk: 'S1', hasHostnamectl: true }, service, identities: closed },
    );

  it('can join, also if k3s has rejected it: no node password of the snapshot is left', async () => {
    const plan = await started(stopped);
    expect(scriptsIn(plan)).toContain('start --no-block k3s');
    const [start, forget] = (plan.verdict === 'change' ? plan.actions.slice(-2) : []) as [Wait, Wait];
    expect(start.holds({ state: 'activating', lastLog: 'Node password rejected' })).toBe(true);
    const path = '/api/v1/namespaces/kube-system/secrets';
    const listed = (uid: string) => {
      const names = ['s1.node-password.k3s', 'k3s-serving', 'b.node-password.k3s'];
      return readFrom(
        { [path]: names.map((name) => ({ metadata: { name, uid: name + uid } })) },
        forget.fact,
      );
    };
    expect(forget.holds({ unavailable: 'refused' })).not.toBe(true);
    expect(forget.holds(await listed('old'))).not.toBe(true);
    expect(forget.retry?.(await listed('old'))).toMatchObject([
      ['s1', 'b'].map((name) => ({ method: 'DELETE', path: `${path}/${name}.node-password.k3s` })),
    ]);
    expect(forget.holds(await listed('new'))).toBe(true);
  });

  it('is not started twice', async () => {
    expect(scriptsIn(await started({ ...stopped, state: 'activating' }))).not.toContain('start --no-block');
    expect(await started(active)).toMatchObject({
      actions: [{ does: 'delete the node passwords of the snapshot' }],
    });
    expect(await started({ ...stopped, state: 'activating' })).toMatchObject({
      does: ['wait for k3s to start', 'delete the restored node passwords'],
    });
  });
});

describe('fleet up', () => {
  const over = (identities: ObservedIdentities) => planned(k3sRestoreOverStep, {}, { identities }, 's2');

  it('an interrupted restore is refused, with the ways to finish it', async () => {
    expect(await over(at('begun'))).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringContaining('fleet snapshot restore --back'),
    });
    // The others can now join the restored server.
    expect((await over(at('started'))).verdict).toBe('unchanged');
    expect((await over(closed)).verdict).toBe('unchanged');
  });
});

describe('going back', () => {
  const back = (state: ServerData, identities = at('begun')) =>
    planned(k3sRestoreBackStep, {}, { service: stopped, identities: withMove(identities, state) });

  it.each<[string, ServerData, ObservedIdentities, object]>([
    ['a database that was moved aside', moved, at('begun'), { verdict: 'change', does: undefined }],
    ['a database that is still in place', nothing, at('begun'), { does: ['cancel the restore'] }],
    ['no database', moved, at('begun', { isOnEmpty: true }), { does: ['move the restored data aside'] }],
    ['no open restore', moved, closed, { verdict: 'unchanged' }],
    ['another open restore', moved, at('begun', { stamp: '20261122-000000' }), { verdict: 'unchanged' }],
    ['a restore that has started', moved, at('started'), { verdict: 'refuse' }],
  ])('the plan for a server with %s', async (_case, state, identities, plan) => {
    expect(await back(state, identities)).toMatchObject(plan);
  });
});
