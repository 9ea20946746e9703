import { cp, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { recordPath } from '../../src/k3s/workloads/facts/rollout-record.ts';
import { repositoryRoot } from '../fleet/docker.ts';
import { realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { errorsOf, FleetCli, ofKind, wavesOf } from './fleet-cli.ts';
import { on } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** An upgrade on which the pods of an application do not start, and each way out of it. */

const { first: old, patch: next } = testedReleases;

describe.skipIf(realReleases() !== undefined)('an application with two replicas on two agents', () => {
  let lab: UpgradeLab;
  let manifest: string;

  const writeApp = (crashesOn: string) =>
    writeFile(
      manifest,
      `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {stand-in/crashes-on: "${crashesOn}"}}
    spec: {nodeSelector: {tier: web}, containers: [{name: web, image: web}]}
`,
    );
  const want = (version: string, more: object = {}) =>
    lab.write({
      k3s_version: version,
      drain: 'agents',
      agent_batch: 2,
      extra_manifests: [manifest],
      ...more,
    });
  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  /** Ready and all pods. */
  const pods = () => kubectl('get deployment web -o jsonpath={.status.availableReplicas}/{.status.replicas}');
  const untilPods = (counts: string) => expect.poll(pods, { timeout: 60_000, interval: 300 }).toBe(counts);
  const snapshots = async () =>
    Number(
      await on(
        lab,
        'server-1',
        `ls /var/lib/rancher/k3s/server/db/snapshots | grep -c before-${next.replace('+', '-')}`,
      ),
    );
  const isOpen = async () => (await on(lab, 'server-1', `ls ${recordPath} 2> /dev/null; true`)) !== '';
  const soon = ['-e', 'workload_timeout=1'];

  /** Starts the upgrade, and kills it once it waits for a pod that crashes. */
  async function killedUpgrade(...args: string[]): Promise<void> {
    const running = lab.cli.start(['up', '--yes', '--output', 'json', ...args]);
    await running.until(
      (event) => 'reason' in event && /default\/web has 1 of 2 .*exits with code 1/.test(event.reason),
    );
    // The run is still at work, so a second one does not wait for its workloads.
    const second = await lab.cli.run(['reboot', '--yes', '--output', 'json'], { expect: 1 });
    running.kill('SIGKILL');
    expect(errorsOf(second)).toMatchObject([{ code: 'LOCKED' }]);
    await running.ended;
  }

  beforeAll(async () => {
    const vars = {
      extra_agent_args: '--node-label tier=web',
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]',
    };
    lab = await startUpgradeLab({ servers: 1, agents: 2, vars }, [old, next]);
    manifest = path.join(lab.nodes.directory, 'web.yaml');
    await writeApp(next);
    await want(old);
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('the plan splits the batch and names a single replica, and stays valid when pods move', async () => {
    await want(next);
    await kubectl('scale deployment web --replicas=1');
    await untilPods('1/1');
    const saved = await lab.cli.run(['plan', '--out', 'lab.plan'], { expect: 2 });
    expect(saved.stdout).toContain('Interrupted, because there is only one replica: Deployment default/web');
    expect(saved.stdout).toContain('agent-1 and agent-2 at the same time');
    await kubectl('scale deployment web --replicas=2');
    await untilPods('2/2');
    expect((await lab.cli.run(['plan'], { expect: 2 })).stdout).toContain(
      'agent-1 and agent-2, one at a time',
    );
  });

  test('the baseline outlives a killed run: another control node stops too, also with a copy of site.yml', async () => {
    await killedUpgrade('lab.plan');
    const other = await FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);
    await cp(path.join(repositoryRoot, 'playbooks'), other.folder, { recursive: true });
    // Copies from earlier releases name no strategy but `rolling`.
    const copy = path.join(other.folder, 'site.yml');
    await writeFile(copy, (await readFile(copy, 'utf8')).replace(/^ {2}strategy: (?:free|linear)\n/gm, ''));
    const ended = await other.run(['play', 'site.yml', '--output', 'json', ...soon], { expect: 1 });
    expect(errorsOf(ended)).toMatchObject([
      {
        code: 'WORKLOAD_UNAVAILABLE',
        message: expect.stringMatching(/default\/web has 1 of 2 .*\nnodes changed so far: server-1, agent-1/),
        fix: expect.stringContaining(`k3s_version: ${old}`),
      },
    ]);
    expect([wavesOf(ended), await pods(), await lab.cordoned()]).toEqual([[], '1/2', []]);
    expect(await lab.versions()).toEqual({ 'server-1': next, 'agent-1': next, 'agent-2': old });
  });

  describe('while the rollout is held', variant, () => {
    beforeAll(async () => {
      if (await isOpen()) return;
      await want(next);
      await killedUpgrade();
    });

    test('it holds back a reboot and fails the cluster under --all, but holds back no start, repair or restart', async () => {
      const reboot = await lab.cli.run(['reboot', '--all', '--yes', ...soon], { expect: 1 });
      expect(reboot.stdout + reboot.stderr).toContain('WORKLOAD_UNAVAILABLE');
      for (const command of ['start', 'repair', 'restart'])
        await lab.cli.run([command, '--yes', '--limit', 'agent-1'], { expect: 0 });
      expect(await isOpen()).toBe(true);
    });

    test('a plan with nothing to change does not end with "is ready"', async () => {
      await lab.cli.run(['plan', '--out', 'none.plan', '--limit', 'agent-1', ...soon], { expect: 0 });
      const { stderr } = await lab.cli.run(['up', 'none.plan', ...soon], { expect: 1 });
      expect(stderr).toContain('WORKLOAD_UNAVAILABLE');
    });
  });

  test('going back brings the workload back', async () => {
    await want(old);
    expect(wavesOf(await lab.cli.up())).toEqual(['server-1', 'agent-1']);
    expect([await pods(), await isOpen(), await snapshots()]).toEqual(['2/2', false, 1]);
  });

  test('the next attempt has a snapshot of its own, and a corrected manifest is applied before the waves that wait for it', async () => {
    await want(next);
    await killedUpgrade();
    await writeApp('v9');
    expect(wavesOf(await lab.cli.up())).toEqual(['agent-2']);
    expect(Object.values(await lab.versions())).toEqual([next, next, next]);
    expect([await pods(), await isOpen(), await snapshots()]).toEqual(['2/2', false, 2]);
  });

  test(
    'a drain stops at its deadline with a replica left, and the flag accepts the loss',
    variant,
    async () => {
      await writeApp('v9');
      await lab.cli.up();
      // Both replicas are on agent-1. Without the label they fit no node any more.
      await kubectl('label node agent-1 agent-2 tier-');
      const reboot = ['reboot', '--yes', '--output', 'json', '--limit', 'agent-1'];
      const stopped = await lab.cli.run([...reboot, '-e', 'workload_timeout=4'], { expect: 1 });
      expect(errorsOf(stopped)).toMatchObject([{ code: 'WORKLOAD_UNAVAILABLE', host: 'agent-1' }]);
      await untilPods('1/2');
      expect(await lab.cordoned()).toEqual([]);
      const off = await lab.cli.run([...reboot, '--check', '-e', 'workload_gate=false']);
      expect(ofKind(off.events, 'warning')).toEqual([]);
      const accepted = await lab.cli.run([...reboot, '--accept-unavailable'], { expect: 0 });
      expect(ofKind(accepted.events, 'warning').map(({ code }) => code)).toEqual(['LOSS_ACCEPTED']);
      expect(await isOpen()).toBe(false);
    },
  );
});
