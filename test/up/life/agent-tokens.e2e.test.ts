/** What an agent holds, and what that is worth once the agent is lost. Also with real releases. */

import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { variant } from '../../fleet/variants.ts';
import { serverFolder } from '../follow-advice.ts';
import { clusterNodes, on, restartServers } from '../lab.ts';
import { Machines } from './machines.ts';

const minutes = 60_000;
const restore = ['snapshot', 'restore', '--yes', '--confirm', 'k3s-ansible'];

describe('the tokens of agents', { timeout: 10 * minutes, concurrent: false }, () => {
  let machines: Machines;
  let shown = '';
  let older: string;

  async function fleet(args: readonly string[], code = 0) {
    const result = await machines.lab.cli.run(args);
    const text = result.stdout + result.stderr;
    expect(result.code, text).toBe(code);
    shown += text;
    return text.replace(/\s+/g, ' ');
  }
  const run = (host: string, script: string) => on(machines.lab, host, script);
  const kubectl = (args: string) => run('server-1', `k3s kubectl ${args}`);
  const serverToken = () => run('server-1', `sed 's/.*://' ${serverFolder}/token`);
  const tokenOf = (agent: string) =>
    run(agent, '. /etc/systemd/system/k3s-agent.service.env; echo "$K3S_TOKEN" | sed "s/.*://"');
  const starts = () => machines.onEach(machines.hosts, 'systemctl show -p InvocationID k3s k3s-agent');
  const filesWith = (agent: string, text: string) =>
    run(
      agent,
      `grep -rlsF -D skip --exclude-dir=containerd --exclude-dir=data ${text} /etc /usr/local/lib/fleet /var/lib/rancher /var/log /run/fleet* /tmp /root; true`,
    );
  const ready = async () =>
    Object.entries(await clusterNodes(machines.lab.cli))
      .flatMap(([name, node]) => (node.ready ? [name] : []))
      .sort();

  async function expectTokensOf(...agents: string[]) {
    const listed = (await run('server-1', 'k3s token list')).split('\n').slice(1);
    const held = await Promise.all(agents.map(tokenOf));
    expect(listed.map((line) => line.slice(0, 6)).sort()).toEqual(
      held.map((token) => token.slice(0, 6)).sort(),
    );
    for (const line of listed) expect(line).toContain('<forever>');
    for (const token of held) expect(shown).not.toContain(token.slice(7));
  }

  /** Returns when the servers have refused the agent since its start. */
  const untilRefused = (agent: string) =>
    run(
      agent,
      `timeout 120 sh -c 'until journalctl _SYSTEMD_INVOCATION_ID=$(systemctl show -p InvocationID --value k3s-agent) | grep -q "Node authorization rejected"; do sleep 0.2; done'`,
    );

  beforeAll(async () => {
    machines = await Machines.start({ servers: 1, agents: 2 });
    await fleet(['up', '--yes', '--limit', 'server-1,agent-1', '-e', 'agent_bootstrap_token=false']);
    await fleet(['snapshot', 'save']);
    [older = ''] = (await machines.snapshots()).keys();
  }, 10 * minutes);
  afterAll(() => machines?.lab.stop());

  test('a new agent gets its own, also from a saved plan, and no other node restarts', async () => {
    const before = await starts();
    await fleet(['plan', '--out', 'join.plan'], 2);
    await fleet(['up', 'join.plan']);
    expect((await starts()).slice(0, 2)).toEqual(before.slice(0, 2));
    await expectTokensOf('agent-2');
    expect(await filesWith('agent-2', await serverToken())).toBe('');
    expect(await filesWith('agent-1', await serverToken())).toContain('k3s-kept');
  });

  test('status and check name the agent with the server token', async () => {
    for (const command of ['status', 'check'])
      expect(await fleet([command])).toMatch(/ agent-1 has the server token.*fleet rotate token/);
  });

  test('up makes a deleted token again, without a restart', async () => {
    const before = await starts();
    await run('server-1', `k3s token delete ${(await tokenOf('agent-2')).slice(0, 6)}`);
    await fleet(['up', '--yes', '--limit', 'agent-2']);
    await expectTokensOf('agent-2');
    expect(await starts()).toEqual(before);
  });

  test('up brings back an agent whose Node is missing, as status says', async () => {
    await kubectl('delete node agent-2');
    await run('agent-2', 'systemctl stop k3s-agent; systemctl start --no-block k3s-agent');
    await untilRefused('agent-2');
    expect(await fleet(['status'], 1)).toMatch(/no Node of agent-2.*fleet up/);
    expect(await fleet(['up', '--yes', '--limit', 'agent-2'])).not.toContain('without a restart');
    expect(await ready()).toEqual(['agent-1', 'agent-2', 'server-1']);
  });

  test(
    'an agent joins although an earlier process has left a certificate without a Node',
    variant,
    async () => {
      await fleet(['up', '--yes', '--limit', 'agent-2']);
      await kubectl('delete node agent-2');
      await run(
        'agent-2',
        `mkdir -p /run/systemd/system/k3s-agent.service.d && cp -p /var/lib/rancher/k3s/agent/client-kubelet.crt /root &&
       printf '[Service]\\nExecStartPre=-/bin/mv /root/client-kubelet.crt /var/lib/rancher/k3s/agent\\n' > /run/systemd/system/k3s-agent.service.d/left.conf &&
       systemctl daemon-reload`,
      );
      await fleet(['restart', '--yes', '--limit', 'agent-2']);
      await untilRefused('agent-2');
      expect(await ready()).toContain('agent-2');
    },
  );

  test('a rotation works while an agent is off, and the next up moves that one over', variant, async () => {
    const [old, ofAgent] = [await serverToken(), await tokenOf('agent-2')];
    await machines.powerOff(['agent-1']);
    expect(await fleet(['rotate', 'token', '--yes'])).toContain('agent-1 got no new token');
    expect(await tokenOf('agent-2')).not.toBe(ofAgent);
    await machines.powerOn();
    await fleet(['up', '--yes']);
    await expectTokensOf('agent-1', 'agent-2');
    expect(await filesWith('agent-1', `-e ${old} -e ${await serverToken()}`)).toBe('');
  });

  test(
    'all agents are Ready after the restore of a snapshot that has neither their tokens nor all Nodes',
    variant,
    async () => {
      await fleet([...restore, older]);
      expect(await ready()).toEqual(['agent-1', 'agent-2', 'server-1']);
      await expectTokensOf('agent-1', 'agent-2');
      expect(await fleet(['status'])).not.toContain('server token');
      await restartServers(machines.lab);
    },
  );

  test('an agent that was off during its removal stays out, also after a restore, until it is added again', async () => {
    const name = (await fleet(['snapshot', 'save', 'with-both'])).match(/with-both-\S+\.tar/)?.[0] ?? '';
    const agents = (await tokenOf('agent-1')).includes('.') ? ['agent-1'] : [];
    await machines.powerOff(['agent-2']);
    expect(await fleet(['remove', 'agent-2', '--gone', '--yes'])).toMatch(/certificates.*docs\/trust\.md/);
    await expectTokensOf(...agents);
    const { nodes } = machines.lab;
    await writeFile(nodes.inventoryPath, nodes.inventoryText().replace(/^ *agent-2:\n.*\n/m, ''));
    expect(await fleet([...restore, name])).toContain('deleted the restored Nodes and tokens');
    await expectTokensOf(...agents);
    await machines.powerOn();
    await untilRefused('agent-2');
    expect(Object.keys(await clusterNodes(machines.lab.cli))).not.toContain('agent-2');

    await machines.editInventory();
    await fleet(['up', '--yes']);
    expect(await fleet([...restore, name])).not.toContain('deleted the restored Nodes');
    expect(await ready()).toEqual(['agent-1', 'agent-2', 'server-1']);
    await expectTokensOf(...agents, 'agent-2');
  });

  test('remove deletes the token of an agent whose Node was deleted by hand', variant, async () => {
    const id = (await tokenOf('agent-1')).slice(0, 6);
    expect(await run('server-1', 'k3s token list')).toContain(id);
    await machines.powerOff(['agent-1']);
    await kubectl('delete node agent-1');
    await fleet(['remove', 'agent-1', '--yes']);
    expect(await run('server-1', 'k3s token list')).not.toContain(id);
  });
});
