// @module-tag variant: further cases of test/up/life/life.e2e.test.ts
import { setTimeout as after } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { errorsOf, FleetCli, taskName } from './fleet-cli.ts';
import { on, restartServers } from './lab.ts';
import { killedRuns, randomOf, seed } from './random-moments.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Two patches of k3s, with etcd 3.5 and 3.6. */
const [old, next] = ['v1.33.10+k3s1', 'v1.33.11+k3s1'];
const rollback = ['rollback', '--yes', '--confirm', 'k3s-ansible', '--output', 'json'];
const database = '/var/lib/rancher/k3s/server/db/etcd';

describe.skipIf(realReleases() !== undefined)(`three servers and an agent (FLEET_TEST_SEED=${seed})`, () => {
  let lab: UpgradeLab;
  const random = randomOf(seed);
  const namespaces = () => on(lab, 'server-3', "k3s kubectl get namespaces -o name | grep -o 'made-.*'");

  beforeAll(async () => {
    const vars = { extra_server_args: '--disable=coredns,local-storage,metrics-server,servicelb,traefik' };
    lab = await startUpgradeLab({ servers: 3, agents: 1, vars }, [old, next]);
    await lab.cli.up();
    await on(lab, 'server-1', 'k3s kubectl create namespace made-before');
  });

  afterAll(async () => {
    await lab?.stop();
  });

  /** The nodes that would boot the old etcd on the data of the new one, or a new agent beside restored servers. */
  async function unsafeNodes(): Promise<string[]> {
    const states = await Promise.all(
      lab.nodes.nodes.map((node) =>
        on(
          lab,
          node,
          `hostname; systemctl is-enabled ${node.name.startsWith('server') ? 'k3s' : 'k3s-agent'}; k3s --version; grep -rhos 'clusterVersion3.6' ${database}; true`,
        ),
      ),
    );
    const enabled = states.filter((state) => /^enabled$/m.test(state));
    const isRestored = enabled.some((state) => state.includes(old));
    return enabled.filter(
      (state) => isRestored && (state.includes(next) || state.includes('clusterVersion')),
    );
  }

  test.each(Array.from({ length: killedRuns ?? 1 }, (_, index) => index + 1))(
    'rollback %i is killed again and again, nodes reboot, and the same command completes it',
    async () => {
      await lab.write({ k3s_version: next });
      await lab.cli.up();
      await on(lab, 'server-1', 'k3s kubectl create namespace made-after');
      await lab.write();
      expect(errorsOf(await lab.cli.up({ expect: 1 }))[0]).toMatchObject({
        code: 'ETCD_DOWNGRADE',
        fix: expect.stringContaining('fleet rollback'),
      });

      const begun = new Set<string>();
      const story: string[] = [];
      for (;;) {
        const controlNode = await FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);
        const running = controlNode.start(rollback);
        // Each run gets some tasks further than the one before it.
        const goal = begun.size + 1 + Math.floor(random() * 14);
        const [delayMs, rebooted] = [random() * 200, lab.nodes.nodes[Math.floor(random() * 10)]];
        await running
          .until((event) => event.kind === 'task-started' && begun.add(taskName(event)).size >= goal)
          .catch(() => {});
        await after(delayMs);
        running.kill('SIGKILL');
        const ended = await running.ended;
        expect(
          [ended.code ?? 0, errorsOf(ended)],
          `${story.join('\n')}\n${ended.stdout.slice(-600)}${ended.stderr}`,
        ).toEqual([0, []]);
        if (ended.code === 0) break;
        story.push(`killed in ${[...begun].at(-1)}; rebooted ${rebooted?.name ?? 'no node'}`);
        expect(await unsafeNodes(), story.join('\n')).toEqual([]);
        if (rebooted !== undefined) await lab.nodes.restart(rebooted);
      }
      expect(story.length).toBeGreaterThan(2);
      expect(Object.values(await lab.versions())).toEqual([old, old, old, old]);
      expect(await namespaces()).toBe('made-before');
      await lab.cli.plan({ expect: 0 });
      await restartServers(lab);
    },
  );
});
