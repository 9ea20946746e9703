import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { wordedForLibrary } from '../../../src/core/declare-error.ts';
import { asFleetErrors, FleetError } from '../../../src/core/errors.ts';
import { slowHostAdvice } from '../../../src/core/timeout-factor.ts';
import type { Wait } from '../../../src/engine/action.ts';
import { waitUntilHolds } from '../../../src/engine/facts/wait.ts';
import type { RolloutRun } from '../../../src/engine/waves.ts';
import { stopsRollout } from '../../../src/k3s/rollout/gated-waves.ts';
import { repairOrder } from '../../../src/k3s/workloads/changed-nodes.ts';
import type { Disruption } from '../../../src/k3s/workloads/disruption.ts';
import { editOf } from '../../../src/k3s/workloads/edits.ts';
import { nodeCheckFailed, workloadsUnchecked } from '../../../src/k3s/workloads/error-codes.ts';
import { rolloutRecord } from '../../../src/k3s/workloads/facts/rollout-record.ts';
import { changedNodes, whyNotChange } from '../../../src/k3s/workloads/gate-state.ts';
import { type GateOptions, WorkloadGate } from '../../../src/k3s/workloads/workload-gate.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { answering } from '../../engine/answering-host.ts';
import { inShell, readFrom } from '../../kubernetes/api-with.ts';
import {
  app,
  type Cells,
  crashing,
  longhornVolume,
  node,
  pressure,
  readState,
  servedOf,
  starting,
  stateOf,
  unschedulable,
} from './objects.ts';

const [healthy, harmed] = [app(['a', 'b']), app([crashing('a'), 'b'])];
const [from, to] = ['v1.33.9+k3s1', 'v1.33.10+k3s1'];
const restart = (name: string, more: Partial<Disruption> = {}): Disruption => ({
  host: name,
  node: name,
  drains: 'no',
  reboots: false,
  changesRole: false,
  ...more,
});
const upgrade = (name: string) => restart(name, { drains: 'yes', upgrade: { from, to } });
const back = (name: string) => restart(name, { drains: 'yes', upgrade: { from: to, to: from } });
const unavailable = { code: 'WORKLOAD_UNAVAILABLE' };

/** Two servers. Every wait reaches its deadline after one poll. */
class Cluster {
  /** `undefined` while the API is down. */
  objects: Cells[] | undefined = healthy;
  readonly files = new Map<string, string>();
  readonly off = new Set<string>();
  readonly warnings: string[] = [];
  readonly scripts: string[] = [];
  lastFix: string | undefined;
  lastWait: Wait | undefined;
  beforeLock = (): void => {};

  /** As a run that upgraded `a` and harmed `web` has left it, in format 1. */
  static afterFailure(): Cluster {
    const cluster = new Cluster();
    cluster.files.set('s2', readFileSync(new URL('rollout-record-1.json', import.meta.url), 'utf8'));
    cluster.objects = harmed;
    return cluster;
  }

  async gate(options: Partial<GateOptions> = {}): Promise<WorkloadGate> {
    const ask: RolloutRun['ask'] = async (host, fact) => {
      if (this.off.has(host)) return undefined;
      if (fact.key === rolloutRecord.key)
        return inShell(fact).parse({ stdout: this.files.get(host) ?? 'absent\n', stderr: '', code: 0 });
      const down = { '/api/v1/nodes': new ApiFailure('refused') };
      return readFrom({ ...servedOf(this.objects ?? []), ...(this.objects === undefined ? down : {}) }, fact);
    };
    const run: RolloutRun = {
      isPlan: false,
      plays: [],
      signal: new AbortController().signal,
      announceWait: () => () => {},
      lock: async () => this.beforeLock(),
      failureOf: () => undefined,
      warn: ({ code, fix }) => {
        if (!this.warnings.includes(code)) this.warnings.push(code);
        this.lastFix = fix;
      },
      ask,
      askAgain: ask,
      perform: async (host, actions) => {
        if (this.off.has(host)) return new FleetError({ code: 'CONNECTION_LOST', message: 'off' });
        for (const action of actions) {
          if (action.kind === 'write') this.files.set(host, String(action.content));
          else if (action.kind === 'remove') this.files.delete(host);
          else this.scripts.push(action.kind === 'run' ? action.script.text : JSON.stringify(action.writes));
        }
        return undefined;
      },
      wait: async ({ wait, askedOn }) => {
        this.lastWait = wait;
        const { session } = answering({ [wait.fact.key]: [await ask(askedOn, wait.fact)] });
        await waitUntilHolds({ ...wait, deadlineMs: 0 }, session, new AbortController().signal, () => {});
      },
    };
    const settings = { workloadExempt: [], workloadSurge: true, workloadTimeoutS: 600 };
    const gate = await WorkloadGate.open(run, {
      watchS: 20,
      command: 'up',
      servers: ['s1', 's2'],
      settings,
      acceptsLosses: false,
      ...options,
    });
    await gate.lock();
    return gate;
  }

  /** Takes a wave through the gate. @param after the objects once its nodes are Ready again */
  async wave(gate: WorkloadGate, wave: Disruption[], after: Cells[] | undefined): Promise<void> {
    if (!gate.admits(wave, await gate.observe())) await gate.awaitTurn(wave);
    await gate.begin(wave);
    this.objects = after;
    await gate.settle(wave);
  }

  async admits(one: Disruption, options?: Partial<GateOptions>): Promise<boolean> {
    const gate = await this.gate(options);
    return gate.admits([one], await gate.observe());
  }

  patched(): string[] {
    const patches = this.scripts.join().matchAll(/nodes\/(\w+).*?"unschedulable":(\w+)/g);
    return [...patches].map(([, node, value]) => `${node} ${value}`);
  }
}

describe('within a run', () => {
  it('the baseline is on every server during a wave, and on none at the end', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [upgrade('a')], healthy);
    expect([...cluster.files.keys()]).toEqual(['s1', 's2']);
    await gate.finish(true);
    expect([cluster.files.size, cluster.warnings]).toEqual([0, []]);
  });

  it('a change of role waits for the pods of its node', async () => {
    const cluster = new Cluster();
    const wave = [restart('a', { drains: 'yes', changesRole: true })];
    await expect(cluster.wave(await cluster.gate(), wave, harmed)).rejects.toMatchObject(unavailable);
  });

  it('the error has the workload, its counts, the reason, the nodes and both ways out', async () => {
    const cluster = new Cluster();
    await expect(cluster.wave(await cluster.gate(), [upgrade('a')], harmed)).rejects.toMatchObject({
      ...unavailable,
      message: expect.stringMatching(/shop\/web has 1 of 2 .*exits with code 3\)\nnodes changed so far: a$/),
      fix: expect.stringMatching(/--accept-unavailable.*set k3s_version: v1\.33\.9\+k3s1 and run fleet up/),
    });
  });

  it('for the library, the error names the option, and still has the advice for slow hosts', async () => {
    const cluster = new Cluster();
    const wave = cluster.wave(await cluster.gate(), [upgrade('a')], harmed);
    const [error] = asFleetErrors(await wave.catch((thrown: unknown) => thrown));
    const { fix } = wordedForLibrary(error.toFault());
    expect(fix).toContain('set the option acceptUnavailable');
    expect(fix).toContain(slowHostAdvice);
    expect(fix).not.toContain('--accept-unavailable');
  });

  it('a wave begins unchecked, with a warning, only while the API has never answered', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    cluster.objects = undefined;
    await cluster.wave(gate, [restart('a')], healthy);
    expect(cluster.warnings).toEqual(['WORKLOADS_UNCHECKED']);
    await expect(cluster.wave(gate, [restart('b')], undefined)).rejects.toMatchObject({
      code: 'WORKLOADS_UNLISTED',
    });
  });

  it('a pod from before a reboot does not count', async () => {
    const cluster = new Cluster();
    cluster.objects = app([{ node: 'a', containerIds: 'old' }]);
    const rebooted = [node('a', { bootId: 'second' }), ...cluster.objects];
    await expect(cluster.wave(await cluster.gate(), [restart('a')], rebooted)).rejects.toThrow(
      'since the reboot',
    );
  });

  it('a workload is not left at once to a node that has just restarted', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [restart('a')], healthy);
    const state = await gate.observe();
    expect(['b', 'c'].map((name) => gate.admits([restart(name)], state))).toEqual([false, true]);
  });

  it('a whole batch is cordoned before its first eviction', async () => {
    const cluster = new Cluster();
    await cluster.wave(await cluster.gate(), [upgrade('a'), upgrade('c')], healthy);
    expect(cluster.patched()).toEqual(['a true', 'c true']);
  });

  it('an add-on that k3s rolls out holds no wave, but the end of the run and the next run', async () => {
    const traefik = (pod: string | Cells, revision: number) =>
      app([pod], { name: 'traefik', revision }).map((one) => ({ ...one, namespace: 'kube-system' }));
    const cluster = new Cluster();
    cluster.objects = traefik('b', 1);
    const gate = await cluster.gate();
    for (const name of ['a', 'b']) await cluster.wave(gate, [upgrade(name)], traefik(crashing('b'), 2));
    await expect(gate.finish(true)).rejects.toMatchObject(unavailable);
    await expect((await cluster.gate()).finish(true)).rejects.toMatchObject(unavailable);
  });

  it('a downgrade is stopped like an upgrade, unless it takes back an unfinished one', async () => {
    const downgrade = async (...rejoins: boolean[]) => {
      const cluster = new Cluster();
      const gate = await cluster.gate();
      await cluster.wave(gate, [{ ...back('c'), rejoinsOlderNodes: rejoins[0] }], healthy);
      await cluster.wave(gate, [{ ...back('a'), rejoinsOlderNodes: rejoins[1] }], harmed);
      return cluster.admits(back('b'));
    };
    await expect(downgrade(false, true)).rejects.toMatchObject(unavailable);
    expect(await downgrade(true, true)).toBe(true);
  });

  it('the baseline outlasts a pause, so that what breaks meanwhile is named and holds the next run', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [upgrade('a')], healthy);
    cluster.objects = harmed;
    expect([await cluster.admits(upgrade('b')), cluster.warnings]).toEqual([false, ['ROLLOUT_HELD']]);
  });
});

describe('after a run that has left a workload unavailable', () => {
  it.each<[string, Disruption, boolean]>([
    ['an upgrade', restart('b', { upgrade: { from, to } }), false],
    ['a drain', restart('b', { drains: 'yes' }), false],
    ['a reboot', restart('b', { reboots: true }), false],
    ['a restart, as for a new configuration', restart('b'), true],
    ['going back', back('a'), true],
  ])('%s', async (_, wave, isAdmitted) => {
    const cluster = Cluster.afterFailure();
    expect([await cluster.admits(wave), cluster.warnings]).toEqual([isAdmitted, ['ROLLOUT_HELD']]);
  });

  it.each<[string, Cells[] | undefined, boolean]>([
    ['it is back', healthy, true],
    ['it was deleted', [], true],
    ['it was scaled down', app(['b']), true],
    ['a new revision fails too', app([crashing('a'), 'b'], { revision: 2 }), false],
    ['it cannot be listed', undefined, false],
    [
      'the node has been drained already',
      [node('b', { unschedulable: true, cordonedBy: 'fleet', drainedFor: to }), ...harmed],
      true,
    ],
  ])('an upgrade, if %s', async (_, objects, isAdmitted) => {
    const cluster = Cluster.afterFailure();
    cluster.objects = objects;
    expect(await cluster.admits(upgrade('b'))).toBe(isAdmitted);
  });

  it('a restart in between succeeds, and launders nothing', async () => {
    const cluster = Cluster.afterFailure();
    for (let run = 0; run < 2; run += 1) {
      const gate = await cluster.gate({ command: 'restart' });
      await cluster.wave(gate, [restart('c')], harmed);
      await gate.finish(false);
    }
    expect(await cluster.admits(upgrade('b'))).toBe(false);
  });

  it('going back passes every wave, and is ready only with the workloads', async () => {
    const cluster = Cluster.afterFailure();
    const db = (pod: string | Cells) => app([pod], { name: 'db' });
    cluster.objects = [...harmed, ...db('c')];
    const gate = await cluster.gate();
    await cluster.wave(gate, [back('c')], [...harmed, ...db(crashing('a'))]);
    await cluster.wave(gate, [back('a')], [...healthy, ...db(crashing('a'))]);
    await expect(gate.finish(true)).rejects.toThrow('shop/db has 0 of 1');
  });

  it('the flag gives up that workload, and no other', async () => {
    const cluster = Cluster.afterFailure();
    const db = (pod: string | Cells) => app([pod], { name: 'db' });
    const gone = app([crashing('a'), crashing('b')]);
    cluster.objects = [...harmed, ...db('c')];
    const gate = await cluster.gate({ acceptsLosses: true });
    await cluster.wave(gate, [upgrade('b')], [...gone, ...db('c')]);
    await expect(cluster.wave(gate, [upgrade('c')], [...gone, ...db(crashing('c'))])).rejects.toThrow(
      /workloads: Deployment shop\/db[^;]*$/,
    );
  });

  it('a cordon that a killed run has left is removed before the wait', async () => {
    const cluster = Cluster.afterFailure();
    cluster.objects = [
      node('a', { unschedulable: true, cordonedBy: 'fleet' }),
      node('c', { unschedulable: true }),
      ...app([unschedulable(), 'b']),
    ];
    await expect(cluster.wave(await cluster.gate(), [upgrade('b')], healthy)).rejects.toMatchObject(
      unavailable,
    );
    expect(cluster.patched()).toEqual(['a null']);
  });

  it.each([
    [true, false],
    [false, true],
  ])(
    'a changed node that is down is an excuse only if it is gone (reachable: %s)',
    async (isReachable, isAdmitted) => {
      const gate = await Cluster.afterFailure().gate();
      gate.noteDown([{ host: 'a', node: 'a', isReachable, isStopped: isReachable }]);
      expect(gate.admits([upgrade('b')], await gate.observe())).toBe(isAdmitted);
    },
  );

  it('a server that was off when the rollout ended does not open it again', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [upgrade('a')], healthy);
    cluster.off.add('s1');
    await gate.finish(true);
    cluster.off.clear();
    expect((await cluster.gate()).isOpen).toBe(false);
  });

  it.each(['{"format":1,"ser', '{"format":3,"serial":1}', ''])(
    'the record %j holds back what an open one would',
    async (text) => {
      const cluster = new Cluster();
      cluster.files.set('s1', text);
      await expect(cluster.admits(upgrade('b'))).rejects.toMatchObject({
        code: 'BASELINE_UNREADABLE',
        host: 's1',
      });
      expect([
        await cluster.admits(restart('b')),
        await cluster.admits(upgrade('b'), { acceptsLosses: true }),
      ]).toEqual([true, true]);
      expect(cluster.warnings).toContain('BASELINE_UNREADABLE');
    },
  );

  it('does not keep a wave that cannot be checked from being named', async () => {
    const cluster = new Cluster();
    await expect(cluster.wave(await cluster.gate(), [upgrade('a')], harmed)).rejects.toThrow();
    (await cluster.gate()).proceedUnchecked(workloadsUnchecked({ lacks: 'api' }));
    expect(cluster.warnings).toContain('WORKLOADS_UNCHECKED');
  });
});

describe('after a change of the configuration that has done harm', () => {
  const [harmful, revert, other] = [
    editOf('one', '0', '1'),
    editOf('one', '1', '0'),
    editOf('other', '0', '1'),
  ];
  const configure = (name: string, ...edits: (typeof harmful)[]) =>
    restart(name, { edits, check: { role: 'agent', invocation: '1' } });

  async function harmedBy(objects: Cells[]): Promise<Cluster> {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [configure('c', harmful)], healthy);
    await expect(cluster.wave(gate, [configure('a', harmful)], objects)).rejects.toMatchObject(unavailable);
    expect(changedNodes(gate.state).map(({ check }) => check?.watchS)).toEqual([20, 0]);
    await gate.noteChecks(() => 'passed');
    return cluster;
  }

  describe.each([
    ['to a workload', harmed],
    ['to a node, whose pods have moved', [node('a', { conditions: [pressure('Disk')] }), ...app(['c', 'b'])]],
  ])('%s', (_, objects) => {
    it.each<[string, Disruption, boolean]>([
      ['the same change', configure('b', harmful), false],
      ['the same change with another', configure('b', other, harmful), false],
      ['another value', configure('b', editOf('one', '0', '2')), true],
      ['another change', configure('b', other), true],
      ['the revert', configure('a', revert), true],
    ])('%s', async (_, wave, isAdmitted) => {
      expect(await (await harmedBy(objects)).admits(wave)).toBe(isAdmitted);
    });

    it('the harmed node is the first for any other change', async () => {
      expect(repairOrder(changedNodes((await (await harmedBy(objects)).gate()).state))).toEqual([
        [],
        ['a'],
        ['c'],
      ]);
    });

    it('the hold outlasts a restart, and ends with the flag or with the harm', async () => {
      const cluster = await harmedBy(objects);
      const gate = await cluster.gate({ command: 'restart' });
      await cluster.wave(gate, [restart('c')], objects);
      await gate.finish(false);
      const same = configure('b', harmful);
      expect(await cluster.admits(same)).toBe(false);
      cluster.objects = healthy;
      expect([
        await cluster.admits(same),
        await (await harmedBy(objects)).admits(same, { acceptsLosses: true }),
      ]).toEqual([true, true]);
    });
  });

  it('a correction is judged by the pressure before the rollout, but not by the pods that the harm has cost', async () => {
    const evicted = { node: 'a', phase: 'Failed', failureReason: 'Evicted' };
    const cluster = await harmedBy([node('a', { conditions: [pressure('Memory')] }), ...app([evicted, 'b'])]);
    const gate = await cluster.gate();
    await cluster.wave(gate, [configure('a', other)], healthy);
    expect(changedNodes(gate.state)[1]?.before).toMatchObject({ pressure: [], failedPods: ['web-0'] });
  });

  it.each([
    ['takes a correction if it has kept the change', 'v1.36.3+k3s1', true],
    ['is held if it was rolled back', undefined, false],
  ])('a node that has failed its check %s', async (_, irreversibleAt, isAdmitted) => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    const check = { role: 'agent' as const, invocation: '1', ...(irreversibleAt && { irreversibleAt }) };
    await expect(
      cluster.wave(gate, [restart('a', { edits: [harmful], check })], harmed),
    ).rejects.toMatchObject(unavailable);
    await gate.noteChecks(() => 'failed');
    // Every change of a secret is the same edit.
    expect(await cluster.admits(configure('a', harmful))).toBe(isAdmitted);
  });

  it('a workload that was back for a moment holds the next wave again', async () => {
    const cluster = await harmedBy(harmed);
    const gate = await cluster.gate();
    await cluster.wave(gate, [configure('a', other)], healthy);
    await gate.observe();
    expect(gate.admits([configure('d', harmful)], stateOf(harmed))).toBe(false);
  });

  it('the next wave is watched if the first one has failed before its check', async () => {
    const cluster = new Cluster();
    const gate = await cluster.gate();
    await cluster.wave(gate, [configure('c', harmful)], healthy);
    await gate.noteChecks(() => 'aborted');
    await cluster.wave(gate, [configure('a', harmful)], healthy);
    expect(changedNodes(gate.state)[1]?.check?.watchS).toBe(20);
  });

  describe('a patch version', () => {
    const version = editOf('k3s_version', from, to);
    const patch = (name: string, more: Partial<Disruption> = {}) =>
      restart(name, {
        upgrade: { from, to },
        edits: [version],
        check: { role: 'agent', invocation: '1', isPatch: true },
        ...more,
      });

    it.each<[string, Disruption[], number[]]>([
      ['alone is not watched', [patch('c'), patch('a', { drains: 'yes' })], [0, 0]],
      ['with a setting is watched', [patch('c', { edits: [version, other] })], [20]],
      ['with a reboot is watched', [patch('c', { reboots: true })], [20]],
      ['does not stand for a node with a setting', [patch('c'), configure('a', version, other)], [0, 20]],
    ])('%s', async (_, waves, seconds) => {
      const cluster = new Cluster();
      const gate = await cluster.gate();
      for (const one of waves) await cluster.wave(gate, [one], healthy);
      expect(changedNodes(gate.state).map(({ check }) => check?.watchS)).toEqual(seconds);
    });

    it('is watched on a node whose earlier change is unchecked', async () => {
      const cluster = new Cluster();
      await cluster.wave(await cluster.gate(), [configure('c', harmful)], healthy);
      const gate = await cluster.gate();
      await cluster.wave(gate, [patch('c')], healthy);
      expect(changedNodes(gate.state)[0]?.check?.watchS).toBe(20);
    });

    it('holds the next wave for pressure that shows after the check', async () => {
      const cluster = new Cluster();
      const gate = await cluster.gate();
      await cluster.wave(gate, [patch('a')], healthy);
      await gate.noteChecks(() => 'passed');
      const pressed = [node('a', { conditions: [pressure('Disk')] }), ...healthy];
      expect([healthy, pressed].map((now) => gate.admits([patch('c')], stateOf(now)))).toEqual([true, false]);
    });
  });

  it('a failed check stops the run also if the rollback fails', () => {
    const stops = (cause?: unknown) =>
      stopsRollout(new FleetError({ code: 'WAIT_TIMED_OUT', message: '', cause }).within({ host: 'a' }));
    expect([stops(new FleetError(nodeCheckFailed.example())), stops()]).toEqual([true, false]);
  });

  it('a failed check holds the change although the workloads are back, also on a new node', async () => {
    const cluster = new Cluster();
    cluster.files.set('s1', readFileSync(new URL('rollout-record-2.json', import.meta.url), 'utf8'));
    await (await cluster.gate()).finish(true);
    const { state } = await cluster.gate();
    const codes = [configure('b', harmful), configure('a', harmful), configure('b', other)].map(
      (one) => whyNotChange(state, one, false)?.code,
    );
    expect(codes).toEqual(['CHANGE_HELD', undefined, undefined]);
    await (await cluster.gate({ acceptsLosses: true })).finish(true);
    expect(cluster.files.size).toBe(0);
  });

  it('a record of format 1 does not know the change, and so holds any on a further node', async () => {
    const cluster = Cluster.afterFailure();
    cluster.files.set('s2', cluster.files.get('s2')?.replace(/"upgrade".*/, '') ?? '');
    expect([
      await cluster.admits(configure('b', other)),
      await cluster.admits(configure('a', other)),
    ]).toEqual([false, true]);
  });
});

it('a wave warns if an earlier baseline is open, and the workloads cannot be listed', async () => {
  const cluster = Cluster.afterFailure();
  cluster.objects = undefined;
  await cluster.wave(await cluster.gate({ command: 'restart' }), [restart('b')], undefined);
  expect(cluster.warnings).toEqual(['WORKLOADS_UNCHECKED']);
});

it('with a damaged record the cluster is not ready, also after a restart, until that is accepted', async () => {
  const cluster = new Cluster();
  cluster.files.set('s1', '{');
  const damaged = { code: 'BASELINE_UNREADABLE' };
  await expect((await cluster.gate()).finish(true)).rejects.toMatchObject(damaged);
  const gate = await cluster.gate({ command: 'restart' });
  await cluster.wave(gate, [restart('a')], healthy);
  await gate.finish(false);
  await expect((await cluster.gate()).finish(true)).rejects.toMatchObject(damaged);
  await (await cluster.gate({ acceptsLosses: true })).finish(true);
  expect(cluster.files.size).toBe(0);
});

it('a record that another run has written before this one has the lock counts', async () => {
  const cluster = Cluster.afterFailure();
  const record = cluster.files.get('s2') ?? '';
  cluster.files.clear();
  cluster.beforeLock = () => void cluster.files.set('s2', record);
  expect(await cluster.admits(upgrade('b'))).toBe(false);
});

it.each([
  [10, /^Let them start/],
  [900, /^Repair/],
])('the advice for a pod that is not ready after %i s is %s', async (ageS, advice) => {
  const cluster = Cluster.afterFailure();
  cluster.objects = app([starting('a', ageS), 'b']);
  expect([await cluster.admits(upgrade('b')), cluster.lastFix]).toEqual([
    false,
    expect.stringMatching(advice),
  ]);
});

it('a rebuild of a Longhorn volume moves the deadline, unless it only starts over', async () => {
  const cluster = new Cluster();
  await expect(cluster.wave(await cluster.gate(), [upgrade('a')], harmed)).rejects.toThrow();
  const states = await Promise.all(
    [10, 40, 5, 40, 41].map((percent) => readState([], longhornVolume(['a'], percent))),
  );
  const progress = states.map((state) => {
    cluster.lastWait?.holds(state);
    return cluster.lastWait?.progress?.();
  });
  expect(progress).toEqual([10, 40, 40, 40, 41]);
});

describe('a rollout that cuts pod traffic', () => {
  const edits = [editOf('flannel-backend', 'vxlan', 'host-gw')];
  const cutGate = async (cluster: Cluster): Promise<WorkloadGate> => {
    const gate = await cluster.gate();
    gate.notePodTrafficCut();
    return gate;
  };

  it('awaits the workloads only after its last wave', async () => {
    const cluster = new Cluster();
    const gate = await cutGate(cluster);
    await cluster.wave(gate, [restart('a', { edits })], harmed);
    await cluster.wave(gate, [restart('b', { edits })], harmed);
    await expect(gate.finish(true)).rejects.toMatchObject(unavailable);
  });

  it('is resumed without a hold or a warning, also with drains', async () => {
    const cluster = new Cluster();
    await cluster.wave(await cutGate(cluster), [restart('a', { edits })], harmed);
    const gate = await cutGate(cluster);
    await cluster.wave(gate, [{ ...upgrade('b'), edits }], healthy);
    await gate.finish(true);
    expect([cluster.files.size, cluster.warnings]).toEqual([0, []]);
  });

  it('does not release an upgrade that has done harm before', async () => {
    const gate = await cutGate(Cluster.afterFailure());
    expect(gate.admits([upgrade('b')], await gate.observe())).toBe(false);
  });
});
