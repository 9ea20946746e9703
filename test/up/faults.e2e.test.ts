import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { snapshotDifferences } from '../fleet/filesystem-snapshot.ts';
import type { FakeNode } from '../fleet/nodes.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { type Ended, type EventOf, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, doorOn, installScriptWithDoor, type Lab, on, serviceStarts, startLab } from './lab.ts';
import { ReadyzWatch } from './readyz-watch.ts';

/** Faults during a run: the error that fleet reports, what stays unchanged, and that the next run repairs the rest. */

type Problem = EventOf<'host-failed'>['error'];

/** No airgap folder and no reachable download server: these runs must be refused before any download. */
const nobody = 'http://127.0.0.1:9/nobody';
const online = { airgap_dir: null, artifact_url: nobody, k3s_install_url: nobody };

/** Why hosts left the run, by name. */
const failures = (ended: Ended): Readonly<Record<string, Problem>> =>
  Object.fromEntries(ofKind(ended.events, 'host-failed').map(({ host, error }) => [host, error]));

/** The services and files of nodes that a run could change. */
async function stateOf(lab: Lab, nodes: readonly FakeNode[]) {
  return Promise.all(
    nodes.map(async (node) => ({
      name: node.name,
      services: await serviceStarts(lab, node),
      files: await lab.nodes.snapshotFilesystem(node, ['/etc', '/usr/local', '/home', '/root']),
    })),
  );
}

async function expectUntouched(lab: Lab, before: Awaited<ReturnType<typeof stateOf>>): Promise<void> {
  const after = await stateOf(
    lab,
    before.map(({ name }) => lab.nodes.node(name)),
  );
  for (const [index, { name, services, files }] of before.entries()) {
    expect(after[index]?.services, name).toEqual(services);
    expect(snapshotDifferences(files, after[index]?.files ?? new Map()), name).toEqual([]);
  }
}

async function clusterCa(lab: Lab, node: FakeNode): Promise<string> {
  return on(lab, node, 'sha256sum < /var/lib/rancher/k3s/server/tls/server-ca.crt');
}

describe('three servers and two agents', () => {
  const token = 'the-token-of-this-cluster';
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab({ servers: 3, agents: 2, vars: { token } });
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('a wrong clock: the node and the difference are named, and nothing is changed', async () => {
    const before = await stateOf(lab, lab.nodes.nodes);
    // All nodes share the clock of one kernel, so `date` is replaced by a program that is an hour ahead.
    await on(
      lab,
      'agent-1',
      `cp /bin/date /opt/date-as-it-is && printf '#!/bin/sh\nexec /opt/date-as-it-is -d "1 hour" "$@"\n' > /opt/date-ahead &&
       chmod 755 /opt/date-ahead && mount --bind /opt/date-ahead /usr/bin/date`,
    );
    const up = await lab.cli.up({ expect: 1 });
    await on(lab, 'agent-1', 'umount /usr/bin/date && rm /opt/date-ahead /opt/date-as-it-is');
    const { 'agent-1': problem, ...others } = failures(up);
    expect(others).toEqual({});
    const [, ahead] = /its clock is about (\d+) s ahead of the others/.exec(problem?.message ?? '') ?? [];
    // The nodes do not report their clocks at the same moment.
    expect(Math.abs(Number(ahead) - 3600)).toBeLessThan(60);
    expect(endedAs(up.events, 'changed')).toEqual([]);
    await expectUntouched(lab, before);
  });

  test('an agent that cannot be reached is named, the others are installed, and the run fails', async () => {
    await lab.nodes.kill(lab.nodes.node('agent-2'));
    const up = await lab.cli.up({ expect: 1, args: ['--timeout', '10'] });
    const { 'agent-2': problem, ...others } = failures(up);
    expect(others).toEqual({});
    expect(problem?.message).toContain(lab.nodes.node('agent-2').address);
    expect(problem?.fix).toBeTruthy();
    const nodes = await clusterNodes(lab.cli);
    expect(Object.keys(nodes).sort()).toEqual(['agent-1', 'server-1', 'server-2', 'server-3']);
    expect(Object.values(nodes).every(({ ready }) => ready)).toBe(true);
    expect(ofKind(up.events, 'run-finished')[0]).toMatchObject({
      status: 'failed',
      hosts: { 'agent-2': { changed: 0 }, 'agent-1': { failed: 0 } },
    });
    await lab.nodes.start(lab.nodes.node('agent-2'));
  });

  test.runIf(runsVariants)(
    'an agent with a wrong token: named with what its log says and the likely cause, before its deadline',
    async () => {
      await lab.nodes.writeInventory({
        // The format of `k3s token create`: only the server can know that this token does not exist.
        extra_service_envs: `{{ ['K3S_TOKEN=abcdef.0123456789abcdef'] if inventory_hostname == 'agent-2' else [] }}`,
      });
      const up = await lab.cli.up({ expect: 1 });
      const { 'agent-2': problem, ...others } = failures(up);
      expect(others).toEqual({});
      expect(problem).toMatchObject({ code: 'WAIT_HOPELESS', host: 'agent-2', step: 'k3s_service' });
      // The message contains the log line, its likely cause and a fix.
      expect(problem?.message).toMatch(/not authorized|Failed to validate connection/);
      expect(problem?.message).toMatch(/likely: .*token/);
      expect(problem?.fix).toMatch(/run fleet up again/);
      expect(Object.keys(await clusterNodes(lab.cli))).not.toContain('agent-2');
      expect(endedAs(up.events, 'changed').filter((name) => !name.startsWith('agent-2'))).toEqual([]);
    },
  );

  test.runIf(runsVariants)('the agent joins once the inventory is correct', async () => {
    await lab.nodes.writeInventory();
    await lab.cli.up();
    expect((await clusterNodes(lab.cli))['agent-2']).toMatchObject({ ready: true });
    await lab.cli.plan({ expect: 0 });
  });

  test.runIf(runsVariants).each([
    [
      'another token than the live one',
      { token: 'quite-another-token' },
      'TOKEN_DIFFERS',
      /token in the inventory is not the one/,
      /fleet rotate token/,
    ],
    [
      'a skipped minor version',
      { k3s_version: 'v1.35.1+k3s1', ...online },
      'MINOR_SKIPPED',
      /would skip a minor version/,
      /v1\.34 release first/,
    ],
    [
      'an older minor version',
      { k3s_version: 'v1.32.9+k3s1', ...online },
      'MINOR_DOWNGRADE',
      /cannot go back to v1\.32\.9\+k3s1/,
      /To stay, set k3s_version: .* run fleet rollback/,
    ],
  ])('%s is refused, and nothing is changed', async (_what, vars, code, because, fix) => {
    const before = await stateOf(lab, lab.nodes.nodes);
    await lab.nodes.writeInventory(vars);
    const up = await lab.cli.up({ expect: 1 });
    const problem = failures(up)['server-1'];
    expect(problem).toMatchObject({ code, host: 'server-1' });
    expect(problem?.message).toMatch(because);
    expect(problem?.fix).toMatch(fix);
    expect(up.stdout + up.stderr).not.toMatch(/the-token-of-this-cluster|quite-another-token/);
    expect(endedAs(up.events, 'changed')).toEqual([]);
    const { stderr } = await lab.cli.run(['upgrade', '--yes'], { expect: 1 });
    expect(stderr).toContain(`error[${code === 'MINOR_SKIPPED' ? 'UPGRADE_PATH' : code}]`);
    expect(stderr).toMatch(/\nStopped: nothing was changed\.\n$/);
    await expectUntouched(lab, before);
  });

  test.runIf(runsVariants)(
    'what up refuses, plan refuses too; status shows the nodes; no token is printed',
    async () => {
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

  test('a wiped first server joins the others again, and does not form a second cluster', async () => {
    const [first, ...others] = lab.nodes.servers;
    if (first === undefined || others[0] === undefined) throw new Error('there are three servers');
    const ca = await clusterCa(lab, others[0]);
    // It starts again before it is repaired, without the settings that made it join.
    await on(
      lab,
      first,
      'systemctl kill -s KILL k3s; systemctl stop k3s; rm -rf /var/lib/rancher /etc/rancher; systemctl start k3s',
    );
    const status = await lab.cli.run(['status'], { expect: 1 });
    expect(status.stdout).toMatch(/^server-2 +server +ready .* voter /m);
    expect(status.stderr).toContain('server-1 is not ready: it belongs to a separate cluster.');
    const refused = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
    expect(endedAs(refused.events, 'changed')).toEqual([]);
    for (const { stdout, stderr } of [status, refused])
      expect(stdout + stderr).toContain('Take the other servers out of the inventory.');
    await on(
      lab,
      first,
      `systemctl kill -s KILL k3s; systemctl disable --now k3s 2> /dev/null
       rm -rf /var/lib/rancher /etc/rancher /etc/systemd/system/k3s* /usr/local/bin/*; systemctl daemon-reload`,
    );
    const plan = await lab.cli.run(['plan', '--diff'], { expect: 2 });
    expect(plan.stdout).not.toContain('cluster-init');
    await lab.cli.up();
    for (const node of lab.nodes.servers) expect(await clusterCa(lab, node), node.name).toBe(ca);
    const nodes = await clusterNodes(lab.cli);
    expect(Object.keys(nodes).sort()).toEqual(['agent-1', 'agent-2', 'server-1', 'server-2', 'server-3']);
    for (const [name, { ready, voter }] of Object.entries(nodes)) {
      expect({ ready, voter }, name).toEqual({
        ready: true,
        voter: name.startsWith('server') ? true : undefined,
      });
    }
    await lab.cli.plan({ expect: 0 });
  });

  test.runIf(runsVariants)(
    'reboot: every node once, servers one at a time with the quorum kept, then the agents',
    async () => {
      const before = new Map<string, string | undefined>();
      for (const node of lab.nodes.nodes) before.set(node.name, await lab.nodes.bootId(node));
      const watch = await ReadyzWatch.start(lab.nodes.servers, lab.cli.kubeconfig);
      let reboot: Ended;
      try {
        reboot = await lab.cli.run(['reboot', '--yes', '--output', 'json'], { expect: 0 });
      } finally {
        await watch.stop();
      }
      for (const node of lab.nodes.nodes) {
        expect(await lab.nodes.bootId(node), node.name).not.toBe(before.get(node.name));
      }
      const order = ofKind(reboot.events, 'task-finished')
        .filter(({ status, step }) => status === 'changed' && step === 'reboot')
        .map(({ host }) => host);
      expect(order.slice(0, 3)).toEqual(['server-1', 'server-2', 'server-3']);
      expect(order.slice(3).sort()).toEqual(['agent-1', 'agent-2']);
      expect(watch.mostAway).toBeLessThanOrEqual(1);
      const nodes = await clusterNodes(lab.cli);
      expect(Object.values(nodes).map(({ ready, cordoned }) => ready && !cordoned)).toEqual(
        Array(5).fill(true),
      );
      await lab.cli.plan({ expect: 0 });
    },
  );
});

describe('one server and an agent', () => {
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 1, vars: { cluster_context: 'lab' } });
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('two runs at once: the second names the first, and changes nothing', async () => {
    await lab.nodes.writeInventory({ k3s_install_script: await installScriptWithDoor(lab) });
    const door = await doorOn(lab, 'server-1');
    const first = lab.cli.start(['up', '--yes', '--output', 'json']);
    await first.until((event) => event.kind === 'task-started' && event.step === 'k3s_install');
    const second = await lab.cli.up({ expect: 1 });
    await door.open();
    await lab.nodes.writeInventory();
    const problem = failures(second)['server-1'];
    expect(problem).toMatchObject({ code: 'LOCKED', host: 'server-1' });
    expect(problem?.message).toMatch(new RegExp(`another run holds the lock.*process ${first.pid}\\b`));
    expect(problem?.fix).toMatch(/Wait until it has ended/);
    expect(endedAs(second.events, 'changed')).toEqual([]);

    const done = await first.ended;
    expect(done.code, done.stderr).toBe(0);
    const nodes = await clusterNodes(lab.cli, 'lab');
    expect(Object.values(nodes).map(({ ready }) => ready)).toEqual([true, true]);
  });

  test('reset requires the name of the cluster', async () => {
    for (const args of [
      ['reset', '--yes'],
      ['reset', '--yes', '--confirm', 'another'],
    ]) {
      const { stderr } = await lab.cli.run(args, { expect: 64 });
      expect(stderr).toContain('lab');
    }
    await lab.cli.plan({ expect: 0 });
  });

  test.runIf(runsVariants)(
    'a reset that fails on a server leaves the context, so that its cluster can still be reached',
    async () => {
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
