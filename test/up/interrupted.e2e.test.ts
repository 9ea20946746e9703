import pLimit from 'p-limit';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import {
  clusterNodes,
  doorBefore,
  doorOn,
  installScriptWithDoor,
  type Lab,
  on,
  remains,
  startLab,
} from './lab.ts';
import { killedRuns, type Moment, momentAt, momentPairs, seed } from './random-moments.ts';

/** However a run is interrupted, running it again completes the cluster. */

const token = 'unlikely-words-9Jx3';
const installations = momentPairs(killedRuns ?? 1);

const lab1 = { servers: 1, agents: 1, vars: { token } } as const;

/** The files of a node of a healthy cluster: every path with its type, mode and owner, except those that k3s itself writes. */
async function paths(lab: Lab, name: string): Promise<string[]> {
  const listed = await on(
    lab,
    name,
    `find /etc /usr/local /home /root /opt /boot /var/lib/rancher/k3s/agent/images -printf '%y %m %U:%G %p\\n'`,
  );
  return listed.split('\n').sort();
}

/** Checksums of the files that only fleet writes, if they exist. An incomplete file has another checksum than the complete one. */
async function sums(lab: Lab, name: string): Promise<Map<string, string>> {
  const listed = await on(
    lab,
    name,
    `sha256sum /usr/local/bin/k3s /etc/rancher/k3s/config.yaml.d/* /var/lib/rancher/k3s/agent/images/* /home/debian/.bashrc 2> /dev/null; true`,
  );
  return new Map(
    listed.split('\n').flatMap((line) => {
      const [sum, file] = line.split(/ [ *]/);
      return sum && file ? [[file, sum] as const] : [];
    }),
  );
}

/** The files that contain the token and that every user of the node can read. */
async function readableByAll(lab: Lab, name: string): Promise<string> {
  const found = await on(
    lab,
    name,
    `cd / && runuser -u ops -- grep -rslF -D skip -e '${token}' etc run tmp var usr/local home root opt; true`,
  );
  return found;
}

async function expectHealthy(lab: Lab, where: string): Promise<void> {
  const nodes = await clusterNodes(lab.cli);
  expect(Object.keys(nodes).sort(), where).toEqual(['agent-1', 'server-1']);
  for (const node of Object.values(nodes))
    expect(node, where).toMatchObject({ ready: true, cordoned: false });
  for (const node of lab.nodes.nodes) {
    expect(await remains(lab, node), `${node.name}, ${where}`).toEqual([]);
  }
}

describe(`kill -9 (FLEET_TEST_SEED=${seed})`, () => {
  let timeline: readonly StampedEvent[];
  let whole: Map<string, string[]>;

  beforeAll(async () => {
    await using lab = await startLab(lab1);
    timeline = (await lab.cli.up()).events;
    whole = new Map();
    for (const { name } of lab.nodes.nodes) whole.set(name, await paths(lab, name));
  });

  // Two clusters at a time: more would only wait for each other on a small machine.
  const lanes = pLimit(2);

  /** What must hold on every node after a run was killed. Returns the checksums of what is there. */
  async function sumsOfBroken(lab: Lab, where: string): Promise<ReadonlyMap<string, Map<string, string>>> {
    const broken = new Map<string, Map<string, string>>();
    for (const { name } of lab.nodes.nodes) {
      expect(await readableByAll(lab, name), `${name}, ${where}`).toBe('');
      broken.set(name, await sums(lab, name));
    }
    return broken;
  }

  /** Kills one `up` after the other on new nodes, each at its moment, and expects the next `up` to complete the cluster. */
  async function expectHealed(moments: readonly Moment[]): Promise<void> {
    await using lab = await startLab(lab1);
    const where = `killed ${moments.map(({ words }) => words).join(', and then ')}`;
    const leftByKilled: ReadonlyMap<string, Map<string, string>>[] = [];
    for (const { reached } of moments) {
      const running = lab.cli.start(['up', '--yes', '--output', 'json']);
      await reached(running);
      running.kill('SIGKILL');
      const killed = await running.ended;
      if (ofKind(killed.events, 'run-finished').length === 0) expect(killed.code, where).toBeNull();
      leftByKilled.push(await sumsOfBroken(lab, where));
    }
    const healed = await lab.cli.up();
    expect(endedAs(healed.events, 'failed', 'skipped'), where).toEqual([]);
    await expectHealthy(lab, where);
    for (const { name } of lab.nodes.nodes) {
      expect(await paths(lab, name), `${name}, ${where}`).toEqual(whole.get(name));
      const mended = await sums(lab, name);
      // .bashrc existed before; every other file was either missing or complete.
      for (const [file, sum] of leftByKilled.flatMap((broken) => [...(broken.get(name) ?? [])])) {
        if (!file.endsWith('.bashrc')) expect(sum, `${file} of ${name}, ${where}`).toBe(mended.get(file));
      }
    }
    const plan = await lab.cli.plan();
    expect({ code: plan.code, left: endedAs(plan.events, 'would-change') }, where).toEqual({
      code: 0,
      left: [],
    });
  }

  test.concurrent.each(installations)(
    'installation %i, killed twice: the next up completes it',
    async (_, killed) => lanes(() => expectHealed(killed.map((share) => momentAt(timeline, share)))),
  );

  test
    .runIf(runsVariants)
    .concurrent('while the binary is sent: the next up completes the installation', async () => {
      const isSending = (event: StampedEvent): boolean =>
        event.kind === 'task-progress' && event.step === 'k3s_stage' && event.done !== event.total;
      const sending: Moment = {
        words: 'while the binary is sent',
        reached: async (running) => void (await running.until(isSending)),
      };
      await lanes(() => expectHealed([sending]));
    });
});

describe.skipIf(!runsVariants)('Ctrl-C', () => {
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab(lab1);
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('during an installation: the running step is completed, no other starts, and the output names where it stopped', async () => {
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

  test('while it waits for a node: the run continues from the first one, and ends at once', async () => {
    const door = await doorBefore(lab, 'agent-1', 'k3s-agent');
    const running = lab.cli.start(['up', '--yes', '--output', 'json']);
    const isWaiting = (event: StampedEvent): boolean =>
      event.kind === 'task-waiting' && event.host === 'agent-1' && event.step === 'k3s_service';
    await running.until(isWaiting);
    running.kill('SIGINT');
    const { code, events, stderr } = await running.ended;
    await door.open();
    expect(code, stderr).toBe(130);
    // The work of the first run is not repeated.
    expect(endedAs(events, 'changed')).toContain('server-1: Start or restart k3s');
    expect(endedAs(events, 'changed')).not.toContain('server-1: k3s binary');
    expect(ofKind(events, 'interrupted')).toMatchObject([{ running: ['agent-1: Start or restart k3s'] }]);
    expect(events.at(-1)).toMatchObject({ kind: 'run-finished', status: 'interrupted' });
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
  });

  test('the next run completes the cluster', async () => {
    const healed = await lab.cli.up();
    const changed = endedAs(healed.events, 'changed');
    expect(changed.filter((name) => name.startsWith('server-1: k3s'))).toEqual([]);
    await expectHealthy(lab, 'after two interruptions');
    await lab.cli.plan({ expect: 0 });
  });

  test('before any host has answered: exit code 130, and nothing is changed', async () => {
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
});
