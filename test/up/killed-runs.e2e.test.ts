import { spawn } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant, withVariants } from '../fleet/variants.ts';
import { endedAs, FleetProcess, ofKind } from './fleet-cli.ts';
import { on, remains } from './lab.ts';
import { killedRuns, momentAt, momentPairs, seed } from './random-moments.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** What the next run makes of one that was killed. It also runs on real releases of k3s. */

const { first, patch } = testedReleases;
const minors = [testedReleases.minor, testedReleases.secondMinor].filter((release) => release !== '');
const upgrades =
  killedRuns === undefined
    ? withVariants(momentPairs(1), momentPairs(2).slice(1))
    : withVariants(momentPairs(killedRuns), []);
const soon = { timeout: 120_000, interval: 300 };
let lab: UpgradeLab;

const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);

function startUp(): FleetProcess {
  const running = lab.cli.start(['up', '--yes', '--output', 'json']);
  onTestFinished(() => running.kill('SIGKILL'));
  return running;
}

/** The PIDs of `kubectl drain`. k3s hides its arguments, so each is found by the `timeout` that has started it. */
async function drains(): Promise<string[]> {
  const script = `for parent in $(pgrep -f '^timeout.*kubectl drain'); do pgrep -P $parent; done; true`;
  return (await on(lab, 'server-1', script)).match(/\d+/g) ?? [];
}

/** Begins an upgrade, and kills it while a PodDisruptionBudget blocks its drain. @returns whether that drain's kubectl still runs */
async function killedInDrain(vars: object = {}): Promise<() => Promise<boolean>> {
  await expect
    .poll(() => kubectl('get deployment web -o jsonpath={.status.availableReplicas}'), soon)
    .toBe('1');
  await lab.write({ k3s_version: patch, drain: 'agents', ...vars });
  const running = startUp();
  await running.until((event) => event.kind === 'task-started' && event.step === 'k3s_drain');
  await expect.poll(drains, soon).toHaveLength(1);
  const [pid] = await drains();
  running.kill('SIGKILL');
  await running.ended;
  return async () => (await on(lab, 'server-1', `readlink /proc/${pid}/exe; true`)) !== '';
}

beforeAll(async () => {
  const { directory } = await k3sArtifacts([first, patch, ...minors]);
  const vars = {
    airgap_dir: directory,
    server_config_yaml: 'disable: [coredns, traefik, servicelb, metrics-server, local-storage]',
  };
  lab = await startUpgradeLab({ servers: 1, agents: 1, vars }, [first, patch, ...minors]);
  await lab.cli.up();
  const image =
    realReleases() === undefined
      ? 'web'
      : await on(lab, 'server-1', `k3s ctr images ls -q | grep -m 1 'pause:[^@]*$'`);
  await kubectl(`apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {nodeSelector: {kubernetes.io/hostname: agent-1}, containers: [{name: web, image: "${image}"}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: default}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
END`);
});

afterAll(async () => {
  await lab?.stop();
});

test('the drain of a killed run ends by its deadline, and uncordons the node', variant, async () => {
  const isDraining = await killedInDrain({ drain_timeout: 15 });
  await expect.poll(isDraining, soon).toBe(false);
  await expect.poll(lab.cordoned, soon).toEqual([]);
});

test('repair ends that drain before it uncordons the node', variant, async () => {
  const isDraining = await killedInDrain();
  expect([await isDraining(), await lab.cordoned()]).toEqual([true, ['agent-1']]);
  await lab.cli.run(['repair', '--yes'], { expect: 0 });
  expect([await isDraining(), await lab.cordoned()]).toEqual([false, []]);
  for (const node of lab.nodes.nodes) expect(await remains(lab, node)).toEqual([]);
});

test('up ends it too, so that there is one drain, and upgrades the node', async () => {
  const isDraining = await killedInDrain();
  const next = startUp();
  await next.until((event) => event.kind === 'task-started' && event.step === 'k3s_drain');
  expect(await isDraining()).toBe(false);
  await expect.poll(drains, soon).toHaveLength(1);
  await kubectl('delete poddisruptionbudget web');
  const { code, events } = await next.ended;
  expect([code, endedAs(events, 'failed'), await lab.cordoned()]).toEqual([0, [], []]);
  expect(ofKind(events, 'warning')).toContainEqual(
    expect.objectContaining({ code: 'UNFINISHED_JOB', host: 'server-1' }),
  );
  expect(await lab.versions()).toEqual({ 'server-1': patch, 'agent-1': patch });
});

describe(`kill -9 while a cluster is upgraded (FLEET_TEST_SEED=${seed})`, () => {
  let timeline: readonly StampedEvent[];
  /** The sum of each release's binary. */
  const sums: Record<string, string> = {};

  /** Makes the inventory ask for the release that does not run. Both are of one minor version, so both ways are open. */
  async function wantOtherRelease(): Promise<string> {
    const target = (await lab.versions())['server-1'] === first ? patch : first;
    await lab.write({ k3s_version: target, drain: 'all' });
    return target;
  }

  beforeAll(async () => {
    // Nodes are cordoned for each upgrade, but there are no pods to wait for.
    await kubectl('delete poddisruptionbudget/web deployment/web --ignore-not-found');
    sums[(await lab.versions())['server-1'] ?? ''] = await binarySum('server-1');
    const target = await wantOtherRelease();
    timeline = (await lab.cli.up()).events;
    sums[target] = await binarySum('server-1');
    expect(sums[first], 'which release it is').not.toBe(sums[patch]);
  });

  const binarySum = (name: string): Promise<string> => on(lab, name, 'sha256sum < /usr/local/bin/k3s');

  for (const [rows, options] of upgrades)
    test.each(rows)('upgrade %i, killed twice: the same command heals', options, async (number, killed) => {
      const command = [number % 2 === 0 ? 'up' : 'upgrade', '--yes', '--output', 'json'];
      const target = await wantOtherRelease();
      const moments = killed.map((share) => momentAt(timeline, share));
      const where = `to ${target}, killed ${moments.map(({ words }) => words).join(', and then ')}`;
      for (const { reached } of moments) {
        const running = lab.cli.start(command);
        await reached(running);
        running.kill('SIGKILL');
        const { code, events } = await running.ended;
        if (ofKind(events, 'run-finished').length === 0) expect(code, where).toBeNull();
        for (const { name } of lab.nodes.nodes) {
          expect(Object.values(sums), `${name}, ${where}`).toContain(await binarySum(name));
        }
      }
      await lab.cli.run(command, { expect: 0 });
      expect(await lab.versions(), where).toEqual({ 'server-1': target, 'agent-1': target });
      expect(await lab.cordoned(), where).toEqual([]);
      for (const node of lab.nodes.nodes) {
        expect(await binarySum(node.name), `${node.name}, ${where}`).toBe(sums[target]);
        expect(await remains(lab, node), `${node.name}, ${where}`).toEqual([]);
        const staged = await on(lab, node, 'ls -A /usr/local/bin | grep staged || true');
        expect(staged, `${node.name}, ${where}`).toBe('');
      }
    });

  /** Interrupts a command while k3s restarts on a node, and leaves k3s stopped there. */
  async function interruptRestart(
    start: () => FleetProcess,
    name: string,
    signal: NodeJS.Signals,
  ): Promise<void> {
    const unit = name === 'server-1' ? 'k3s' : 'k3s-agent';
    const folder = `/run/systemd/system/${unit}.service.d`;
    const hold = `[Service]\nKillMode=control-group\nExecStartPre=/bin/sh -c "echo > /run/restarts; exec sleep infinity"`;
    await on(
      lab,
      name,
      `mkfifo /run/restarts; mkdir -p ${folder}; echo '${hold}' > ${folder}/hold.conf; systemctl daemon-reload`,
    );
    const running = start();
    const early = running.ended.then(({ stdout, stderr }) => stdout.slice(-3000) + stderr);
    expect(await Promise.race([on(lab, name, 'cat /run/restarts'), early])).toBe('');
    running.kill(signal);
    await running.ended;
    await on(lab, name, `systemctl stop ${unit}; rm -r ${folder} /run/restarts; systemctl daemon-reload`);
  }

  /** Unlike `--yes`, the library approves only the dangers that its plan names. */
  function upgradeInLibrary(to: string): FleetProcess {
    const script = `const [, library, inventory, to] = process.argv;
      const { loadCluster, upgrade } = await import(library);
      await upgrade(await loadCluster(inventory), { to, upgradePath: 'auto', confirm: () => true });`;
    const library = new URL('../../src/index.ts', import.meta.url).href;
    const node = ['--import', import.meta.resolve('tsx'), '--input-type=module', '--eval', script];
    const options = { cwd: lab.cli.folder, env: { PATH: process.env.PATH, HOME: lab.cli.home } };
    return new FleetProcess(
      spawn(process.execPath, [...node, library, lab.nodes.inventoryPath, to], options),
      false,
    );
  }

  test(
    'upgrade continues with the API down, and finishes a version of its path before the next',
    variant,
    async () => {
      const old = (await lab.versions())['server-1'];
      const versions = minors.length > 0 ? minors : [first, patch].filter((release) => release !== old);
      const target = versions.at(-1) ?? '';
      const command = ['upgrade', '--to', target, '--upgrade-path', 'auto', '--yes', '--output', 'json'];
      await interruptRestart(() => lab.cli.start(command), 'server-1', 'SIGTERM');
      await interruptRestart(() => upgradeInLibrary(target), 'agent-1', 'SIGKILL');
      expect(await on(lab, 'agent-1', 'k3s --version')).toContain(versions[0]);
      const { events } = await lab.cli.run(command, { expect: 0 });
      expect(ofKind(events, 'run-started').filter(({ mode }) => mode === 'apply')).toHaveLength(
        versions.length,
      );
      expect(await lab.versions()).toEqual({ 'server-1': target, 'agent-1': target });
      expect(await lab.cordoned()).toEqual([]);

      await on(lab, 'server-1', 'systemctl stop k3s');
      const { stdout, stderr } = await lab.cli.run(command, { expect: 1 });
      expect(stdout + stderr).toContain('NOT_UPGRADABLE');
    },
  );
});
