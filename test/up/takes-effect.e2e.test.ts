import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterDrift } from '../../src/gitops/drift/cluster-drift.ts';
import { configPartsFolder } from '../../src/k3s/facts/kept.ts';
import { nodeNamePath } from '../../src/k3s/rules/paths.ts';
import type { StatusReport } from '../../src/k3s/status/status.ts';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { on } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** fleet compares the inventory with the registered name, the merged unit and the running binary. */

const { first, patch } = testedReleases;
const pin = '/etc/rancher/k3s/config.yaml.d/91-fleet-node-name.yaml';
const dropIns = '/run/systemd/system/k3s.service.d';

describe('a server and an agent that were changed by hand', () => {
  let lab: UpgradeLab;
  let vars: Readonly<Record<string, unknown>> = {};
  const set = (more: typeof vars): Promise<void> => {
    vars = { ...vars, ...more };
    return lab.write(vars);
  };
  const status = async (): Promise<StatusReport> =>
    JSON.parse((await lab.cli.run(['status', '--output', 'json'])).stdout) as StatusReport;
  const refusal = async (command: string): Promise<string> => {
    const { stdout, events } = await lab.cli.run([command, '--yes', '--output', 'json'], { expect: 1 });
    expect(endedAs(events, 'changed')).toEqual([]);
    return stdout;
  };
  const invocation = (): Promise<string> => on(lab, 'server-1', 'systemctl show -p InvocationID k3s');
  const upgraded = { 'server-1': patch, 'agent-1': patch };

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 1 }, [first, patch]);
    await set({ server_config_yaml: 'node-label:\n- a=b\ndisable-network-policy: true\n' });
    await lab.cli.up();
    await on(lab, 'agent-1', 'cp -p /usr/local/bin/k3s /usr/local/bin/k3s.old');
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('a renamed host and a reformatted config.yaml need no restart', async () => {
    // As on a node that an earlier fleet has installed.
    await on(lab, 'server-1', `rm ${nodeNamePath} && touch -t 197001020000 ${configPartsFolder}`);
    await on(lab, 'server-1', 'hostname nas; echo nas > /etc/hostname');
    expect(await status()).toMatchObject({
      strangers: [],
      nodes: [{ node: 'server-1', ready: true, drift: 1 }, { drift: 0 }],
    });
    await set({ server_config_yaml: '# ours\ndisable-network-policy: true\nnode-label: ["a=b"]\n' });
    const before = await invocation();
    const { events } = await lab.cli.up();
    expect(endedAs(events, 'changed')).toEqual(['server-1: Host name', 'server-1: Own configuration']);
    expect(await invocation()).toBe(before);
  });

  test('another flannel-backend restarts the agent too, also after --limit', variant, async () => {
    const agentStart = (): Promise<string> => on(lab, 'agent-1', 'systemctl show -p InvocationID k3s-agent');
    const before = await agentStart();
    await set({ server_config_yaml: `${vars.server_config_yaml}flannel-backend: host-gw\n` });
    const { stdout } = await lab.cli.run(['plan', '--diff'], { expect: 2 });
    expect(stdout).toMatch(/! Change flannel-backend to host-gw: pod traffic between nodes is cut/);
    expect(stdout).toMatch(/server-1.*agent-1.*its settings from the servers change/s);
    await lab.cli.run(['up', '--yes', '--limit', 'server-1'], { expect: 0 });
    expect((await status()).nodes.map(({ drift }) => Boolean(drift))).toEqual([false, true]);
    expect(await agentStart()).toBe(before);
    await lab.cli.up();
    expect(await agentStart()).not.toBe(before);
    await lab.cli.run(['plan'], { expect: 0 });
  });

  test('a rollback keeps the name', variant, async () => {
    await on(lab, 'server-1', 'hostname nas');
    await lab.cli.up();
    await lab.write({ ...vars, extra_server_args: '--kube-apiserver-arg=no-such-flag=1' });
    const { events } = await lab.cli.up({ expect: 1 });
    expect(endedAs(events, 'changed')).toContain('server-1: Restore the previous state');
    expect(await lab.versions()).toEqual({ 'server-1': first, 'agent-1': first });
  });

  test('an upgrade saves a snapshot, and drains and upgrades the registered Nodes', async () => {
    await on(lab, 'server-1', `rm ${pin}`);
    await on(lab, 'agent-1', 'hostname pi');
    await set({ k3s_version: patch, drain: 'agents' });
    const { events } = await lab.cli.up();
    expect(endedAs(events, 'changed')).toEqual(
      expect.arrayContaining([
        'server-1: Save a snapshot before an upgrade',
        'agent-1: Drain the node before an upgrade',
      ]),
    );
    expect(ofKind(events, 'warning').map(({ code }) => code)).not.toContain('NODE_NOT_IN_INVENTORY');
    expect(await lab.versions()).toEqual(upgraded);
  });

  test('a start keeps the names while the API is down', variant, async () => {
    const before = await lab.versions();
    await on(lab, 'agent-1', 'hostname pi');
    await on(lab, 'agent-1', `systemctl stop k3s-agent; rm -f ${pin}`);
    await on(lab, 'server-1', `systemctl stop k3s; rm -f ${pin}`);
    await lab.cli.run(['start'], { expect: 0 });
    expect(await lab.versions()).toEqual(before);
  });

  test('a drop-in that undoes a new flag stops the run, and is drift', async () => {
    await on(
      lab,
      'server-1',
      `mkdir ${dropIns}; printf '[Service]\\nExecStart=\\nExecStart=/usr/local/bin/k3s server --enable-pprof\\n' > ${dropIns}/override.conf`,
    );
    await on(lab, 'server-1', 'systemctl daemon-reload');
    await lab.cli.run(['restart', '--yes', '--limit', 'server-1'], { expect: 0 });
    const named = expect.stringContaining(`${dropIns}/override.conf`);
    const { nodes, warnings } = await status();
    expect(nodes).toMatchObject([{ drift: 1 }, { drift: 0 }]);
    expect(warnings).toContainEqual(
      expect.objectContaining({ code: 'INVENTORY_OVERRIDDEN', message: named }),
    );
    await lab.write({ ...vars, extra_server_args: '--disable traefik' });
    expect(await refusal('up')).toEqual(named);
    const { stdout } = await lab.cli.run(['drift', '--report', 'drift.json', '--output', 'json']);
    const drift = JSON.parse(stdout) as ClusterDrift;
    expect(drift.errors).toEqual([]);
    expect(drift.new).toContainEqual(expect.objectContaining({ host: 'server-1', task: named }));
  });

  test('the flags of a deleted drop-in are drift until k3s restarts', async () => {
    await set({});
    await on(lab, 'server-1', `rm -r ${dropIns}; systemctl daemon-reload`);
    expect((await status()).warnings).toContainEqual(
      expect.objectContaining({
        code: 'RESTART_PENDING',
        message: expect.stringMatching(/in --enable-pprof$/),
      }),
    );
  });

  test('a binary in another directory is taken over once it is copied, and a replaced one is restarted', async () => {
    await on(
      lab,
      'server-1',
      `mv /usr/local/bin/k3s /usr/bin/k3s; sed -i s,/usr/local/bin/k3s,/usr/bin/k3s, /etc/systemd/system/k3s.service
       systemctl daemon-reload; systemctl restart k3s || timeout 120 sh -c 'until systemctl -q is-active k3s; do sleep 0.2; done'`,
    );
    const copy = 'cp -p /usr/bin/k3s /usr/local/bin/k3s';
    expect(await refusal('up')).toContain(copy);
    await on(lab, 'server-1', copy);
    await on(lab, 'agent-1', 'cd /usr/local/bin; mv k3s k3s.new; mv k3s.old k3s');
    await lab.cli.run(['restart', '--yes', '--limit', 'agent-1'], { expect: 0 });
    await on(lab, 'agent-1', 'cd /usr/local/bin; mv k3s.new k3s');
    await lab.cli.up();
    expect(await on(lab, 'server-1', 'systemctl show -p ExecStart k3s')).toContain('path=/usr/local/bin/k3s');
    expect(await lab.versions()).toEqual(upgraded);
    expect((await status()).nodes).toMatchObject([{ drift: 0 }, { drift: 0 }]);
  });
});
