import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type Ended, endedAs, FleetCli, ofKind } from './fleet-cli.ts';
import { on } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** An inventory of agents whose server is managed elsewhere. */

const [first, serverRuns] = ['v1.33.9+k3s1', 'v1.34.1+k3s1'] as const;
let lab: UpgradeLab;
let edge: FleetCli;

async function writeEdge(vars: Record<string, unknown> = {}) {
  const { releases, nodes } = lab;
  const inventory = parse(
    nodes.inventoryText({
      artifact_url: `${releases.releasesUrl}/download`,
      k3s_install_url: releases.installScriptUrl,
      api_endpoint: `https://${nodes.node('server-1').address}:6443`,
      ...vars,
    }),
  );
  delete inventory.k3s_cluster.children.server;
  await writeFile(edge.inventory, stringify(inventory));
}

beforeAll(async () => {
  lab = await startUpgradeLab({ servers: 1, agents: 2 }, [first, serverRuns]);
  await lab.write({ k3s_version: serverRuns });
  await lab.cli.up({ args: ['--limit', 'server-1'] });
  edge = await FleetCli.make(lab.nodes.directory, path.join(lab.nodes.directory, 'edge.yml'));
  await writeEdge();
});

afterAll(async () => {
  await lab?.stop();
});

const warnings = ({ events }: Ended) =>
  ofKind(events, 'warning').filter(({ code }) => code === 'NEEDS_SERVER');

test('an endpoint that does not answer is found before any change', async () => {
  await writeEdge({ api_endpoint: `${lab.nodes.node('server-1').address}:6444` });
  const { events } = await edge.up({ expect: 1 });
  expect(ofKind(events, 'host-failed')[0]?.error.message).toContain(':6444');
  expect(endedAs(events, 'changed')).toEqual([]);
  await writeEdge();
});

test('the agents are installed, and a second run changes nothing', async () => {
  const { stdout } = await edge.run(['plan'], { expect: 2 });
  expect(stdout).toContain(`Install k3s ${first} on agent-1 and agent-2`);
  expect(stdout).not.toContain('new cluster');
  await edge.up();
  expect(await lab.versions()).toEqual({ 'server-1': serverRuns, 'agent-1': first, 'agent-2': first });
  expect(endedAs((await edge.up()).events, 'changed')).toEqual([]);
  await edge.run(['drift'], { expect: 0 });
  const history = await edge.run(['history', '--output', 'json'], { expect: 0 });
  expect(JSON.parse(history.stdout).entries).toMatchObject([{ serial: 1, command: 'up', k3sVersion: first }]);
});

test('status shows their Nodes, and a stopped agent is started', async () => {
  const status = async (code: number) =>
    JSON.parse((await edge.run(['status', '--output', 'json'], { expect: code })).stdout);
  expect((await status(0)).nodes).toMatchObject(Array(2).fill({ ready: true, running: first, drift: 0 }));
  await on(lab, 'agent-2', 'systemctl stop k3s-agent');
  expect((await status(1)).nodes).toMatchObject([{ ready: true }, { ready: false }]);
  await edge.up();
  await status(0);
});

test('an upgrade goes one agent at a time, and says that it cannot drain', async () => {
  const upgraded = await edge.run(['upgrade', '--to', serverRuns, '--yes', '--output', 'json'], {
    expect: 0,
  });
  expect(ofKind(upgraded.events, 'wave-started').map(({ hosts }) => hosts)).toEqual([
    ['agent-1'],
    ['agent-2'],
  ]);
  expect(ofKind(upgraded.events, 'warning').map(({ code }) => code)).toContain('WORKLOADS_UNCHECKED');
  expect(warnings(upgraded).map(({ message }) => message.split(',')[0])).toEqual([
    'fleet cannot drain agent-1',
    'fleet cannot drain agent-2',
  ]);
  expect(new Set(Object.values(await lab.versions()))).toEqual(new Set([serverRuns]));
});

test('what needs a server says so', async () => {
  await writeEdge({ k3s_version: serverRuns, node_labels: { rack: 'a' } });
  expect(warnings(await edge.plan({ expect: 0 }))[0]?.message).toContain('cannot set node_labels');
  for (const args of [
    ['kubeconfig'],
    ['snapshot', 'save'],
    ['rotate', 'token', '--yes'],
    ['remove', 'agent-1', '--yes'],
  ])
    expect((await edge.run(args, { expect: 64 })).stderr).toContain('error[NO_SERVER]');
});

test('a reset removes k3s from the agents, and leaves the server alone', async () => {
  await edge.run(['reset', '--yes', '--confirm', 'edge'], { expect: 0 });
  await on(lab, 'agent-1', '! test -e /usr/local/bin/k3s');
  await on(lab, 'server-1', 'systemctl is-active k3s');
});
