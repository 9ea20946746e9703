import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { awakeMs } from '../../../src/core/awake-clock.ts';
import { scaled } from '../../../src/core/timeout-factor.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import type { Play } from '../../../src/engine/play.ts';
import type { RolloutRun, RolloutWave } from '../../../src/engine/waves.ts';
import { unreportedNode } from '../../../src/k3s/facts/nodes.ts';
import { clusterOf } from '../../../src/k3s/inventory/cluster.ts';
import { PathWatch } from '../../../src/k3s/rollout/path-watch.ts';
import type { Disruption } from '../../../src/k3s/workloads/disruption.ts';
import { editOf } from '../../../src/k3s/workloads/edits.ts';
import { rolloutRecord } from '../../../src/k3s/workloads/facts/rollout-record.ts';
import { WorkloadGate } from '../../../src/k3s/workloads/workload-gate.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { app, node as nodeRow, servedOf } from '../workloads/objects.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

const names = ['s1', 'a1', 'a2', 'a3'];

/** Nodes of which those in `cutOff` reach no other, and the record of their rollout. */
async function clusterWith(vars: Record<string, unknown> = {}) {
  const { fleet } = (await nodesOf({ servers: ['s1'], agents: names.slice(1), vars }))('s1');
  const cluster = clusterOf(fleet);
  const cutOff = new Set<string>();
  /** Their flannel is in a second network, which all nodes have. */
  const moved = new Set<string>();
  const flannelAddress = (host: string): string =>
    `192.168.${Number(moved.has(host))}.${names.indexOf(host)}`;
  let record = 'absent';
  const answer = (host: string, fact: Fact<unknown>): unknown => {
    const [kind] = fact.key.split(' ', 1)[0]?.split(':').slice(1) ?? [];
    const pod = `10.42.${names.indexOf(host)}.2`;
    if (kind === 'in-use') return { state: 'active' };
    if (kind === 'nodes') return { nodes: names.map((name) => ({ ...unreportedNode(name), ready: true })) };
    if (kind === 'pod-network')
      return {
        node: host,
        hasFlannel: true,
        interfaces: new Map([[flannelAddress(host), moved.has(host) ? 'eth1' : 'eth0']]),
        subnets: [{ family: 4, network: '10.42.0.0/16', pod }],
      };
    if (kind === 'connections')
      return fact.key.split(',').map((destination) => {
        const [, network] = /192\.168\.(\d)/.exec(destination) ?? [];
        if (network !== undefined) return { end: 'open', interface: `eth${network}` };
        const to = names[Number(/10\.42\.(\d)/.exec(destination)?.[1])] ?? '';
        return {
          end: cutOff.has(host) || cutOff.has(to) || moved.has(host) !== moved.has(to) ? 'silent' : 'refused',
        };
      });
    if (kind === 'flannel-nodes')
      return new Map(
        names.map((name) => [name, { backend: 'vxlan', 4: flannelAddress(name), internal: '' }]),
      );
    if (fact === rolloutRecord) return fact.parse({ stdout: record, stderr: '', code: 0 });
    if (/^(?:dns|kubelets)/.test(kind ?? '')) return undefined;
    return readFrom(servedOf([...names.map((name) => nodeRow(name)), ...app(['a1'])]), fact);
  };
  const ask = async (host: string, fact: Fact<unknown>) => answer(host, fact);
  const run = {
    isPlan: false,
    signal: new AbortController().signal,
    // The patience for nodes that have just started passes at once.
    announceWait: ({ deadlineMs }) => {
      for (let ms = 0; ms < scaled(deadlineMs); ms += 1000) {
        vi.advanceTimersByTime(1000);
        awakeMs();
      }
      return () => {};
    },
    lock: async () => {},
    warn: () => {},
    ask,
    askAgain: ask,
    perform: async (_host, actions) => {
      for (const action of actions) if (action.kind === 'write') record = String(action.content);
    },
  } as Partial<RolloutRun> as RolloutRun;

  /** A run with one wave, which sets flannel-iface on a node. */
  const change = async (
    host: string,
    [from, to]: [string, string],
    effect: () => unknown = () => {},
    later: readonly string[] = [],
  ) => {
    const settings = { workloadExempt: [], workloadSurge: true, workloadTimeoutS: 60 };
    const gate = await WorkloadGate.open(run, {
      command: 'up',
      acceptsLosses: false,
      watchS: 0,
      servers: ['s1'],
      settings,
    });
    await gate.lock();
    await gate.observe();
    const edits = [editOf('flannel-iface', from, to)];
    const disruptionOf = (name: string): Disruption => ({
      host: name,
      node: name,
      drains: 'no',
      reboots: false,
      changesRole: false,
      edits,
    });
    const wave = [disruptionOf(host)];
    const { begin, settle } = new PathWatch(cluster, fleet, run, gate).around(
      { begin: () => gate.begin(wave) } as RolloutWave,
      wave,
      later.map(disruptionOf),
      { hosts: cluster.nodes } as Play,
    );
    await begin?.();
    effect();
    await settle?.();
    return gate.state.cutsPodTraffic;
  };
  return { cutOff, moved, change };
}

const stop = {
  code: 'POD_NETWORK_BROKEN',
  message: expect.stringMatching(/before the change of a1 .* a1 is cut off/),
};

test('a wave that cuts its node off stops the rollout, and the next run spreads the change only after a repair', async () => {
  const { cutOff, change } = await clusterWith();
  await expect(change('a1', ['eth0', 'eth1'], () => cutOff.add('a1'))).rejects.toMatchObject(stop);
  const second = vi.fn();
  await expect(change('a2', ['eth0', 'eth1'], second)).rejects.toMatchObject(stop);
  expect(second).not.toHaveBeenCalled();
  cutOff.clear();
  await change('a2', ['eth0', 'eth1'], second);
  expect(second).toHaveBeenCalled();
});

test('nothing holds another change, or the way back', async () => {
  const { cutOff, change } = await clusterWith();
  await expect(change('a1', ['eth0', 'eth1'], () => cutOff.add('a1'))).rejects.toMatchObject(stop);
  await expect(change('a2', ['eth0', 'eth2'])).resolves.toBe(false);
  await expect(change('a1', ['eth1', 'eth0'], () => cutOff.add('a3'))).resolves.toBe(false);
});

test('a move to another network continues as a cut, but only if the other nodes follow', async () => {
  const { moved, change } = await clusterWith();
  await expect(change('s1', ['eth0', 'eth1'], () => moved.add('s1'), names.slice(1))).resolves.toBe(true);
  const alone = await clusterWith();
  await expect(
    alone.change('a1', ['eth0', 'eth1'], () => alone.moved.add('a1'), ['a2']),
  ).rejects.toMatchObject({
    ...stop,
    fix: expect.stringContaining('flannel uses different networks'),
  });
});

test('paths that were broken before the wave do not stop it', async () => {
  const { cutOff, change } = await clusterWith();
  cutOff.add('a1');
  await expect(change('a1', ['eth0', 'eth1'])).resolves.toBe(false);
  await expect(change('a2', ['eth0', 'eth1'])).resolves.toBe(false);
});

test('pod_network_test: false turns it off', async () => {
  const { cutOff, change } = await clusterWith({ pod_network_test: false });
  await expect(change('a1', ['eth0', 'eth1'], () => cutOff.add('a1'))).resolves.toBe(false);
});
