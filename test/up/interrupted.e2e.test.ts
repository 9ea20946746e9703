import pLimit from 'p-limit';
import { beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { variant } from '../fleet/variants.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, remains, startLab } from './lab.ts';
import { killedRuns, type Moment, momentAt, momentPairs, seed } from './random-moments.ts';

/** Wherever an installation is killed, running it again completes the cluster. */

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

  test.concurrent('while the binary is sent: the next up completes the installation', variant, async () => {
    const isSending = (event: StampedEvent): boolean =>
      event.kind === 'task-progress' && event.step === 'k3s_stage' && event.done !== event.total;
    const sending: Moment = {
      words: 'while the binary is sent',
      reached: async (running) => void (await running.until(isSending)),
    };
    await lanes(() => expectHealed([sending]));
  });
});
