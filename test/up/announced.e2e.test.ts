import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { variant } from '../fleet/variants.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { on } from './lab.ts';
import { onTerminal } from './terminal.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** What deletes, downgrades, interrupts or begins a cluster is named before the question, and again in the result. */

const [older, newer, nextMinor] = ['v1.33.9+k3s1', 'v1.33.10+k3s1', 'v1.34.1+k3s1'] as const;
const channels: Record<string, string> = { stable: newer, 'v1.33': older, 'v1.32': 'v1.32.9+k3s1' };
const kube = 'k3s kubectl --cache-dir=/run/k3s/test';
let lab: UpgradeLab;

beforeAll(async () => {
  lab = await startUpgradeLab({ servers: 1, agents: 2 }, [newer, older, nextMinor], channels);
});

afterAll(async () => {
  await lab?.stop();
});

const dangers = (text: string) => text.split('\n').flatMap((line) => /^\s*! (.*)/.exec(line)?.[1] ?? []);
const result = (text: string) => text.slice(text.lastIndexOf('Recap'));

test('with --yes a new cluster is announced when it begins, and the last lines name it', async () => {
  await lab.write({ k3s_version: 'stable' });
  const { stderr } = await lab.cli.run(['up', '--yes', '--limit', '!agent-2'], { expect: 0 });
  expect(dangers(stderr)).toEqual(['Begin a new cluster on server-1']);
  expect(stderr).not.toContain('warning');
  const lines = result(stderr).replace(/^Still starting: .*\n/m, '');
  expect(lines.trimEnd().split('\n').slice(3)).toEqual([
    'Untested in the pod network: no node has flannel.',
    `Cluster k3s-ansible is ready: k3s ${newer}, 2 nodes.`,
    'It has no backup yet: fleet backup save --to DIR',
    expect.stringMatching(/^kubectl .*--context k3s-ansible get nodes$/),
  ]);
});

test('after a channel has gone back the nodes stay, and a new node gets their version', async () => {
  channels.stable = older;
  const { events } = await lab.cli.up();
  expect(new Set(endedAs(events, 'changed').map((task) => task.split(':')[0]))).toEqual(new Set(['agent-2']));
  expect(ofKind(events, 'warning').find(({ code }) => code === 'CHANNEL_BEHIND')?.message).toContain(
    `stable means ${older} now, which is older than the installed ${newer}`,
  );
  expect(Object.values(await lab.versions())).toEqual([newer, newer, newer]);
});

/** For variants. */
async function installNewer(): Promise<void> {
  await lab.write();
  await lab.cli.up();
}

test.each([
  ['plan', 'v1.33'],
  ['plan', 'v1.32'],
  ['upgrade', 'stable'],
])('fleet %s does not go back with k3s_version: %s', variant, async (command, version) => {
  await installNewer();
  channels.stable = older;
  await lab.write({ k3s_version: version });
  const args = command === 'plan' ? [command] : [command, '--yes'];
  const { events } = await lab.cli.run([...args, '--output', 'json'], { expect: 0 });
  expect(endedAs(events, 'changed', 'would-change')).toEqual([]);
  expect(ofKind(events, 'warning').filter(({ code }) => code === 'CHANNEL_BEHIND')).toHaveLength(1);
});

test('an exact version goes back, and that is called a downgrade', async () => {
  await lab.write({ k3s_version: older });
  const { stdout } = await lab.cli.run(['plan', '--diff'], { expect: 2 });
  expect(dangers(stdout)).toContain(
    `Replace k3s ${newer} with the older ${older} on server-1, agent-1 and agent-2`,
  );
  expect(stdout).toContain(`Downgrade k3s ${newer} → ${older} on server-1`);
  expect(stdout).not.toMatch(/Upgrade k3s|, upgrade|upgrade:|pods run on/);
});

test('upgrade --all names the version and the drains before its question', variant, async () => {
  await installNewer();
  await lab.write({ k3s_version: nextMinor });
  const { code, before, after } = await onTerminal(lab.cli, ['upgrade', '--all'], () => 'n');
  expect(before).toContain(`Upgrade k3s ${newer} → ${nextMinor} on server-1`);
  expect(dangers(before).join('\n')).toMatch(/Drain .*agent-1/);
  expect(dangers(before)).toContain('Restart server-1: the API is away for some seconds');
  expect([code, after.includes('Nothing was changed.')]).toEqual([0, true]);
});

test('up --all names a deletion before its question and in the result, and stops before another one', async () => {
  const manifests = ['one', 'two'].map((name) => path.join(lab.nodes.directory, `${name}.yml`));
  for (const file of manifests) {
    const name = path.basename(file, '.yml');
    await writeFile(file, `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, namespace: default}\n`);
  }
  await lab.write({ extra_manifests: manifests });
  await lab.cli.up();
  await on(lab, 'server-1', `${kube} get configmap one two`);
  await lab.write({ extra_manifests: manifests.slice(1) });
  const done = await onTerminal(lab.cli, ['up', '--all'], () => 'y');
  expect(done.code, done.after).toBe(0);
  expect(dangers(done.before).join('\n')).toMatch(/Delete .*one/);
  expect(dangers(done.after).sort()).toEqual(dangers(done.before).sort());

  await lab.write({ extra_manifests: manifests.slice(1), node_labels: { rack: 'a' } });
  const stopped = await onTerminal(lab.cli, ['up', '--all'], async () => {
    await lab.write({ node_labels: { rack: 'a' } });
    return 'y';
  });
  expect(dangers(stopped.before)).toEqual([]);
  expect([stopped.code, stopped.after]).toEqual([1, expect.stringContaining('DANGER_NOT_PLANNED')]);
  await on(lab, 'server-1', `${kube} get configmap two`);
});

test('up --all asks nothing if there is nothing to change', async () => {
  await lab.write({
    extra_manifests: [path.join(lab.nodes.directory, 'two.yml')],
    node_labels: { rack: 'a' },
  });
  const { code, before } = await onTerminal(lab.cli, ['up', '--all'], () => 'n');
  expect([code, before.includes('[y/N]')]).toEqual([0, false]);
});

test('a saved plan names its deletion before it runs, and in the result', async () => {
  await lab.write({ node_labels: { rack: 'a' } });
  const planned = await lab.cli.run(['plan', '--out', 'removal.plan'], { expect: 2 });
  expect(dangers(planned.stdout).join('\n')).toMatch(/Delete .*two/);
  const { stderr } = await lab.cli.run(['up', 'removal.plan', '--yes'], { expect: 0 });
  expect(dangers(stderr.slice(0, stderr.lastIndexOf('Recap')))).toEqual(dangers(planned.stdout));
  expect(dangers(stderr.slice(0, stderr.search(/^server-1: /m)))).toEqual(dangers(planned.stdout));
  expect(dangers(result(stderr)).sort()).toEqual(dangers(planned.stdout).sort());
});

test('a stopped agent is started, not restarted', variant, async () => {
  await installNewer();
  await lab.cli.run(['stop', '--yes', '--limit', 'agent-1'], { expect: 0 });
  const { stdout } = await lab.cli.run(['plan'], { expect: 2 });
  expect(stdout).toContain('Start k3s on agent-1.');
});

test('reset shows its plan before it asks for the name of the cluster', async () => {
  const { code, before, after } = await onTerminal(
    lab.cli,
    ['reset', '--limit', 'server-1'],
    () => 'k3s-ansible',
  );
  expect(code, after).toBe(0);
  expect(dangers(before).join('\n')).toMatch(/Remove k3s.*server-1/);
  expect(dangers(result(after)).sort()).toEqual(dangers(before).sort());
});

test.each([[[]], [['--limit', 'server-1']]])(
  'up %j begins no second cluster beside the agents',
  async (args) => {
    const { events } = await lab.cli.up({ args, expect: 1 });
    expect(ofKind(events, 'run-failed').map(({ error }) => error)).toMatchObject([
      {
        code: 'CLUSTER_DATA_LOST',
        message: expect.stringContaining('the cluster that agent-1, agent-2 joined'),
        fix: expect.stringContaining('fleet snapshot restore FILE'),
      },
    ]);
    expect(endedAs(events, 'changed')).toEqual([]);
  },
);
