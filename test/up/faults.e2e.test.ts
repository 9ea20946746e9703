import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { variant } from '../fleet/variants.ts';
import { type Ended, type EventOf, endedAs, type FleetProcess, ofKind } from './fleet-cli.ts';
import {
  clusterNodes,
  type Door,
  doorBefore,
  doorOn,
  installScriptWithDoor,
  type Lab,
  on,
  remains,
  startLab,
} from './lab.ts';

/** Faults during a run: the error that fleet reports, what stays unchanged, and that the next run repairs the rest. */

type Problem = EventOf<'host-failed'>['error'];

/** Why hosts left the run, by name. */
const failures = (ended: Ended): Readonly<Record<string, Problem>> =>
  Object.fromEntries(ofKind(ended.events, 'host-failed').map(({ host, error }) => [host, error]));

describe('one server and an agent', () => {
  const token = 'the-token-of-this-cluster';
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 1, vars: { token, cluster_context: 'lab' } });
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('Ctrl-C during an installation: the running step is completed, no other starts, and the output names where it stopped', async () => {
    await lab.nodes.writeInventory({ k3s_install_script: await installScriptWithDoor(lab) });
    const door = await doorOn(lab, 'server-1');
    const running = lab.cli.start(['up', '--yes', '--verbose']);
    await running.untilSaid(/^server-1: Unit, environment and scripts: /m);
    running.kill('SIGINT');
    await running.untilSaid(/Stopping after /);
    await door.open();
    await lab.nodes.writeInventory();
    const { code, stderr } = await running.ended;
    expect(code, stderr).toBe(130);
    const [, rest = ''] = stderr.split('Stopping after the running actions.');
    expect(rest).toMatch(/server-1: Unit, environment and scripts/);
    expect(rest).toMatch(/^server-1: installed the k3s service/m);
    expect(rest).toMatch(/^Interrupted; run again to continue/m);
    expect(stderr).not.toMatch(/server-1: Start or restart k3s: k3s: /);
    expect(
      await on(lab, 'server-1', 'ls /usr/local/bin/k3s-uninstall.sh && systemctl is-active k3s || true'),
    ).toBe('/usr/local/bin/k3s-uninstall.sh\ninactive');
    expect(await on(lab, 'server-1', 'stat -c %a /etc/systemd/system/k3s.service.env')).toBe('600');
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
  });

  test('an agent that cannot be reached is named, the others are installed, and the run fails', async () => {
    await lab.nodes.kill(lab.nodes.node('agent-1'));
    const up = await lab.cli.up({ expect: 1, args: ['--timeout', '10'] });
    const { 'agent-1': problem, ...others } = failures(up);
    expect(others).toEqual({});
    // The work of the interrupted run is not repeated.
    expect(endedAs(up.events, 'changed')).not.toContain('server-1: k3s binary');
    expect(problem?.message).toContain(lab.nodes.node('agent-1').address);
    expect(problem?.fix).toBeTruthy();
    const nodes = await clusterNodes(lab.cli, 'lab');
    expect(Object.keys(nodes).sort()).toEqual(['server-1']);
    expect(Object.values(nodes).every(({ ready }) => ready)).toBe(true);
    expect(ofKind(up.events, 'run-finished')[0]).toMatchObject({
      status: 'failed',
      hosts: { 'agent-1': { changed: 0 }, 'server-1': { failed: 0 } },
    });
    await lab.nodes.start(lab.nodes.node('agent-1'));
  });

  describe('while a run waits for the agent', () => {
    let running: FleetProcess;
    let door: Door;

    beforeAll(async () => {
      door = await doorBefore(lab, 'agent-1', 'k3s-agent');
      running = lab.cli.start(['up', '--yes', '--output', 'json']);
      await running.until(
        (event) => event.kind === 'task-waiting' && event.host === 'agent-1' && event.step === 'k3s_service',
      );
    });

    afterAll(() => door.open());

    test('a second run names the first, and changes nothing', async () => {
      const second = await lab.cli.up({ args: ['-e', 'extra_server_args=--debug'], expect: 1 });
      const problem = failures(second)['server-1'];
      expect(problem).toMatchObject({ code: 'LOCKED', host: 'server-1' });
      expect(problem?.message).toMatch(new RegExp(`another run holds the lock.*process ${running.pid}\\b`));
      expect(problem?.fix).toMatch(/Wait until it has ended/);
      expect(endedAs(second.events, 'changed')).toEqual([]);
    });

    test('Ctrl-C ends it at once', async () => {
      running.kill('SIGINT');
      const { code, events, stderr } = await running.ended;
      expect(code, stderr).toBe(130);
      expect(ofKind(events, 'interrupted')).toMatchObject([{ running: ['agent-1: Start or restart k3s'] }]);
      expect(events.at(-1)).toMatchObject({ kind: 'run-finished', status: 'interrupted' });
      for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
    });
  });

  test('the next run completes the cluster', async () => {
    await lab.cli.up();
    expect(Object.values(await clusterNodes(lab.cli, 'lab'))).toMatchObject(
      Array(2).fill({ ready: true, cordoned: false }),
    );
    await lab.cli.plan({ expect: 0 });
  });

  test('Ctrl-C before any host has answered: exit code 130, and nothing is changed', variant, async () => {
    // With the only server frozen, the run cannot look at anything.
    const server = lab.nodes.node('server-1');
    await lab.nodes.pause(server);
    const running = lab.cli.start(['up', '--yes', '--output', 'json']);
    await running.until(({ kind }) => kind === 'run-started');
    running.kill('SIGINT');
    await running.until(({ kind }) => kind === 'interrupted');
    await lab.nodes.unpause(server);
    const { code, events } = await running.ended;
    expect(code).toBe(130);
    expect(endedAs(events, 'changed')).toEqual([]);
  });

  test(
    'what up refuses, plan refuses too; status shows the nodes; no token is printed',
    variant,
    async () => {
      await lab.cli.up();
      await lab.nodes.writeInventory({ token: 'quite-another-token' });
      const plan = await lab.cli.plan({ expect: 1 });
      expect(failures(plan)['server-1']).toMatchObject({ code: 'TOKEN_DIFFERS' });
      const status = await lab.cli.run(['status'], { expect: 0 });
      expect(status.stderr).toContain('The drift is unknown');
      for (const { stdout, stderr } of [plan, status])
        expect(stdout + stderr).not.toMatch(/the-token-of-this-cluster|quite-another-token/);
      await lab.nodes.writeInventory();
    },
  );

  test(
    'a reset that fails on a server leaves the context, so that its cluster can still be reached',
    variant,
    async () => {
      await lab.cli.up();
      const uninstaller = '/usr/local/bin/k3s-uninstall.sh';
      await on(
        lab,
        'server-1',
        `cp -p ${uninstaller} /opt/ && printf '#!/bin/sh\\nexit 3\\n' >${uninstaller}`,
      );
      const reset = await lab.cli.run(['reset', '--yes', '--confirm', 'lab', '--output', 'json'], {
        expect: 1,
      });
      expect(failures(reset)).toHaveProperty('server-1');
      await on(lab, 'server-1', `mv /opt/k3s-uninstall.sh ${uninstaller}; systemctl start k3s`);
      await expect
        .poll(() => clusterNodes(lab.cli, 'lab').catch(() => ({})), { timeout: 60_000 })
        .toHaveProperty('server-1');
      await lab.cli.up();
    },
  );
});

test(
  'an agent with a wrong token is named with its log and the likely cause, before its deadline, and joins once the inventory is correct',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1 });
    await lab.cli.up({ args: ['--limit', 'server-1'] });
    await lab.nodes.writeInventory({
      // The format of `k3s token create`: only the server can know that this token does not exist.
      extra_service_envs: `{{ ['K3S_TOKEN=abcdef.0123456789abcdef'] if inventory_hostname == 'agent-1' else [] }}`,
    });
    const up = await lab.cli.up({ expect: 1 });
    const { 'agent-1': problem, ...others } = failures(up);
    expect(others).toEqual({});
    expect(problem).toMatchObject({ code: 'WAIT_HOPELESS', host: 'agent-1', step: 'k3s_service' });
    // The message contains the log line, its likely cause and a fix.
    expect(problem?.message).toMatch(/not authorized|Failed to validate connection/);
    expect(problem?.message).toMatch(/likely: .*token/);
    expect(problem?.fix).toMatch(/run fleet up again/);
    expect(Object.keys(await clusterNodes(lab.cli))).not.toContain('agent-1');
    expect(endedAs(up.events, 'changed').filter((name) => !name.startsWith('agent-1'))).toEqual([]);

    await lab.nodes.writeInventory();
    await lab.cli.up();
    expect((await clusterNodes(lab.cli))['agent-1']).toMatchObject({ ready: true });
    await lab.cli.plan({ expect: 0 });
  },
);
