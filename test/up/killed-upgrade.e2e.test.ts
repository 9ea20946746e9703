import { spawn } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { channelOf, testedReleases } from '../fleet/k3s-artifacts.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { FleetProcess, ofKind } from './fleet-cli.ts';
import { on, remains } from './lab.ts';
import { killedRuns, momentAt, momentPairs, seed } from './random-moments.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Kills fleet during an upgrade, and the next run too: no file is incomplete, and the third run completes the upgrade. */

const releases = [testedReleases.first, testedReleases.patch] as const;
const minors = [testedReleases.minor, testedReleases.secondMinor].filter((release) => release !== '');
const upgrades = momentPairs(killedRuns ?? (runsVariants ? 2 : 1));

/** Nodes are cordoned for each upgrade, but there are no pods to wait for. */
const vars = {
  drain: 'all',
  extra_server_args: '--disable=coredns,local-storage,metrics-server,servicelb,traefik',
};

describe(`kill -9 while a cluster is upgraded (FLEET_TEST_SEED=${seed})`, () => {
  let lab: UpgradeLab;
  let timeline: readonly StampedEvent[];
  /** The sum of each release's binary. */
  const sums: Record<string, string> = {};

  beforeAll(async () => {
    lab = await startUpgradeLab(
      { servers: 1, agents: 1, vars },
      [...releases, ...minors],
      Object.fromEntries(minors.map((release) => [channelOf(release), release])),
    );
    await lab.cli.up();
    sums[releases[0]] = await binarySum('server-1');
    await lab.write({ k3s_version: releases[1] });
    timeline = (await lab.cli.up()).events;
    sums[releases[1]] = await binarySum('server-1');
    expect(sums[releases[0]], 'which release it is').not.toBe(sums[releases[1]]);
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const binarySum = (name: string): Promise<string> => on(lab, name, 'sha256sum < /usr/local/bin/k3s');

  // From the release that runs to the other one; it is the same minor, so that both ways are open.
  test.each(upgrades)('upgrade %i, killed twice: the same command heals', async (number, killed) => {
    const command = [number % 2 === 0 ? 'up' : 'upgrade', '--yes', '--output', 'json'];
    const old = (await lab.versions())['server-1'];
    const target = releases.find((release) => release !== old) ?? releases[0];
    await lab.write({ k3s_version: target });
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

  test.runIf(runsVariants)(
    'upgrade continues with the API down, and finishes a version of its path before the next',
    async () => {
      const old = (await lab.versions())['server-1'];
      const versions = minors.length > 0 ? minors : releases.filter((release) => release !== old);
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
