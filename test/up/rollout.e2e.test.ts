import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runsVariants } from '../fleet/tiers.ts';
import { ofKind } from './fleet-cli.ts';
import { clusterNodes, on, serviceStarts, startLab } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Maintenance windows and pauses of a rollout, and warnings about APIs that the new release removes. */

const old = 'v1.31.5+k3s1';
/** No longer serves `flowcontrol.apiserver.k8s.io/v1beta3`. */
const next = 'v1.32.3+k3s1';

/** A maintenance window that begins some hours before or after the current time. */
function window(inHours: number): string {
  const from = new Date(Date.now() + inHours * 3_600_000);
  const until = new Date(from.getTime() + 2 * 3_600_000);
  const days = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
  const said = (at: Date): string => `${days[at.getUTCDay()]} ${at.toISOString().slice(11, 16)}`;
  return `${said(from)}-${said(until)} UTC`;
}

describe('a server and an agent', () => {
  let lab: UpgradeLab;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 1, user: 'root' }, [old, next]);
    // Maintenance windows do not apply to a new cluster.
    await lab.write({ k3s_version: old, maintenance_window: window(12) });
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const started = async () =>
    Promise.all(
      lab.nodes.nodes.map(async (node) =>
        Object.entries(await serviceStarts(lab, node)).filter(([name]) => name.startsWith('k3s')),
      ),
    );

  test('a manifest of ours that the release cannot apply is refused before anything is done', async () => {
    const manifest = path.join(lab.nodes.directory, 'flow.yaml');
    await writeFile(
      manifest,
      'apiVersion: flowcontrol.apiserver.k8s.io/v1beta3\nkind: FlowSchema\nmetadata: {name: mine}\n',
    );
    await lab.write({ k3s_version: next, extra_manifests: [manifest] });
    const up = await lab.cli.up({ expect: 1 });
    expect(ofKind(up.events, 'host-failed').map(({ error }) => error.code)).toContain('REMOVED_API');
    expect(ofKind(up.events, 'task-started')).toEqual([]);
    const allowed = await lab.cli.run(['plan', '--output', 'json', '--allow-removed-apis'], { expect: 2 });
    expect(ofKind(allowed.events, 'warning').map(({ code }) => code)).toContain('REMOVED_API');
  });

  test('outside the window nothing is restarted, and the plan says when; who asks for removed APIs is told', async () => {
    const before = await started();
    await on(lab, 'server-1', 'k3s kubectl get flowschemas.v1beta3.flowcontrol.apiserver.k8s.io');
    await lab.write({ k3s_version: next, maintenance_window: window(12) });
    const plan = await lab.cli.plan({ expect: 2 });
    const told = ofKind(plan.events, 'warning');
    expect(told.find(({ code }) => code === 'REMOVED_API')?.message).toMatch(
      /v1\.32 does not serve .*flowcontrol\.apiserver\.k8s\.io\/v1beta3 flowschemas, removed in v1\.32 \(now flowcontrol\.apiserver\.k8s\.io\/v1\), requested from server-1$/,
    );
    expect(told.find(({ code }) => code === 'OUTSIDE_WINDOW')?.fix).toMatch(
      /The next window opens .* UTC \(in 1[12] h/,
    );
    expect(ofKind(plan.events, 'waves-planned')[0]?.waves.map(({ hosts }) => hosts.join())).toEqual([
      'server-1',
      'agent-1',
    ]);
    const up = await lab.cli.up({ expect: 1 });
    expect(ofKind(up.events, 'run-failed')[0]?.error).toMatchObject({ code: 'OUTSIDE_WINDOW' });
    expect(await lab.versions()).toEqual({ 'server-1': old, 'agent-1': old });
    expect(await started()).toEqual(before);
    // The release was uploaded already, so that the next window can begin with it.
    expect(await on(lab, 'server-1', 'ls /usr/local/bin/.k3s-staged-by-fleet | wc -l')).toBe('1');
  });

  test.runIf(runsVariants)(
    'inside it the rollout pauses after the servers, and the next run goes on',
    async () => {
      await lab.write({
        k3s_version: next,
        maintenance_window: window(-1),
        pause_after: { servers: 'ask' },
        drain: false,
      });
      const paused = await lab.cli.up({ expect: 1 });
      expect(ofKind(paused.events, 'wave-paused')).toMatchObject([{ after: 'the servers', number: 1 }]);
      expect(ofKind(paused.events, 'run-failed')[0]?.error).toMatchObject({ code: 'PAUSED' });
      expect(await lab.versions()).toEqual({ 'server-1': next, 'agent-1': old });
      const rest = await lab.cli.up();
      expect(ofKind(rest.events, 'wave-paused')).toEqual([]);
      expect(await lab.versions()).toEqual({ 'server-1': next, 'agent-1': next });
    },
  );

  test.runIf(runsVariants)('--now does it at any time', async () => {
    await lab.write({
      k3s_version: next,
      maintenance_window: window(12),
      server_config_yaml: 'debug: true\n',
    });
    const before = await started();
    const refused = await lab.cli.up({ expect: 1 });
    expect(ofKind(refused.events, 'run-failed')[0]?.error.message).toMatch(
      /does not disrupt server-1: its configuration changes/,
    );
    await lab.cli.up({ args: ['--now'] });
    expect((await started())[0]).not.toEqual(before[0]);
    await lab.cli.plan({ expect: 0 });
  });

  test('a custom step that declares nothing waits for the window, and restarts one node after the other', async () => {
    await mkdir(path.join(lab.cli.folder, 'steps'));
    await writeFile(
      path.join(lab.cli.folder, 'steps', 'bounce.mjs'),
      `export const steps = ({ defineStep, args, change, sh }) => [defineStep({
        name: 'k3s_bounce', summary: 'Restarts k3s.', args: args({}), examples: ['- k3s_bounce:'], look: () => ({}),
        plan: () => change('it is asked for', [
          { kind: 'run', what: 'restart k3s', script: sh\`systemctl try-restart 'k3s.servic[e]' 'k3s-agent.servic[e]'\` },
        ], { imperative: true }),
      })];`,
    );
    await writeFile(
      path.join(lab.cli.folder, 'bounce.yml'),
      '- {hosts: all, gather_facts: false, strategy: rolling, tasks: [{k3s_bounce: }]}\n',
    );
    const play = ['play', 'bounce.yml', '--output', 'json'];
    const before = await started();
    const held = await lab.cli.run(play, { expect: 1 });
    expect(ofKind(held.events, 'run-failed')[0]?.error).toMatchObject({ code: 'OUTSIDE_WINDOW' });
    expect(await started()).toEqual(before);
    const { events } = await lab.cli.run([...play, '--now'], { expect: 0 });
    expect(ofKind(events, 'waves-planned')[0]?.waves).toMatchObject([
      { hosts: ['server-1'], what: 'run tasks that may restart k3s' },
      { hosts: ['agent-1'] },
    ]);
    expect(ofKind(events, 'wave-started').map(({ hosts }) => hosts)).toEqual([['server-1'], ['agent-1']]);
    for (const [index, starts] of (await started()).entries()) expect(starts).not.toEqual(before[index]);
  });
});

test.runIf(runsVariants)(
  'a play rolls over the servers alone, and kubectl outlives the first one',
  async () => {
    await using lab = await startLab({ servers: 3, agents: 1, user: 'root' });
    await lab.cli.up();
    await writeFile(
      path.join(lab.cli.folder, 'servers.yml'),
      '- {hosts: server, gather_facts: false, strategy: rolling, tasks: [{command: sync}]}\n',
    );
    const { events } = await lab.cli.run(['play', 'servers.yml', '--output', 'json'], { expect: 0 });
    expect(ofKind(events, 'wave-started').map(({ hosts }) => hosts)).toEqual(
      lab.nodes.servers.map(({ name }) => [name]),
    );
    const screenOf = async (...args: string[]): Promise<string> => {
      const { stdout, stderr } = await lab.cli.run(args, { expect: 0 });
      return stdout + stderr;
    };
    expect(await screenOf('up', '--yes', '--limit', 'server-2')).not.toContain('KUBECONFIG_SERVER_DOWN');
    await on(lab, 'server-1', 'systemctl stop k3s');
    expect(await screenOf('kubeconfig', '--print')).toContain(
      `server: https://${lab.nodes.node('server-2').address}:6443`,
    );
    await lab.nodes.kill(lab.nodes.node('server-1'));
    const screen = await screenOf('kubeconfig');
    expect(screen).toContain('server-1 is off');
    expect(screen).not.toContain('firewall');
    expect(await screenOf('up', '--yes', '--tolerate-down')).not.toContain('API_NOT_REACHED');
    expect(await clusterNodes(lab.cli)).toHaveProperty('agent-1');
  },
);
