// @module-tag variant: further cases of test/up/upgrade.e2e.test.ts

import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { ofKind } from './fleet-cli.ts';
import { clusterNodes, on, serviceStarts, startLab } from './lab.ts';
import { windowIn } from './maintenance-window.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Maintenance windows and pauses of a rollout. */

const { first: old, patch: next } = testedReleases;

describe('a server and an agent', () => {
  let lab: UpgradeLab;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 1, user: 'root' }, [old, next]);
    // Maintenance windows do not apply to a new cluster.
    await lab.write({ k3s_version: old, maintenance_window: windowIn(12) });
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

  test('inside the window the rollout pauses after the servers, and the next run goes on', async () => {
    await lab.write({
      k3s_version: next,
      maintenance_window: windowIn(-1),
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
  });

  test('--now does it at any time', async () => {
    await lab.write({
      k3s_version: next,
      maintenance_window: windowIn(12),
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
});

test('a play rolls over the servers alone, and kubectl outlives the first one', async () => {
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
});
