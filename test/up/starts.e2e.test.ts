// @module-tag variant: further cases of test/up/advice.e2e.test.ts
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, doorBefore, type Lab, on, startLab } from './lab.ts';

/** What counts as a start of k3s, and what a failed one says. */

/** The longest line that a terminal of usual width shows in two rows. */
const shortLine = 240;
const nodeList = 'k3s kubectl --cache-dir=/run/k3s/test get nodes';

describe('three servers and an agent', () => {
  let lab: Lab;

  beforeAll(async () => {
    // The API shows a node as Ready for longer than the first test takes after its k3s has ended.
    lab = await startLab({
      servers: 3,
      agents: 1,
      vars: { extra_service_envs: ['K3S_STANDIN_NODE_GRACE_SECONDS=600'] },
    });
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('fleet start ends only when an agent that the API still calls Ready has reported again', async () => {
    await on(lab, 'agent-1', 'systemctl stop k3s-agent');
    const door = await doorBefore(lab, 'agent-1', 'k3s-agent');
    const running = lab.cli.start(['start', '--yes', '--output', 'json']);
    await running.until((event) => event.kind === 'task-waiting' && event.host === 'agent-1');
    expect((await clusterNodes(lab.cli))['agent-1']?.ready).toBe(true);
    await door.open();
    const { code, stderr, events } = await running.ended;
    expect(code, stderr).toBe(0);
    expect(ofKind(events, 'task-waiting').filter(({ reason }) => reason.length > shortLine)).toEqual([]);
    const reported = await on(
      lab,
      'server-1',
      `${nodeList} agent-1 -o jsonpath='{.status.conditions[?(@.type=="Ready")].lastHeartbeatTime}'`,
    );
    const started = await on(lab, 'agent-1', 'stat -c %Y /run/systemd/units/invocation:k3s-agent.service');
    expect(Date.parse(reported) / 1000).toBeGreaterThanOrEqual(Number(started));
  });

  test('servers whose Nodes were deleted join again, the first one too', async () => {
    // One of them leads etcd, which refuses changes until another server has taken over.
    const deletion = `${nodeList.replace('get nodes', 'delete node')} --ignore-not-found server-1 server-3`;
    await on(lab, 'server-2', `timeout 90 sh -c "until ${deletion}; do sleep 0.5; done"`);
    for (const name of ['server-1', 'server-3'])
      await on(
        lab,
        name,
        'timeout 60 sh -c "until [ -e /var/lib/rancher/k3s/server/db/etcd/tombstone ]; do sleep 0.2; done"',
      );
    const up = await lab.cli.up();
    expect(endedAs(up.events, 'changed')).toEqual(
      expect.arrayContaining(['server-1: Start or restart k3s', 'server-3: Start or restart k3s']),
    );
    const nodes = await clusterNodes(lab.cli);
    expect(Object.entries(nodes).map(([name, { ready, voter }]) => [name, ready, voter])).toEqual([
      ['agent-1', true, undefined],
      ['server-1', true, true],
      ['server-2', true, true],
      ['server-3', true, true],
    ]);
    await lab.cli.plan({ expect: 0 });
  });

  test('a server that has lost its Node and still votes in etcd registers again', async () => {
    // Without the finalizer the etcd member stays. Its k3s is paused, because it would add the finalizer again.
    const kubectl = nodeList.replace(' get nodes', '');
    await on(lab, 'server-2', 'systemctl kill -s STOP k3s');
    await on(
      lab,
      'server-1',
      `for try in $(seq 30); do
        ${kubectl} patch node server-2 --type merge -p '{"metadata":{"finalizers":null}}' && break; sleep 0.5
      done; ${kubectl} delete node server-2`,
    );
    await on(
      lab,
      'server-2',
      `systemctl kill -s CONT k3s; timeout 60 sh -c 'until ${nodeList}; do sleep 0.2; done'`,
    );
    const up = await lab.cli.up({ args: ['-e', 'node_ready_timeout=30'] });
    expect(ofKind(up.events, 'waves-planned')[0]?.waves).toMatchObject([
      { wave: 'restart', hosts: ['server-2'] },
    ]);
    expect((await clusterNodes(lab.cli))['server-2']).toMatchObject({ ready: true, voter: true });
  });

  test('a server whose Node was deleted while it was stopped joins again', async () => {
    await on(lab, 'server-3', 'systemctl stop k3s');
    await on(lab, 'server-1', `${nodeList.replace('get nodes', 'delete node')} server-3`);
    await lab.cli.up();
    expect((await clusterNodes(lab.cli))['server-3']).toMatchObject({ ready: true, voter: true });
    await lab.cli.plan({ expect: 0 });
  });

  test('a server whose Node was deleted while it was off joins again after it has booted', async () => {
    await on(lab, 'server-1', 'systemctl stop k3s');
    // Without its leader etcd refuses changes for a moment, and k3s finishes the deletion when another server has taken over.
    const deletion = `${nodeList.replace('get nodes', 'delete node')} --ignore-not-found server-1`;
    await on(lab, 'server-2', `timeout 90 sh -c "until ${deletion}; do sleep 0.5; done"`);
    await on(lab, 'server-1', 'systemctl start --no-block k3s');
    await lab.cli.up();
    expect((await clusterNodes(lab.cli))['server-1']).toMatchObject({ ready: true, voter: true });
    await lab.cli.plan({ expect: 0 });
  });

  test.each([
    ['kube-apiserver-arg', 'apiserver exited: unknown flag: --no-such-flag'],
    ['kubelet-arg', 'kubelet exited: failed to parse kubelet flag: unknown flag: --no-such-flag'],
  ])(
    'a flag that the component of %s does not know: the reason of k3s, and nothing that follows from it',
    async (key, reason) => {
      await lab.nodes.writeInventory({ server_config_yaml: `${key}: [no-such-flag=1]\n` });
      const up = await lab.cli.up({ expect: 1 });
      const [problem, ...others] = ofKind(up.events, 'host-failed');
      expect(others).toEqual([]);
      expect(problem).toMatchObject({ host: 'server-1', error: { code: 'ROLLED_BACK' } });
      expect(problem?.error.message).toContain(reason);
      expect(problem?.error.message).toContain('likely: k3s does not understand its config or arguments');
      expect(problem?.error.message.split('unknown flag')).toHaveLength(2);
      expect(problem?.error.where?.file).toBe(lab.nodes.inventoryPath);
      await lab.nodes.writeInventory({});
      await lab.cli.plan({ expect: 0 });
    },
  );
});
