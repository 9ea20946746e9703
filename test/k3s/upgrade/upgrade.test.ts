import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { raw, type ShellScript } from '../../../src/core/shell.ts';
import type { Run } from '../../../src/engine/action.ts';
import { commandExited } from '../../../src/engine/error-codes.ts';
import type { Task } from '../../../src/engine/play.ts';
import type { AnyChange } from '../../../src/engine/step.ts';
import { k3sDrainStep, k3sUncordonStep } from '../../../src/k3s/drain/drain-steps.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import { configPartsFolder, type Kept, kept as keptFact } from '../../../src/k3s/facts/kept.ts';
import { keptQuotaBytes } from '../../../src/k3s/facts/kept-config.ts';
import type { K3sNode, K3sNodes } from '../../../src/k3s/facts/nodes.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { startFailed, startTimedOut } from '../../../src/k3s/node/error-codes.ts';
import { pinNodeName } from '../../../src/k3s/node/registered-name.ts';
import { summarizeChange } from '../../../src/k3s/operation/summarize-change.ts';
import type { BarePod } from '../../../src/k3s/pods/bare-pods.ts';
import { k3sOtherRoleStep } from '../../../src/k3s/removal/other-role.ts';
import { fleetConfigPath, keptFolder } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sSavedBeforeStep } from '../../../src/k3s/snapshots/before-upgrade.ts';
import { k3sFailedStep } from '../../../src/k3s/upgrade/failed.ts';
import { k3sKeepStep } from '../../../src/k3s/upgrade/keep.ts';
import { k3sRollbackStep } from '../../../src/k3s/upgrade/rollback.ts';
import { MovedRoot } from '../node/moved-root.ts';
import {
  actionsIn,
  decided,
  type Nodes,
  nodesOf,
  phraseOf,
  scriptsIn,
  settled,
} from '../rules/inventory-of.ts';
import {
  agentNode as agent,
  dataOn,
  member,
  noConfigFiles,
  noData,
  serverNode as node,
  onlyCredentials,
  plainInstallation,
  running,
  uninitialized,
} from '../rules/seen-of.ts';

const old = 'v1.33.4+k3s1';
const next = 'v1.34.1+k3s1';

const named = (inUse: string) => ({ inUse, onDisk: inUse, hasHostnamectl: true });
const told = (...nodes: readonly K3sNode[]): K3sNodes => ({ nodes });

describe('draining', () => {
  const nodes = { agents: ['a1'] };
  const drain = async (
    observed: {
      own?: Partial<K3sNode>;
      others?: readonly K3sNode[];
      wanted?: string;
      service?: InUse;
      vars?: Record<string, unknown>;
      bare?: readonly BarePod[];
    } = {},
    args: { reboot?: boolean } = {},
  ) => {
    const view = (await nodesOf({ ...nodes, vars: observed.vars ?? {} }))('a1');
    const all = {
      hostName: named('a1'),
      service: observed.service ?? running,
      ...(args.reboot === true ? {} : { wanted: mustParseVersion(observed.wanted ?? next) }),
      nodes: new Map([['s1', told(agent('a1', observed.own), ...(observed.others ?? [node('s1')]))]]),
      barePods: new Map([['s1', observed.bare ?? []]]),
      records: new Map(),
    };
    return { plan: decided(k3sDrainStep, all, view, args), all, view };
  };

  it('precedes another minor version, runs on a server, and is done once', async () => {
    const { plan, all, view } = await drain();
    expect(plan).toMatchObject({
      verdict: 'change',
      actions: [
        { kind: 'wait', host: 's1', isPreparation: true },
        { kind: 'request', what: 'cordon a1', host: 's1', isPreparation: true },
        { kind: 'wait', host: 's1', isPreparation: true },
        { kind: 'run', what: 'drain a1', host: 's1', subject: { type: 'node-drain', values: ['a1'] } },
        { kind: 'request', what: 'mark a1 as drained', host: 's1', isPreparation: true },
      ],
    });
    expect(phraseOf(k3sDrainStep, plan)).toBe('drained the node');
    expect(settled(k3sDrainStep, all, view).verdict).toBe('unchanged');
  });

  it.each<[string, Parameters<typeof drain>[0], RegExp]>([
    ['the release that is wanted runs', { own: { version: next } }, /v1\.34\.1\+k3s1 runs/],
    ['another patch is wanted', { wanted: 'v1.33.9+k3s1' }, /pods keep running/],
    ['drain is off', { vars: { drain: false } }, /off/],
    ['only servers are to be', { vars: { drain: 'servers' } }, /does not include agents/],
    ['nobody could take its pods', { others: [node('s1', { unschedulable: true })] }, /no other node/],
    ['it is alone', { others: [] }, /no other node/],
    ['its kubelet is away', { own: { ready: false } }, /not Ready/],
    ['it does not run', { service: { ...running, state: 'failed' } }, /does not run/],
  ])('is left out where %s', async (_case, observed, because) => {
    expect((await drain(observed)).plan).toMatchObject({
      verdict: 'unchanged',
      because: expect.stringMatching(because),
    });
  });

  it.each(['agents', 'all', true])('also precedes another patch with drain: %s', async (word) => {
    expect((await drain({ wanted: 'v1.33.9+k3s1', vars: { drain: word } })).plan.verdict).toBe('change');
  });

  it.each(['minor', 'agents', 'all', true])('precedes a reboot with drain: %s', async (word) => {
    const { plan, all, view } = await drain({ vars: { drain: word } }, { reboot: true });
    expect(plan).toMatchObject({ verdict: 'change', because: 'its pods are evicted before the reboot' });
    expect(settled(k3sDrainStep, all, view, { reboot: true }).verdict).toBe('unchanged');
  });

  it.each([false, 'servers'])('does not precede a reboot with drain: %s', async (word) => {
    expect((await drain({ vars: { drain: word } }, { reboot: true })).plan.verdict).toBe('unchanged');
  });

  it('names the pods that are lost for good', async () => {
    const bare = [
      { node: 'a1', name: 'default/debug' },
      { node: 's1', name: 'default/other' },
    ];
    expect((await drain({ bare, vars: { drain_force: true } })).plan).toMatchObject({
      warning: {
        code: 'DRAIN_DELETES_PODS',
        message: expect.stringMatching(/deletes default\/debug permanently/),
      },
    });
  });

  it('with drain_force does not begin while the pods cannot be listed', async () => {
    const { all, view } = await drain({ vars: { drain_force: true } });
    const unlisted = { ...all, barePods: new Map([['s1', undefined]]) };
    expect(decided(k3sDrainStep, unlisted, view)).toMatchObject({ verdict: 'refuse' });
  });

  const requestsIn = (plan: object): string =>
    JSON.stringify((plan as AnyChange).actions.filter(({ kind }) => kind === 'request'));

  it('marks its cordon in the same request', async () => {
    expect(requestsIn((await drain()).plan)).toContain(
      '{"metadata":{"annotations":{"fleet.k3s/cordoned-by":"fleet"}},"spec":{"unschedulable":true}}',
    );
  });

  it('keeps the cordon of somebody else', async () => {
    const { plan, all, view } = await drain({ own: { unschedulable: true } });
    expect(requestsIn(plan)).not.toContain('"unschedulable"');
    const after = (plan as unknown as { after: { nodes: typeof all.nodes } }).after.nodes;
    const drained = agentIn(after);
    expect(drained).toMatchObject({ unschedulable: true, cordonedByFleet: false, drainedFor: next });
    const uncordon = decided(k3sUncordonStep, { hostName: named('a1'), nodes: after }, view);
    expect(requestsIn(uncordon)).not.toContain('unschedulable');
    expect(uncordon).toMatchObject({ after: { nodes: expect.anything() } });
    expect(agentIn((uncordon as unknown as { after: { nodes: typeof after } }).after.nodes)).toMatchObject({
      unschedulable: true,
      drainedFor: undefined,
    });
  });

  it.each([
    [{}, ['--ignore-daemonsets', '--timeout=300s', '--delete-emptydir-data'], ['--force']],
    [
      { drain_timeout: 40, drain_force: true, drain_delete_emptydir: false },
      ['--timeout=40s', '--force'],
      ['--delete-emptydir-data'],
    ],
  ])('is asked for as %j says', async (vars, has, hasNot) => {
    const words = scriptsIn((await drain({ vars })).plan).split(/\s+/);
    for (const word of has) expect(words).toContain(word);
    for (const word of hasNot) expect(words).not.toContain(word);
  });

  it('is valid shell code', async () => {
    const { status, stderr } = spawnSync('sh', ['-n'], { input: scriptsIn((await drain()).plan) });
    expect(String(stderr)).toBe('');
    expect(status).toBe(0);
  });

  function agentIn(nodes: ReadonlyMap<string, K3sNodes>): K3sNode | undefined {
    const first = nodes.get('s1');
    return first !== undefined && 'nodes' in first
      ? first.nodes.find(({ name }) => name === 'a1')
      : undefined;
  }
});

describe('uncordoning', () => {
  const uncordon = async (own: Partial<K3sNode>) => {
    const view = (await nodesOf({ agents: ['a1'] }))('a1');
    return decided(
      k3sUncordonStep,
      { hostName: named('a1'), nodes: new Map([['s1', told(node('s1'), agent('a1', own))]]) },
      view,
    );
  };

  it('repairs the cordon of an interrupted run', async () => {
    expect(actionsIn(await uncordon({ unschedulable: true, cordonedByFleet: true })).join()).toMatch(
      /uncordon a1/,
    );
  });

  it('says so if it only removes the annotation', async () => {
    const summaryOf = async (own: Partial<K3sNode>) => {
      const change = (await uncordon({ unschedulable: true, drainedFor: next, ...own })) as AnyChange;
      return summarizeChange({ task: { step: k3sUncordonStep } as Task, args: {}, change });
    };
    expect(await summaryOf({})).toEqual({
      imperative: "remove fleet's drain annotation",
      past: "removed fleet's drain annotation",
    });
    expect(await summaryOf({ cordonedByFleet: true })).toMatchObject({ aroundHosts: { verb: 'uncordon' } });
  });

  it('keeps the cordon of somebody else, and nodes that accept pods', async () => {
    expect((await uncordon({ unschedulable: true })).verdict).toBe('unchanged');
    expect((await uncordon({})).verdict).toBe('unchanged');
  });
});

const keep = async (service: InUse, found: Kept | undefined) =>
  decided(k3sKeepStep, { service, kept: found, records: new Map() }, (await nodesOf())('s1'));

/** Only root may change the owner. */
const saveScript = async () => raw(`chown() { :; }\n${scriptsIn(await keep(running, undefined))}`);

describe('the files with which k3s runs well', () => {
  const kept: Kept = { version: old, invocation: 'before', differs: [] };
  it('are saved once, and again after a start with others', async () => {
    const restarted = { ...running, invocation: 'after' };
    expect((await keep(running, undefined)).verdict).toBe('change');
    expect((await keep(running, kept)).verdict).toBe('unchanged');
    expect((await keep(restarted, { ...kept, differs: ['/usr/local/bin/k3s'] })).verdict).toBe('change');
  });

  it.each([
    ['with', { [fleetConfigPath]: '' }],
    ['without', {}],
  ])('are the same before and after the node name is pinned, %s other settings', async (_, settings) => {
    const save = await saveScript();
    const savedAfter = (...scripts: ShellScript[]) => {
      const host = new MovedRoot({
        '/usr/local/bin/k3s': '',
        '/etc/systemd/system/k3s.service': '',
        ...settings,
      });
      for (const script of [...scripts, save])
        expect(host.run(script)).toMatchObject({ code: 0, stderr: '' });
      return readdirSync(host.path(`${keptFolder}/a/files${host.root}`), { recursive: true }).sort();
    };
    expect(savedAfter()).toEqual(savedAfter(pinNodeName('s1').script));
  });

  it('stay saved if a file was deleted that the running process has read', async () => {
    const without = { ...kept, differs: ['/etc/systemd/system/k3s.service.env'] };
    expect((await keep(running, without)).verdict).toBe('unchanged');
    expect((await keep({ ...running, invocation: '' }, { ...without, invocation: '' })).verdict).toBe(
      'change',
    );
  });

  it('are not saved before k3s has read them', async () => {
    const waiting = { ...running, newerThanStart: ['/etc/rancher/k3s/config.yaml'] };
    expect((await keep(waiting, { ...kept, differs: ['/etc/rancher/k3s/config.yaml'] })).verdict).toBe(
      'unchanged',
    );
    expect((await keep({ ...running, state: 'activating' }, undefined)).verdict).toBe('unchanged');
  });

  it('will be saved again if a plan predicts a start with others', async () => {
    expect(await keep({ ...running, readAnew: ['/usr/local/bin/k3s'] }, kept)).toMatchObject({
      verdict: 'change',
      because: 'k3s will run with other files than the saved ones',
    });
    expect((await keep({ ...running, readAnew: [] }, kept)).verdict).toBe('unchanged');
  });
});

describe('putting back', () => {
  const kept: Kept = {
    version: old,
    invocation: 'before',
    differs: ['/usr/local/bin/k3s', '/etc/rancher/k3s/config.yaml'],
  };
  const withData = {
    data: member,
    keptConfig: 'cluster-init: true',
    keptQuotaBytes: 2 ** 31,
    etcd: undefined,
  };
  const rollback = async (service: InUse, found: Kept | undefined, ready = false) =>
    decided(
      k3sRollbackStep,
      {
        ...withData,
        service,
        kept: found,
        hostName: named('s1'),
        nodes: new Map([['s1', told(node('s1', { ready }))]]),
      },
      (await nodesOf())('s1'),
    );
  const dead: InUse = { ...running, state: 'failed', invocation: 'after' };

  it('are restored, and the step waits until the node is ready', async () => {
    const plan = await rollback(dead, kept);
    expect(actionsIn(plan).join('\n')).toMatch(/put back .*\n.*restart k3s\n.*k3s to start\n.*a voter/);
    expect(scriptsIn(plan)).toContain('touch "$temporary"');
  });

  const refusedJoin = { data: onlyCredentials };
  it.each<[string, object, string, string?]>([
    ['whose join was refused', refusedJoin, 'unchanged'],
    ['whose own config has cluster-init', { ...refusedJoin, keptConfig: '' }, 'unchanged'],
    ['that has only named its new member', { data: uninitialized }, 'unchanged'],
    ['that was wiped', { data: noData }, 'unchanged'],
    ['with a tombstone', { data: { ...noData, state: 'removed' } }, 'unchanged'],
    ['with its etcd data', {}, 'change'],
    ['that still has SQLite', { data: dataOn.sqlite }, 'change'],
    ['that would join', { ...refusedJoin, keptConfig: 'server: https://10.0.0.2:6443' }, 'change'],
    ['with an external database', refusedJoin, 'change', 'datastore-endpoint: http://db:2379'],
    ['without etcd', refusedJoin, 'change', 'disable-etcd: true'],
  ])('creates no second cluster on a server %s', async (_name, facts, verdict, config = '') => {
    const host = (await nodesOf({ servers: ['s1', 's2', 's3'], vars: { server_config_yaml: config } }))('s1');
    const observed = { ...withData, service: dead, kept, hostName: named('s1'), nodes: new Map(), ...facts };
    expect(decided(k3sRollbackStep, observed, host).verdict).toBe(verdict);
  });

  it.each([
    ['raised for a full etcd', 2000, { fault: 'full' }, 'unchanged'],
    ['raised for an etcd that has disarmed its alarms', 2000, { sizeBytes: 2100 }, 'unchanged'],
    ['raised in time', 2000, { sizeBytes: 1900 }, 'change'],
    ['lowered too far', 8000, { fault: 'full' }, 'change'],
    ['left as it is', 4000, { fault: 'full' }, 'change'],
  ])('returns to no quota that etcd exceeds: %s', async (_name, keptQuotaBytes, etcd, verdict) => {
    const vars = { server_config_yaml: 'etcd-arg: [quota-backend-bytes=4000]' };
    const observed = { ...withData, service: dead, kept, hostName: named('s1'), nodes: new Map() };
    const host = (await nodesOf({ vars }))('s1');
    expect(decided(k3sRollbackStep, { ...observed, keptQuotaBytes, etcd }, host).verdict).toBe(verdict);
  });

  it.each([
    ['etc/rancher/k3s/config.yaml', 'etcd-arg: [quota-backend-bytes=2000]', 2000],
    ['etc/rancher/k3s/config.yaml', '# etcd-arg: [quota-backend-bytes=2000]', 2 ** 31],
    ['etc/rancher/k3s/config.yaml.d/own.yaml', 'etcd-arg:\n  - "quota-backend-bytes=-1"', Infinity],
    ['etc/systemd/system/k3s.service', "\t'--etcd-arg=quota-backend-bytes=3000' \\", 3000],
  ])('reads the saved quota from %s: %j', (path, text, bytes) => {
    const host = new MovedRoot({ [`${keptFolder}/current`]: 'a', [`${keptFolder}/a/files/${path}`]: text });
    expect(host.ask(keptQuotaBytes)).toBe(bytes);
  });

  const binary = '/usr/local/bin/k3s';
  it.each<[Partial<Kept>, string]>([
    [{ differs: [binary] }, `rolled back k3s to ${old}`],
    [{}, `rolled back k3s to ${old} with its previous configuration`],
    [{ differs: [binary], isSameVersion: true }, 'rolled back the binary of k3s'],
    [{ differs: ['/etc/rancher/k3s/config.yaml'] }, 'rolled back the configuration of k3s'],
    [{ differs: ['/etc/systemd/system/k3s.service'] }, 'rolled back the arguments of k3s'],
    [
      { differs: ['/etc/rancher/k3s/k3s.env', '/etc/init.d/k3s'] },
      'rolled back the arguments and environment of k3s',
    ],
    [{ differs: ['/etc/rancher/k3s/registries.yaml'] }, 'rolled back the registries of k3s'],
  ])('has a summary for %j', async (found, phrase) => {
    expect(phraseOf(k3sRollbackStep, await rollback(dead, { ...kept, ...found }))).toBe(phrase);
  });

  it.each([
    [old, true],
    [next, undefined],
  ])('compares the version of a replaced binary, %s', (installed, isSame) => {
    const folder = '/usr/local/lib/fleet/k3s-kept';
    const host = new MovedRoot({
      [binary]: `echo k3s version ${installed}`,
      [`${folder}/current`]: 'a',
      [`${folder}/a/role`]: 'server',
      [`${folder}/a/version`]: old,
    });
    const found = host.ask(keptFact('server', '/etc/systemd/system'));
    expect([found?.differs, found?.isSameVersion]).toEqual([[binary], isSame]);
  });

  const log = { messages: ['a line of the log'] };
  const exited = (logged: string) =>
    startFailed({ stage: 'started', failure: { hasExited: true, logged }, log });

  it.each([
    [exited('first'), 'k3s failed to start\nk3s exited: first'],
    [exited('second'), 'k3s failed to start'],
    [startTimedOut({ seconds: 9, what: 'k3s', reason: 'slow', log }), 'waited 9 s for k3s: slow'],
    [
      commandExited({ what: 'install', status: 1, output: 'a\nb' }),
      'install failed with exit status 1:\na\nb',
    ],
  ])('reports the first failure if k3s fails again: %#', async (rescued, original) => {
    const observed = { ...withData, service: dead, kept, hostName: named('s1'), nodes: new Map() };
    const host = { ...(await nodesOf())('s1'), rescued };
    const plan = decided(k3sRollbackStep, observed, host, { failure: rescued.message });
    const wait =
      plan.verdict === 'change' ? plan.actions.find((action) => action.kind === 'wait') : undefined;
    expect(wait?.fault?.('', exited('second')).message).toBe(
      `the previous files were restored, but ${exited('second').message}\nthe change had failed: ${original}`,
    );
  });

  it.each([
    ['has not read', { ...running, newerThanStart: [fleetConfigPath] }, false],
    ['has read', { ...running, invocation: 'after', newerThanStart: [fleetConfigPath] }, true],
  ])('makes a restart due only if needed, when a file goes that k3s %s', async (_, service, isDue) => {
    const host = new MovedRoot({ '/usr/local/bin/k3s': '', '/run/started': '' });
    utimesSync(host.path('/run/started'), 1e9, 1e9);
    host.run(await saveScript());
    host.run(raw(`mkdir -p ${configPartsFolder}; touch ${fleetConfigPath}`));
    const plan = (await rollback(service, { ...kept, differs: [fleetConfigPath] })) as AnyChange;
    expect(host.run((plan.actions[0] as Run).script)).toMatchObject({ code: 0, stderr: '' });
    expect(readdirSync(host.path(configPartsFolder))).toEqual([]);
    expect(host.run(raw(`find ${configPartsFolder} -newer /run/started`)).stdout !== '').toBe(isDue);
  });

  it('are restored without a restart if the process is still the same', async () => {
    const plan = await rollback({ ...running, newerThanStart: ['/usr/local/bin/k3s'] }, kept);
    expect(actionsIn(plan)).toHaveLength(1);
    expect(scriptsIn(plan)).not.toContain('touch "$temporary"');
  });

  it.each<[string, InUse, Kept | undefined, boolean]>([
    ['nothing was kept', dead, undefined, false],
    ['nothing was changed', dead, { ...kept, differs: [] }, false],
    ['the node is well', { ...running, invocation: 'after' }, kept, true],
  ])('is left out where %s', async (_case, service, found, ready) => {
    expect((await rollback(service, found, ready)).verdict).toBe('unchanged');
  });
});

describe('the end of a failed change', () => {
  const error = {
    code: 'WAIT_TIMED_OUT',
    message: 'waited 9 s for k3s to start',
    fix: 'Look.',
    step: 'k3s_service',
  } as const;
  const failed = async (rollback: unknown) =>
    k3sFailedStep.plan({}, { error, rollback }, (await nodesOf())('s1'));

  it('is the original error if nothing was restored', async () => {
    for (const rollback of [undefined, {}, { changed: false }, { skipped: true, changed: false }]) {
      expect(await failed(rollback)).toEqual({
        verdict: 'refuse',
        because: error.message,
        fix: error.fix,
        code: error.code,
        origin: { step: 'k3s_service' },
      });
    }
  });

  it('names what was restored, why, and where the rejected files are', async () => {
    const refused = await failed({
      changed: true,
      put_back: ['/usr/local/bin/k3s', '/etc/rancher/k3s/config.yaml'],
      version: old,
    });
    expect(refused).toMatchObject({ verdict: 'refuse', code: 'ROLLED_BACK' });
    expect(JSON.stringify(refused)).toMatch(/waited 9 s.*rejected/s);
  });
});

describe('a backup before an upgrade', () => {
  const save = async (
    observed: {
      data?: ServerData;
      /** Oldest first. */
      files?: readonly string[];
      api?: K3sNodes;
      wanted?: string;
    },
    nodes: Nodes = { servers: ['s1', 's2', 's3'] },
  ) => {
    const view = (await nodesOf(nodes))('s1');
    const folder = (names: readonly string[] = []) => ({
      folder: '/snapshots',
      files: names.map((name, index) => ({ name, sizeBytes: 1, at: new Date(index) })),
    });
    const all = {
      hostName: named('s1'),
      wanted: mustParseVersion(observed.wanted ?? next),
      servers: new Map([['s1', observed.data ?? member]]),
      binary: { machine: 'x86_64', version: mustParseVersion(old) },
      nodes: new Map([['s1', observed.api ?? told(node('s1'))]]),
      snapshots: new Map([[observed.data?.database === 'sqlite' ? 's1' : 's2', folder(observed.files)]]),
    };
    return { plan: decided(k3sSavedBeforeStep, all, view), all, view };
  };

  it('is one snapshot for all servers of a plan', async () => {
    const { plan, all, view } = await save({});
    expect(scriptsIn(plan)).toMatch(/ etcd-snapshot save .* --name fleet-before-v1\.34\.1-k3s1\)$/m);
    expect(settled(k3sSavedBeforeStep, all, view).verdict).toBe('unchanged');
    expect((await save({ wanted: old })).plan.verdict).toBe('unchanged');
  });

  const earlier = 'fleet-before-v1.34.1-k3s1-s2-1';
  const api = told(node('s1'), node('s2', { version: next }));
  const down = { unavailable: 'refused' };
  const stoppedSqlite = { ...dataOn.sqlite, running: false };
  it.each<[string, Parameters<typeof save>[0], string]>([
    ['another server has been upgraded after it', { api, files: [earlier] }, 'unchanged'],
    ['it is from an earlier attempt', { files: [earlier] }, 'change'],
    ['some servers went back since', { api, files: [earlier, 'fleet-before-v1.33.4-k3s1-s1-2'] }, 'change'],
    ['it is one of SQLite', { api, files: [`${earlier}.sqlite.tar`] }, 'change'],
    ['it is for another version', { api, files: ['fleet-before-v1.34.1-k3s10-s2-1'] }, 'change'],
    ['the server has no Node', { api: told(node('s2')) }, 'change'],
    ['etcd has no quorum', { api: down }, 'unchanged'],
    ['a server with SQLite is stopped', { data: stoppedSqlite, api: down }, 'change'],
    ['it has stopped in this upgrade', { data: stoppedSqlite, files: [earlier] }, 'unchanged'],
    [
      'that upgrade was rolled back',
      { data: stoppedSqlite, files: [earlier, 'before-rollback-1-s1-2'] },
      'change',
    ],
    ['the server is stopped', { data: { ...member, running: false } }, 'unchanged'],
  ])('is saved anew or not, if %s', async (_, observed, verdict) => {
    expect((await save(observed)).plan.verdict).toBe(verdict);
  });

  it.each([
    ['false', 1],
    ['true', 1],
    ['touch fleet-before-v1.34.1-k3s1-s1-2', 0],
  ])('of etcd needs a new file: with %j as k3s, its status is %i', async (k3s, status) => {
    const cwd = mkdtempSync(join(tmpdir(), 'fleet-snapshots-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, earlier), '');
    const input = scriptsIn((await save({})).plan)
      .replace(/^exec .* etcd-snapshot save .*$/gm, `${k3s})`)
      .replaceAll('/var/lib/rancher/k3s/server/db/snapshots', cwd);
    expect(spawnSync('sh', { input, cwd }).status).toBe(status);
  });

  it('is a snapshot of SQLite, also before it becomes etcd', async () => {
    const sqlite = dataOn.sqlite;
    const one = { servers: ['s1'] };
    expect(scriptsIn((await save({ data: sqlite }, one)).plan)).toContain('fleet-before-v1.34.1-k3s1-s1"-$(');
    expect((await save({ data: sqlite, wanted: old }, one)).plan.verdict).toBe('unchanged');
    expect(scriptsIn((await save({ data: sqlite, wanted: old })).plan)).toContain('fleet-before-etcd-s1"-$(');
    const saved = await save({ data: sqlite, wanted: old, files: ['fleet-before-etcd-s1-1.sqlite.tar'] });
    expect(saved.plan.verdict).toBe('change');
  });

  it('of an external database is left to the user', async () => {
    expect((await save({ data: dataOn.external })).plan).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'EXTERNAL_DATASTORE' },
    });
  });

  it('lets k3s continue however the copy ends', async () => {
    const script = scriptsIn((await save({ data: dataOn.sqlite }, { servers: ['s1'] })).plan);
    expect(script.indexOf('kill -CONT')).toBeLessThan(script.indexOf('kill -STOP'));
    expect(spawnSync('sh', ['-n'], { input: script }).status).toBe(0);
  });
});

describe('a host with the other role', () => {
  const leave = async (on: string, nodes: Nodes, others: readonly K3sNode[], there = {}) => {
    const view = (await nodesOf(nodes))(on);
    const servers = (nodes.servers ?? []).filter((name) => name !== on);
    const observed = {
      records: new Map(),
      there: { otherRole: true, otherUnits: ['/etc/systemd/system/k3s.service'], ...there },
      former: plainInstallation,
      ...noConfigFiles,
      service: running,
      data: { ...noData, running: true, hostName: on },
      traces: { ...noTraces, serverUninstaller: true, paths: ['/etc/rancher/k3s'] },
      saved: new Map(),
      hostName: named(on),
      nodes: new Map(servers.map((name) => [name, told(...others)])),
    };
    return decided(k3sOtherRoleStep, observed, view);
  };

  it('leaves the cluster before k3s is removed from it', async () => {
    const shown = actionsIn(
      await leave('a1', { servers: ['s1', 's2', 's3'], agents: ['a1'] }, [
        node('s1'),
        node('s2'),
        node('s3'),
        node('a1'),
      ]),
    ).join('\n');
    expect(shown).toMatch(
      /drain a1[\s\S]*stop k3s[\s\S]*delete the node a1[\s\S]*k3s-uninstall\.sh[\s\S]*\/etc\/rancher\/k3s/,
    );
  });

  it('gives the reason for its dangers', async () => {
    const plan = await leave(
      'a1',
      { servers: ['s1', 's2'], agents: ['a1'] },
      ['s1', 's2', 'a1'].map((name) => node(name)),
    );
    expect(plan).toMatchObject({
      dangers: [
        { what: expect.stringMatching(/role of a1: .* with the agents, but it has \S+\/k3s\.service/) },
      ],
    });
    expect(actionsIn(plan).join()).toContain('its node password, to join again as an agent');
  });

  it('is refused if it has the unit of its own role too', async () => {
    const plan = await leave('a1', { servers: ['s1'], agents: ['a1'] }, [node('s1'), agent('a1')], {
      args: ['agent'],
    });
    expect(plan).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringContaining('disable --now k3s.service'),
    });
  });

  it('is left alone if it already has its role', async () => {
    expect((await leave('a1', { agents: ['a1'] }, [node('s1')], { otherRole: false })).verdict).toBe(
      'unchanged',
    );
  });

  it.each<[string, readonly K3sNode[]]>([
    ['the quorum would be lost', [node('s1'), node('s2', { ready: false }), node('a1')]],
    ['it is the last server', [agent('s1'), node('a1')]],
  ])('is refused where %s', async (_case, others) => {
    const plan = await leave('a1', { servers: ['s1', 's2'], agents: ['a1'] }, others);
    expect(plan).toMatchObject({ verdict: 'refuse', fix: expect.stringMatching(/old group/) });
  });
});
