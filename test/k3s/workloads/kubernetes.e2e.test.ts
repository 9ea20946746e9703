import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { recordPath } from '../../../src/k3s/workloads/facts/rollout-record.ts';
import { workloadsFact } from '../../../src/k3s/workloads/facts/workloads.ts';
import {
  type ApiObject,
  ControlPlane,
  controlPlaneNeeds,
  provideKubernetes,
} from '../../fleet/control-plane.ts';
import { defaultK3sVersion, realReleases } from '../../fleet/k3s-artifacts.ts';
import { variant, withVariants } from '../../fleet/variants.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { localReader } from '../../kubernetes/local-reader.ts';
import { type Ended, errorsOf, ofKind } from '../../up/fleet-cli.ts';
import { type Lab, on, startLab } from '../../up/lab.ts';
import { seed } from '../../up/random-moments.ts';
import {
  type App,
  agents,
  createApp,
  drawCluster,
  mustBeInterrupted,
  slowly,
  urlOf,
} from './kubernetes/apps.ts';
import { Kubelets } from './kubernetes/kubelets.ts';

/**
 * `fleet reboot` on nodes whose server has a kubeconfig for Kubernetes' own control plane. So all of fleet's queries and evictions go
 * there, and its scheduler and controllers decide what becomes of the pods.
 */

const needs = controlPlaneNeeds();
if (needs !== undefined)
  process.stderr.write(`The tests with Kubernetes' control plane are skipped. ${needs}\n`);

const clusterCount = Number(process.env.FLEET_TEST_CLUSTERS ?? 2);
const clusters = Array.from(
  { length: clusterCount },
  (_, index) => [seed + 1 + index, index % 2 === 0] as const,
);
/** An agent asks the stand-in whether it is Ready, so after a reboot that starts only when this file says that the test has reported the boot. */
const reported = '/run/boot-reported';

describe.skipIf(needs !== undefined || realReleases() !== undefined)(
  'a rollout, judged by Kubernetes',
  () => {
    let lab: Lab;
    let api: ControlPlane;
    let kubelets: Kubelets;

    beforeAll(async () => {
      const mounts = { '/opt/k3s-stand-in/kubectl': path.join(await provideKubernetes(), 'kubectl') };
      lab = await startLab({ servers: 1, agents: agents.length, user: 'root', mounts });
      api = await ControlPlane.start(lab.nodes.network.gateway);
      await lab.cli.up();
      await on(lab, 'server-1', `echo '${api.kubeconfig('audited')}' > /etc/rancher/k3s/k3s.yaml`);
      const dropIns = '/etc/systemd/system/k3s-agent.service.d';
      const dropIn = `[Service]\nExecStartPre=/bin/sh -c "until [ -e ${reported} ]; do sleep 0.1; done"`;
      for (const agent of agents)
        await on(lab, agent, `mkdir -p ${dropIns} && echo '${dropIn}' > ${dropIns}/report.conf`);
      kubelets = new Kubelets(api);
      const role = 'node-role.kubernetes.io/control-plane';
      await kubelets.register(
        'server-1',
        defaultK3sVersion,
        { [role]: 'true' },
        { taints: [{ key: role, effect: 'NoSchedule' }] },
      );
      for (const agent of agents) await kubelets.register(agent, defaultK3sVersion);
      await kubelets.start();
    });

    afterEach(async () => {
      kubelets.arm(false);
      const apps = ['deployments', 'replicasets', 'statefulsets', 'daemonsets'].map((plural) => [
        'apis/apps/v1',
        plural,
      ]);
      for (const [group, plural] of [
        ...apps,
        ['apis/batch/v1', 'jobs'],
        ['apis/policy/v1', 'poddisruptionbudgets'],
        ['api/v1', 'resourcequotas'],
        ['api/v1', 'pods'],
      ])
        await api.send('DELETE', `/${group}/namespaces/default/${plural}`, {
          propagationPolicy: 'Background',
        });
      await expect.poll(async () => (await api.send('GET', '/api/v1/pods')).items.length, slowly).toBe(0);
      for (const agent of agents) await cordon(agent, false);
      await on(lab, 'server-1', `rm -f ${recordPath}`);
      expect(kubelets.errors).toEqual([]);
    });

    afterAll(async () => {
      kubelets?.stop();
      await api?.stop();
      await lab?.stop();
    });

    const cordon = (node: string, unschedulable = true) =>
      api.send('PATCH', `/api/v1/nodes/${node}`, { spec: { unschedulable } });

    async function deploy(apps: readonly App[]): Promise<void> {
      for (const app of apps) await createApp(api, app);
      for (const app of apps.filter(({ annotations }) => annotations?.fails !== 'always')) {
        const available = async () => {
          const { status } = await api.send('GET', urlOf(app));
          return status.availableReplicas ?? status.numberAvailable;
        };
        await expect.poll(available, { ...slowly, message: JSON.stringify(app) }).toBe(app.replicas);
      }
    }

    /** @param meanwhile is done when the first wave has begun */
    async function reboot(
      vars: object,
      limit: readonly string[] = agents,
      meanwhile?: () => Promise<void>,
    ): Promise<Ended> {
      kubelets.arm();
      const all = JSON.stringify({ workload_timeout: 120, ...vars });
      const running = lab.cli.start([
        'reboot',
        '--yes',
        '--output',
        'json',
        '--limit',
        limit.join(),
        '-e',
        all,
      ]);
      const reached = (isIt: (event: StampedEvent) => boolean) =>
        running.until(isIt).then(Boolean, () => false);
      const boots = limit.map(async (host) => {
        const node = lab.nodes.node(host);
        if (
          !(await reached(
            (event) => event.kind === 'task-waiting' && event.host === host && event.task === 'Reboot',
          ))
        )
          return;
        kubelets.switchOff(host);
        await reached(
          (event) => event.kind === 'task-finished' && event.host === host && event.step === 'reboot',
        );
        await kubelets.boot(host, await lab.nodes.bootId(node));
        await on(lab, node, `touch ${reported}`);
      });
      if (await reached(({ kind }) => kind === 'wave-started')) await meanwhile?.();
      await Promise.all(boots);
      return running.ended;
    }

    const takenDown = (apps: readonly App[]) =>
      apps.filter((app) => !mustBeInterrupted(app) && kubelets.fewest.get(app.name) === 0);
    const incomplete = (apps: readonly App[]) =>
      apps.filter(({ name, replicas }) => kubelets.serving(name) < replicas);

    for (const [rows, options] of withVariants(clusters.slice(0, 1), clusters.slice(1)))
      test.each(rows)(
        'keeps a replica of every workload that allows it (seed %i, pods that never return: %s)',
        options,
        async (own, isDoomed) => {
          const { apps, batch } = drawCluster(own, isDoomed);
          await deploy(apps);
          const ended = await reboot({ agent_batch: batch, ...(isDoomed ? { workload_timeout: 30 } : {}) });
          const drawn = JSON.stringify({ batch, apps });
          expect(takenDown(apps), drawn).toEqual([]);
          if (isDoomed) {
            const message = expect.stringMatching(
              `default/${apps[0]?.name} has \\d of \\d replicas.*it exits with code 1`,
            );
            expect(errorsOf(ended), drawn).toMatchObject([{ code: 'WORKLOAD_UNAVAILABLE', message }]);
          } else expect([ended.code, errorsOf(ended), incomplete(apps)], drawn).toEqual([0, [], []]);
          const { items } = await api.send('GET', '/api/v1/nodes?fieldSelector=spec.unschedulable=true');
          expect(items).toEqual([]);
        },
      );

    test(
      'moves replicas that share a node one at a time, and names what must be interrupted',
      variant,
      async () => {
        const annotations = { 'starts-in': '1000' };
        const apps: App[] = [
          { name: 'shared', replicas: 3, annotations },
          { name: 'of-operator', kind: 'ReplicaSet', replicas: 2, budget: { minAvailable: 0 }, annotations },
          { name: 'inseparable', replicas: 2, placement: 'together' },
          { name: 'local', replicas: 2, placement: 'volume', node: 'agent-1' },
          {
            name: 'single',
            replicas: 1,
            placement: 'pinned',
            node: 'agent-1',
            annotations: { 'starts-in': '3000' },
          },
        ];
        for (const agent of agents.slice(1)) await cordon(agent);
        await deploy(apps);
        for (const agent of agents.slice(1)) await cordon(agent, false);
        const ended = await reboot({}, ['agent-1']);
        expect([errorsOf(ended), incomplete(apps)]).toEqual([[], []]);
        expect(Object.fromEntries(kubelets.fewest)).toMatchObject({ shared: 2, 'of-operator': 1 });
        expect(ofKind(ended.events, 'waves-planned')[0]?.interrupted).toEqual([
          { workload: 'Deployment default/local', because: 'all replicas are tied to agent-1' },
          { workload: 'Deployment default/single', because: 'there is only one replica' },
        ]);
      },
    );

    describe('the last replica of a Deployment', () => {
      const single = (name: string, more: Partial<App> = {}): App => ({ name, replicas: 1, ...more });
      const pods = async (): Promise<readonly ApiObject[]> => (await api.send('GET', '/api/v1/pods')).items;
      const podsOf = async (app: string) =>
        (await pods()).filter(({ metadata }) => metadata.labels.app === app);
      const released = async () =>
        (await pods())
          .filter(({ metadata }) =>
            /fleet|deletion-cost|"controller":false/.test(
              JSON.stringify([metadata.annotations, metadata.ownerReferences]),
            ),
          )
          .map(({ metadata }) => metadata.name);
      const warnings = ({ events }: Ended, code: string) =>
        ofKind(events, 'warning').flatMap((one) => (one.code === code ? one.message : []));
      const neverReady = { annotations: { 'starts-in': '600000' } };

      async function deployOnFirstAgent(apps: readonly App[]): Promise<void> {
        for (const agent of agents.slice(1)) await cordon(agent);
        await deploy(apps);
        for (const agent of agents.slice(1)) await cordon(agent, false);
      }

      /** Denies requests for the pods of one app until the test ends. */
      async function deny(app: string, operation: string, resource: string, probe: () => Promise<unknown>) {
        const group = '/apis/admissionregistration.k8s.io/v1';
        const metadata = { name: app };
        const rule = { apiGroups: [''], apiVersions: ['v1'], operations: [operation], resources: [resource] };
        await api.send('POST', `${group}/validatingadmissionpolicies`, {
          metadata,
          spec: {
            matchConstraints: { resourceRules: [rule] },
            validations: [{ expression: `!request.name.startsWith('${app}-')`, message: 'hands off' }],
          },
        });
        const bindings = `${group}/validatingadmissionpolicybindings`;
        await api.send('POST', bindings, {
          metadata,
          spec: { policyName: app, validationActions: ['Deny'] },
        });
        onTestFinished(async () => void (await api.send('DELETE', `${bindings}/${app}`)));
        await expect.poll(() => probe().then(() => '', String), slowly).toContain('hands off');
      }

      /** Kills a drain of the first agent while the replacement of `app` is starting. */
      async function killDuringMove(app: string): Promise<void> {
        kubelets.arm();
        const running = lab.cli.start(['reboot', '--yes', '--output', 'json', '--limit', 'agent-1']);
        await expect.poll(async () => (await podsOf(app)).length, slowly).toBe(2);
        running.kill('SIGKILL');
        await running.ended;
        expect(await released()).toHaveLength(1);
      }

      test('leaves by eviction after its replacement, if the Deployment allows two pods', async () => {
        const annotations = { 'starts-in': '2000' };
        const moved = [
          single('budget', { budget: { minAvailable: 1 }, annotations }),
          single('min-ready', { spec: { minReadySeconds: 2 } }),
          single('plain', { annotations }),
        ];
        const interrupted = [
          single('disk', { placement: 'disk' }),
          single('no-surge', {
            spec: { strategy: { rollingUpdate: { maxSurge: '0%', maxUnavailable: 1 } } },
          }),
          single('recreate', { spec: { strategy: { type: 'Recreate' } } }),
          single('rolling-out'),
        ];
        const refused = [
          single('denied'),
          single('no-node', { placement: 'together' }),
          single('quota', { container: { resources: { requests: { 'ephemeral-storage': '1Gi' } } } }),
        ];
        const apps = [...moved, ...interrupted, ...refused, single('exempt')];
        await deployOnFirstAgent(apps);
        await api.send('PATCH', urlOf({ name: 'rolling-out' }), {
          spec: { paused: true, template: { metadata: { labels: { release: '2' } } } },
        });
        const quotas = '/api/v1/namespaces/default/resourcequotas';
        const hard = { 'requests.ephemeral-storage': '1Gi' };
        await api.send('POST', quotas, { metadata: { name: 'disk' }, spec: { hard } });
        await expect
          .poll(async () => (await api.send('GET', `${quotas}/disk`)).status.used, slowly)
          .toEqual(hard);
        const [denied] = await podsOf('denied');
        await deny('denied', 'UPDATE', 'pods', () =>
          api.send('PATCH', `/api/v1/namespaces/default/pods/${denied?.metadata.name}?dryRun=All`, {}),
        );
        const generations = () =>
          Promise.all(apps.map(async (app) => (await api.send('GET', urlOf(app))).metadata.generation));
        const before = { generations: await generations(), pods: await pods() };
        const ended = await reboot({ workload_exempt: ['default/exempt'], workload_timeout: 3000 }, [
          'agent-1',
        ]);
        expect([errorsOf(ended), await released(), await generations()]).toEqual([
          [],
          [],
          before.generations,
        ]);
        expect(apps.filter(({ name }) => kubelets.fewest.get(name) === 1)).toEqual(moved);
        const requests = await api.auditedRequests();
        for (const { metadata } of before.pods)
          expect(requests).toContainEqual(
            expect.stringMatching(`/pods/${metadata.name}/eviction(?!.*dryRun)`),
          );
        const withdrawn = ({ name }: App) => requests.some((url) => url.match(`/pods/${name}-[^/]*/status`));
        expect(apps.filter(withdrawn)).toEqual(moved);
        const titles = (all: readonly App[]) => all.map(({ name }) => `Deployment default/${name}`).sort();
        const [planned] = ofKind(ended.events, 'waves-planned');
        expect(planned?.moved).toEqual(titles([...moved, ...refused]));
        expect(planned?.interrupted?.map(({ workload }) => workload)).toEqual(titles(interrupted));
        expect(warnings(ended, 'BUDGET_BLOCKS_DRAIN')).toEqual([]);
        expect(warnings(ended, 'REPLICA_NOT_MOVED')).toEqual([
          expect.stringMatching(
            /denied: .*hands off.*no-node: .*cannot be scheduled.*quota: .*exceeded quota/,
          ),
        ]);
      });

      test('is named by status after a killed run, and put back by repair', async () => {
        await deployOnFirstAgent([single('web', neverReady)]);
        const [old] = await podsOf('web');
        await killDuringMove('web');
        const { stdout } = await lab.cli.run(['status', '--output', 'json']);
        expect(JSON.parse(stdout).warnings).toContainEqual(
          expect.objectContaining({
            code: 'POD_RELEASED',
            message: expect.stringContaining(old?.metadata.name),
          }),
        );
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
        await expect.poll(() => podsOf('web'), slowly).toHaveLength(1);
        const { labels, annotations, ownerReferences, uid } = old?.metadata ?? {};
        expect((await podsOf('web'))[0]?.metadata).toMatchObject({
          labels,
          annotations,
          ownerReferences,
          uid,
        });
        expect([await released(), kubelets.fewest.get('web')]).toEqual([[], 1]);
      });

      test('is moved by the run after a killed one', variant, async () => {
        await deployOnFirstAgent([
          single('web', { annotations: { 'starts-in': '8000' }, budget: { minAvailable: 1 } }),
        ]);
        await killDuringMove('web');
        expect(errorsOf(await reboot({}, ['agent-1']))).toEqual([]);
        expect([await released(), kubelets.fewest.get('web')]).toEqual([[], 1]);
      });

      test('is put back and evicted by a run without the gate after a killed one', variant, async () => {
        await deployOnFirstAgent([single('web', neverReady)]);
        await killDuringMove('web');
        expect(errorsOf(await reboot({ workload_gate: false }, ['agent-1']))).toEqual([]);
        expect([await released(), kubelets.fewest.get('web')]).toEqual([[], 0]);
      });

      test('keeps its mark while it cannot be put back, and its node is uncordoned', variant, async () => {
        await deployOnFirstAgent([single('stuck', neverReady)]);
        const [old] = await podsOf('stuck');
        await killDuringMove('stuck');
        await deny('stuck', 'UPDATE', 'pods', () =>
          api.send('PATCH', `/api/v1/namespaces/default/pods/${old?.metadata.name}?dryRun=All`, {}),
        );
        const { stdout, stderr } = await lab.cli.run(['repair', '--yes'], { expect: 1 });
        expect(stdout + stderr).toMatch(/hands off.*cannot be put back/s);
        expect((await api.send('GET', '/api/v1/nodes/agent-1')).spec.unschedulable).toBeUndefined();
        await api.send('DELETE', `/api/v1/namespaces/default/pods/${old?.metadata.name}`);
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
        expect((await api.send('GET', '/api/v1/nodes/agent-1')).metadata.annotations).toBeUndefined();
      });

      test('is put back on a node that a user has cordoned, which stays so', variant, async () => {
        await deployOnFirstAgent([single('web', neverReady)]);
        await cordon('agent-1');
        await killDuringMove('web');
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
        const { spec, metadata } = await api.send('GET', '/api/v1/nodes/agent-1');
        expect([await released(), spec.unschedulable, metadata.annotations]).toEqual([[], true, undefined]);
      });

      test('is put back by repair after a killed --prune', variant, async () => {
        await kubelets.register('stranger', defaultK3sVersion);
        onTestFinished(async () => void (await api.send('DELETE', '/api/v1/nodes/stranger')));
        await deploy([single('web', { ...neverReady, placement: 'prefers', node: 'stranger' })]);
        kubelets.arm();
        const running = lab.cli.start(['up', '--prune', '--yes', '--output', 'json']);
        await expect.poll(async () => (await podsOf('web')).length, slowly).toBe(2);
        running.kill('SIGKILL');
        await running.ended;
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
        expect([await released(), kubelets.fewest.get('web')]).toEqual([[], 1]);
      });

      test('goes with its Deployment while it is released', variant, async () => {
        await deployOnFirstAgent([single('web', neverReady)]);
        await killDuringMove('web');
        await api.send('DELETE', urlOf({ name: 'web' }));
        await expect.poll(pods, slowly).toEqual([]);
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
      });

      test('is evicted at the deadline if only a leader is ready', variant, async () => {
        await deployOnFirstAgent([single('leader', { annotations: { leader: '' } }), single('web')]);
        const ended = await reboot({ workload_timeout: 20 }, ['agent-1']);
        expect([errorsOf(ended), await released(), kubelets.serving('leader')]).toEqual([[], [], 1]);
        expect(Object.fromEntries(kubelets.fewest)).toEqual({ leader: 0, web: 1 });
        expect(warnings(ended, 'REPLICA_NOT_MOVED')).toEqual([
          expect.stringContaining('default/leader: no new pod is ready after 20 s'),
        ]);
      });

      test('stays if its eviction is denied, and its replacement goes', variant, async () => {
        await deployOnFirstAgent([single('kept')]);
        const [old] = await podsOf('kept');
        const { name } = old?.metadata ?? {};
        await deny('kept', 'CREATE', 'pods/eviction', () =>
          api.send('POST', `/api/v1/namespaces/default/pods/${name}/eviction?dryRun=All`, {
            apiVersion: 'policy/v1',
            kind: 'Eviction',
            metadata: { name },
          }),
        );
        expect(errorsOf(await reboot({}, ['agent-1']))).toMatchObject([{ code: 'EVICTION_REFUSED' }]);
        await expect.poll(() => podsOf('kept'), slowly).toMatchObject([{ metadata: { name } }]);
        expect(await released()).toEqual([]);
      });

      test(
        'is not released past a budget that says never, or with workload_surge: false',
        variant,
        async () => {
          const budgets = [{ maxUnavailable: 0 }, { maxUnavailable: '0%' }, { minAvailable: '100%' }];
          const apps = budgets.map((budget, index) => single(`never-${index}`, { budget }));
          await deployOnFirstAgent(apps);
          const before = await pods();
          const blocked = await reboot({ drain_timeout: 3 }, ['agent-1']);
          expect([blocked.code, warnings(blocked, 'BUDGET_BLOCKS_DRAIN').length]).toEqual([1, 3]);
          expect(await pods()).toEqual(before);
          await api.send('DELETE', '/apis/policy/v1/namespaces/default/poddisruptionbudgets');
          const ended = await reboot({ workload_surge: false }, ['agent-1']);
          expect([errorsOf(ended), [...kubelets.fewest.values()]]).toEqual([[], [0, 0, 0]]);
          expect(ofKind(ended.events, 'waves-planned')[0]?.moved).toBeUndefined();
        },
      );

      test('has a node to go to if all agents are one batch', variant, async () => {
        await deployOnFirstAgent([single('web', { annotations: { 'starts-in': '1000' } })]);
        const ended = await reboot({ agent_batch: 3, max_unavailable: 3 });
        expect([errorsOf(ended), kubelets.fewest.get('web')]).toEqual([[], 1]);
      });

      test('is no danger in the plan of a removal', variant, async () => {
        await deployOnFirstAgent([single('web', { budget: { minAvailable: 1 } })]);
        const { stdout, stderr } = await lab.cli.run(['remove', 'agent-1', '--check'], { expect: 2 });
        expect(stdout).toContain('Deployment default/web is moved');
        expect(stdout + stderr).not.toMatch(/Interrupt Deployment|BUDGET_BLOCKS_DRAIN/);
      });
    });

    test('does not believe the status that pods had before a reboot without a drain', variant, async () => {
      const apps: App[] = [
        { name: 'stays', replicas: 3, placement: 'apart', annotations: { 'starts-in': '4000' } },
      ];
      await deploy(apps);
      expect([errorsOf(await reboot({ drain: false }, ['agent-2'])), incomplete(apps)]).toEqual([[], []]);
    });

    test(
      'is not blocked by what was broken before, has no replicas, or is changed by somebody else',
      variant,
      async () => {
        const annotations = { fails: 'replaced' };
        const lost = (name: string, more: Partial<App> = {}): App => ({
          name,
          replicas: 1,
          placement: 'pinned',
          node: 'agent-1',
          annotations,
          ...more,
        });
        await deploy([
          lost('broken', { annotations: { fails: 'always' } }),
          lost('crash-loop', { annotations: { ...annotations, 'crash-loop': '' } }),
          ...['deleted', 'scaled-down', 'rolled-out', 'exempt'].map((name) => lost(name)),
          lost('scaled-up', { placement: 'prefers', node: 'agent-2', annotations: {} }),
          lost('instance-manager-1', { kind: 'ReplicaSet', budget: { minAvailable: 0 } }),
          lost('on-cordoned', { node: 'agent-2', annotations: {} }),
          lost('on-down', { node: 'agent-3' }),
        ]);
        const spec = {
          containers: [{ name: 'main', image: 'app' }],
          nodeSelector: { 'kubernetes.io/hostname': 'agent-1' },
          restartPolicy: 'OnFailure',
        };
        await api.send('POST', '/api/v1/namespaces/default/pods', {
          metadata: { name: 'bare', labels: { app: 'batch' } },
          spec,
        });
        const template = { metadata: { labels: { app: 'batch' }, annotations }, spec };
        await api.send('POST', '/apis/batch/v1/namespaces/default/jobs', {
          metadata: { name: 'job' },
          spec: { template },
        });
        await expect.poll(() => kubelets.serving('batch'), slowly).toBe(2);
        await cordon('agent-2');
        await kubelets.reportNode('agent-3', false);
        const vars = {
          drain_force: true,
          agent_batch: 1,
          max_unavailable: 3,
          workload_exempt: ['default/ex*'],
        };
        const ended = await reboot(vars, ['agent-1', 'agent-2'], async () => {
          await api.send('DELETE', urlOf({ name: 'deleted' }));
          await api.send('PATCH', urlOf({ name: 'scaled-down' }), { spec: { replicas: 0 } });
          await api.send('PATCH', urlOf({ name: 'scaled-up' }), { spec: { replicas: 3 } });
          await api.send('PATCH', urlOf({ name: 'rolled-out' }), {
            spec: { template: { metadata: { labels: { release: '2' } } } },
          });
          await createApp(api, lost('created'));
        }).finally(() => kubelets.reportNode('agent-3', true));
        expect([ended.code, errorsOf(ended)]).toEqual([0, []]);
        expect(
          ['crash-loop', 'rolled-out', 'exempt', 'instance-manager-1', 'on-cordoned', 'batch'].filter(
            (app) => kubelets.serving(app) > 0,
          ),
        ).toEqual([]);
      },
    );

    test('names the evictions that the API refuses, and stops a drain that cannot end before its first eviction', async () => {
      const budget = { maxUnavailable: 1 };
      const app = (name: string, more: Partial<App> = {}): App => ({
        name,
        replicas: 2,
        placement: 'prefers',
        node: 'agent-1',
        budget,
        ...more,
      });
      await deploy([
        app('crashing', { replicas: 1, annotations: { fails: 'always' } }),
        app('evictable', {
          replicas: 1,
          annotations: { fails: 'always' },
          budget: { ...budget, unhealthyPodEvictionPolicy: 'AlwaysAllow' },
        }),
        app('with-job'),
        app('twice'),
        app('tied', { placement: 'volume' }),
        app('many', { replicas: 6 }),
      ]);
      const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
      await api.send('POST', budgets, {
        metadata: { name: 'second' },
        spec: { ...budget, selector: { matchLabels: { app: 'twice' } } },
      });
      const spec = { containers: [{ name: 'main', image: 'app' }], restartPolicy: 'Never' };
      await api.send('POST', '/apis/batch/v1/namespaces/default/jobs', {
        metadata: { name: 'migrate' },
        spec: { template: { metadata: { labels: { app: 'with-job' } }, spec } },
      });
      await expect
        .poll(async () => (await api.send('GET', `${budgets}/with-job`)).status.conditions[0].reason, slowly)
        .toBe('SyncFailed');
      await expect.poll(() => kubelets.serving('with-job'), slowly).toBe(3);
      kubelets.arm();
      const serving = new Map(kubelets.fewest);
      const before = (await api.auditedRequests()).length;
      const plan = ['reboot', '--limit', agents.join(), '--check', '--output', 'json'];
      const { events } = await lab.cli.run(plan, { expect: 2 });
      const warnings = ofKind(events, 'warning').filter(({ code }) => code === 'BUDGET_BLOCKS_DRAIN');
      expect(warnings.map(({ message, fix }) => `${message} ${fix}`).sort()).toEqual(
        [
          /default\/crashing blocks.*pod crashing-\S+ is not ready.*"Cannot evict pod.*repair or delete.*unhealthyPodEvictionPolicy/,
          /default\/tied blocks the drain of agent-1.*can run on no other node/,
          /default\/with-job blocks.*SyncFailed: jobs.batch does not implement the scale subresource/,
          /default\/second and default\/twice block.*"This pod has more than one PodDisruptionBudget/,
        ].map((text) => expect.stringMatching(text)),
      );
      const { stderr } = await lab.cli.run(['remove', 'agent-1', '--yes'], { expect: 1 });
      for (const name of ['crashing', 'tied', 'with-job', 'twice'])
        expect(stderr).toContain(`default/${name} block`);
      const evictions = (await api.auditedRequests())
        .slice(before)
        .filter((url) => url.includes('/eviction'));
      expect(evictions).toEqual(Array(12).fill(expect.stringContaining('dryRun=All')));
      for (const name of ['crashing', 'second', 'with-job', 'tied']) {
        expect(errorsOf(await reboot({ workload_timeout: 1 }, ['agent-1']))).toMatchObject([
          { code: 'EVICTION_REFUSED', host: 'agent-1', message: expect.stringContaining(`default/${name} `) },
        ]);
        expect(kubelets.fewest).toEqual(serving);
        await api.send('DELETE', `${budgets}/${name}`);
      }
    });

    test(
      'protects the pods of an Argo Rollout that has the name of a Deployment without replicas',
      variant,
      async () => {
        await createApp(api, { name: 'argo', replicas: 0 });
        const owner = {
          apiVersion: 'argoproj.io/v1alpha1',
          kind: 'Rollout',
          name: 'argo',
          uid: 'rollout',
          controller: true,
        };
        await deploy([
          {
            name: 'argo-5d8f',
            kind: 'ReplicaSet',
            replicas: 2,
            placement: 'prefers',
            node: 'agent-1',
            owner,
            annotations: { fails: 'replaced' },
          },
        ]);
        expect(errorsOf(await reboot({ workload_timeout: 5 }, ['agent-1']))).toMatchObject([
          {
            code: 'WORKLOAD_UNAVAILABLE',
            message: expect.stringContaining('Rollout default/argo has 1 of 2'),
          },
        ]);
        expect(kubelets.fewest.get('argo-5d8f')).toBe(1);
      },
    );

    test(
      'reads Longhorn’s volumes where that resource exists, and follows watches after the first reading',
      variant,
      async () => {
        const folder = await mkdtemp(path.join(tmpdir(), 'fleet-kubeconfig-'));
        await writeFile(path.join(folder, 'config'), api.kubeconfig('audited'));
        const reader = localReader(path.join(folder, 'config'));
        onTestFinished(() => reader.close().then(() => rm(folder, { recursive: true })));
        const read = () => readFrom(reader.for(), workloadsFact([], true));
        expect(await read()).toMatchObject({ workloads: [] });
        const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
        for (const kind of ['Volume', 'Replica', 'Engine']) {
          const plural = `${kind.toLowerCase()}s`;
          await api.send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
            metadata: { name: `${plural}.longhorn.io` },
            spec: {
              group: 'longhorn.io',
              scope: 'Namespaced',
              names: { kind, plural },
              versions: [{ name: 'v1beta2', served: true, storage: true, schema }],
            },
          });
        }
        for (const [kind, name, status] of [
          ['Volume', 'a', { state: 'attached', robustness: 'healthy' }],
          ['Volume', 'b', { state: 'attached', robustness: 'degraded' }],
          ['Volume', 'c', { state: 'detached', robustness: 'unknown' }],
          ['Replica', 'b-r', { currentState: 'stopped' }],
          ['Engine', 'b-e', { rebuildStatus: { 'tcp://replica': { isRebuilding: true, progress: 40 } } }],
        ] as const) {
          const object = {
            apiVersion: 'longhorn.io/v1beta2',
            kind,
            metadata: { name },
            spec: { volumeName: 'b', nodeID: 'agent-1' },
            status,
          };
          const url = `/apis/longhorn.io/v1beta2/namespaces/default/${kind.toLowerCase()}s`;
          await expect.poll(() => api.send('POST', url, object), slowly).toBeDefined();
        }
        await expect.poll(read, slowly).toMatchObject({
          workloads: [
            { name: 'default/a', desired: 1, reported: 1 },
            {
              name: 'default/b',
              desired: 1,
              reported: 0,
              problem: 'it is degraded',
              degraded: { nodes: ['agent-1'], rebuilt: 40 },
            },
            { name: 'default/c', desired: 0 },
          ],
        });
        const before = (await api.auditedRequests()).length;
        await read();
        const requests = (await api.auditedRequests()).slice(before);
        expect(requests.filter((url) => !/services\/kubernetes$|watch=1/.test(url))).toEqual([]);
      },
    );
  },
);
