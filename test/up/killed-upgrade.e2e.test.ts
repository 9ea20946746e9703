import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { ofKind } from './fleet-cli.ts';
import { on, remains } from './lab.ts';
import { killedRuns, momentAt, momentPairs, seed } from './random-moments.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Kills fleet during an upgrade, and the next run too: no file is incomplete, and the third run completes the upgrade. */

const releases = [testedReleases.first, testedReleases.patch] as const;
const upgrades = momentPairs(killedRuns ?? 3);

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
    lab = await startUpgradeLab({ servers: 1, agents: 1, vars }, releases);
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
  test.each(upgrades)('upgrade %i, killed twice: up heals', async (_number, killed) => {
    const old = (await lab.versions())['server-1'];
    const target = releases.find((release) => release !== old) ?? releases[0];
    await lab.write({ k3s_version: target });
    const moments = killed.map((share) => momentAt(timeline, share));
    const where = `to ${target}, killed ${moments.map(({ words }) => words).join(', and then ')}`;
    for (const { reached } of moments) {
      const running = lab.cli.start(['up', '--yes', '--output', 'json']);
      await reached(running);
      running.kill('SIGKILL');
      const { code, events } = await running.ended;
      if (ofKind(events, 'run-finished').length === 0) expect(code, where).toBeNull();
      for (const { name } of lab.nodes.nodes) {
        expect(Object.values(sums), `${name}, ${where}`).toContain(await binarySum(name));
      }
    }
    await lab.cli.up();
    expect(await lab.versions(), where).toEqual({ 'server-1': target, 'agent-1': target });
    expect(await lab.cordoned(), where).toEqual([]);
    for (const node of lab.nodes.nodes) {
      expect(await binarySum(node.name), `${node.name}, ${where}`).toBe(sums[target]);
      expect(await remains(lab, node), `${node.name}, ${where}`).toEqual([]);
      const staged = await on(lab, node, 'ls -A /usr/local/bin | grep staged || true');
      expect(staged, `${node.name}, ${where}`).toBe('');
    }
  });
});
