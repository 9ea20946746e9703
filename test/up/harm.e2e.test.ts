import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { recordPath } from '../../src/k3s/workloads/facts/rollout-record.ts';
import { realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { doneOnce, variant } from '../fleet/variants.ts';
import { type Ended, errorsOf, FleetCli, ofKind, wavesOf } from './fleet-cli.ts';
import { on } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Changes after which a node is Ready and cannot run pods, and the removal of nodes that have all replicas of a workload. */

const { first: old, minor: nextMinor } = testedReleases;
const starving = 'kubelet-arg+: ["eviction-hard=memory.available<99%"]';
/** A failure ends the watch. */
const env = { FLEET_PRESSURE_WATCH: '120' };

describe.skipIf(realReleases() !== undefined)('a server and two agents', () => {
  let lab: UpgradeLab;

  const configure = (server = '', agent = '', more: object = {}) =>
    lab.write({
      server_config_yaml: `disable: [traefik, servicelb, metrics-server, local-storage]\n${server}`,
      agent_config_yaml: `debug: false\n${agent}`,
      max_unavailable: 2,
      ...more,
    });
  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const available = (name: string) =>
    kubectl(`get deployment ${name} -o jsonpath={.status.availableReplicas}`);
  const remains = () =>
    on(
      lab,
      'server-1',
      `ls ${recordPath} 2> /dev/null; k3s kubectl get pods -n kube-system -o name | grep node-check; true`,
    );
  const outcome = (ended: Ended) => [...wavesOf(ended), ...errorsOf(ended).map(({ code }) => code)];
  const slowly = { timeout: 60_000, interval: 300 };

  /** Its pods start on agent-1. */
  async function deploy(name: string, replicas: number, annotations = {}): Promise<void> {
    const labels = { app: name };
    const template = { metadata: { labels, annotations }, spec: { containers: [{ name, image: name }] } };
    const object = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: { replicas, selector: { matchLabels: labels }, template },
    };
    await kubectl('taint node server-1 agent-2 away=true:NoSchedule');
    await kubectl(`create -f - <<'END'\n${JSON.stringify(object)}\nEND`);
    await expect.poll(() => available(name), slowly).toBe(String(replicas));
    await kubectl('taint node server-1 agent-2 away-');
  }

  const deployWeb = doneOnce(() => deploy('web', 2));
  const upgrade = { k3s_version: nextMinor, drain: false };
  const upgradeAllButAgent1 = doneOnce(async () => {
    await configure('', '', upgrade);
    await lab.cli.up({ args: ['--limit', 'server-1,agent-2'] });
  });

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 2 }, [old, nextMinor]);
    await configure();
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('pressure rolls the first node back, also after a killed run, and no control node takes the change further', async () => {
    await configure(starving, starving);
    expect((await lab.cli.run(['plan'], { expect: 2 })).stdout).toContain('Each node must start a test pod');
    const killed = lab.cli.start(['up', '--yes', '--output', 'json'], { env });
    await killed.until((event) => event.kind === 'task-started' && event.step === 'k3s_node_check');
    killed.kill('SIGKILL');
    await killed.ended;
    const other = await FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);
    const ended = await other.up({ env, expect: 1 });
    expect(outcome(ended)).toEqual(['server-1', 'ROLLED_BACK']);
    expect(errorsOf(ended)[0]?.message).toContain(
      'MemoryPressure (kubelet has insufficient memory available)',
    );
    expect(await on(lab, 'server-1', 'cat /etc/rancher/k3s/config.yaml')).not.toContain('eviction-hard');
    expect(outcome(await lab.cli.up({ args: ['--limit', 'agent-2'], expect: 1 }))).toEqual(['CHANGE_HELD']);
    expect(await remains()).toBe(recordPath);
  });

  test('the revert ends the rollout, although its plan has nothing to change', async () => {
    await configure();
    await lab.cli.run(['plan', '--out', 'revert.plan'], { expect: 0 });
    await lab.cli.run(['up', 'revert.plan'], { expect: 0 });
    expect(await remains()).toBe('');
  });

  test(
    'an agent that admits too few pods stops the run, and is the first to get the correction',
    variant,
    async () => {
      await deployWeb();
      await configure('', 'kubelet-arg+: [max-pods=1]');
      expect(outcome(await lab.cli.up({ expect: 1 }))).toEqual(['agent-1', 'ROLLED_BACK']);
      await configure('kubelet-arg+: [max-pods=50]', 'kubelet-arg+: [max-pods=50]');
      expect([outcome(await lab.cli.up()), await remains()]).toEqual([
        ['agent-1', 'server-1', 'agent-2'],
        '',
      ]);
    },
  );

  test(
    'after a minor upgrade the node stays as it is, and fails every run until it is corrected',
    variant,
    async () => {
      await configure(starving, '', upgrade);
      for (let run = 0; run < 2; run += 1)
        expect(outcome(await lab.cli.up({ env, expect: 1 }))).toEqual(['server-1', 'NODE_CHECK_FAILED']);
      expect(await lab.versions()).toEqual({ 'server-1': nextMinor, 'agent-1': old, 'agent-2': old });
      expect((await lab.cli.run(['status'])).stderr).toContain('server-1 has MemoryPressure');
      await upgradeAllButAgent1();
      expect(await remains()).toBe('');
    },
  );

  test('a removal names its losses, and keeps the last replica however often it is repeated', async () => {
    await deployWeb();
    await upgradeAllButAgent1();
    await configure('', '', { k3s_version: nextMinor });
    for (const [name, replicas] of [
      ['fragile', 2],
      ['single', 1],
    ] as const)
      await deploy(name, replicas, { 'stand-in/crashes-on': nextMinor });
    const { stdout } = await lab.cli.run(['remove', 'agent-1', '--check'], { expect: 2 });
    expect(stdout).toMatch(
      /! Drain agent-1.*! Interrupt Deployment default\/single: there is only one replica.*! Delete the node/s,
    );
    const remove = ['remove', 'agent-1', '--yes', '--output', 'json', '-e'];
    for (let run = 0; run < 2; run += 1) {
      expect(outcome(await lab.cli.run([...remove, 'workload_timeout=2'], { expect: 1 }))).toEqual([
        'WORKLOAD_UNAVAILABLE',
      ]);
      await expect.poll(() => available('fragile'), slowly).toBe('1');
      expect(await lab.cordoned()).toEqual([]);
    }
    await kubectl('cordon server-1');
    await lab.cli.run([...remove, 'workload_exempt=default/fragile'], { expect: 0 });
    expect(await available('web')).toBe('2');
  });

  test('a plan names a budget that protects a pod which is not ready, and --prune waits for the replicas', async () => {
    await kubectl('uncordon server-1');
    await kubectl('create poddisruptionbudget single --selector app=single --max-unavailable 1');
    const { inventoryPath } = lab.nodes;
    await writeFile(
      inventoryPath,
      (await readFile(inventoryPath, 'utf8')).replace(/^ +agent-\d:\n.*\n/gm, ''),
    );
    const planned = await lab.cli.up({ args: ['--prune', '--check'], expect: 2 });
    expect(ofKind(planned.events, 'warning')).toContainEqual(
      expect.objectContaining({
        code: 'BUDGET_BLOCKS_DRAIN',
        message: expect.stringMatching(/single-\S+ is not ready/),
      }),
    );
    await kubectl('delete poddisruptionbudget single');
    const { events } = await lab.cli.up({ args: ['--prune'] });
    expect(ofKind(events, 'task-waiting').map(({ what }) => what)).toContain(
      'replicas to leave agent-2 one at a time',
    );
    expect([Object.keys(await lab.versions()), await available('web')]).toEqual([['server-1'], '2']);
  });
});
