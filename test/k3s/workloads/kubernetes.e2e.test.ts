import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { recordPath } from '../../../src/k3s/workloads/facts/rollout-record.ts';
import { workloadsFact } from '../../../src/k3s/workloads/facts/workloads.ts';
import { ControlPlane, controlPlaneNeeds, provideKubernetes } from '../../fleet/control-plane.ts';
import { defaultK3sVersion, realReleases } from '../../fleet/k3s-artifacts.ts';
import { variant, withVariants } from '../../fleet/variants.ts';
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
      for (const command of [
        ['reboot', '--limit', agents.join()],
        ['remove', 'agent-1'],
      ]) {
        const before = (await api.auditedRequests()).length;
        const { events } = await lab.cli.run([...command, '--check', '--output', 'json'], { expect: 2 });
        const warnings = ofKind(events, 'warning').filter(({ code }) => code === 'BUDGET_BLOCKS_DRAIN');
        expect(warnings.map(({ message, fix }) => `${message} ${fix}`).sort()).toEqual(
          [
            /default\/crashing blocks.*pod crashing-\S+ is not ready.*"Cannot evict pod.*repair or delete.*unhealthyPodEvictionPolicy/,
            /default\/tied blocks the drain of agent-1.*can run on no other node/,
            /default\/with-job blocks.*SyncFailed: jobs.batch does not implement the scale subresource/,
            /default\/second and default\/twice block.*"This pod has more than one PodDisruptionBudget/,
          ].map((text) => expect.stringMatching(text)),
        );
        const evictions = (await api.auditedRequests())
          .slice(before)
          .filter((url) => url.includes('/eviction'));
        expect(evictions).toEqual(Array(6).fill(expect.stringContaining('dryRun=All')));
      }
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
      'reads Longhorn’s volumes where that resource exists, with a request for each resource',
      variant,
      async () => {
        const fact = workloadsFact([], true);
        const read = async () => fact.parse(await lab.nodes.exec(lab.nodes.node('server-1'), fact.sh.text));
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
        expect(requests, requests.join(' ')).toHaveLength(12);
        expect(requests.filter((url) => /limit=(?!1\b)/.test(url))).toEqual([]);
      },
    );
  },
);
