import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { type Lab, on, startLab } from './lab.ts';
import { busybox, patiently, screenOf, writeShop } from './shop.ts';

/** What `status` makes of the pods, Jobs and budgets that a real kubelet and real controllers write. */

const container = (script: string, more = {}) => ({
  name: 'main',
  image: busybox,
  command: ['sh', '-c', script],
  ...more,
});
const template = (name: string, spec: object) => ({
  metadata: { labels: { app: name } },
  spec: { terminationGracePeriodSeconds: 1, containers: [container('sleep 1d')], ...spec },
});
const object = (type: string, name: string, spec?: object, metadata = {}) => {
  const [apiVersion, kind] = type.split(' ');
  return { apiVersion, kind, metadata: { name, ...metadata }, spec };
};
const workload = (kind: string, name: string, pod: object, more = {}) =>
  object(`apps/v1 ${kind}`, name, {
    selector: { matchLabels: { app: name } },
    template: template(name, pod),
    ...more,
  });
const job = (name: string, pod: object) =>
  object('batch/v1 Job', name, {
    template: template(name, { restartPolicy: 'OnFailure', containers: [container('true')], ...pod }),
  });
const cronJob = (name: string, pod: object, more = {}) =>
  object('batch/v1 CronJob', name, {
    ...{ schedule: '* * * * *', concurrencyPolicy: 'Forbid', ...more },
    jobTemplate: { spec: job(name, pod).spec },
  });
const budget = (name: string, metadata = {}) =>
  object(
    'policy/v1 PodDisruptionBudget',
    name,
    { minAvailable: 1, selector: { matchLabels: { app: name } } },
    metadata,
  );

/** Runs `first` in the first runs of a container, and then sleeps. */
const atFirst = (runs: number, first: string, more = {}) =>
  container(`echo >> /runs/n; if [ $(wc -l < /runs/n) -le ${runs} ]; then ${first}; fi; sleep 1d`, {
    volumeMounts: [{ name: 'runs', mountPath: '/runs' }],
    ...more,
  });
const volumes = [{ name: 'runs', emptyDir: {} }];

describe.skipIf(realReleases() === undefined)('the verdict on the workloads of a real k3s', () => {
  let lab: Lab;

  const fleet = (command: string, code = 0) => screenOf(lab, command, code);
  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const apply = (namespace: string, ...objects: object[]) =>
    kubectl(
      `apply -n ${namespace} -f - << 'END'\n${objects.map((one) => stringify(one, { aliasDuplicateObjects: false })).join('---\n')}END`,
    );
  const space = (name: string, labels = {}) =>
    object('v1 Namespace', name, undefined, { labels: { purpose: 'trial', ...labels } });

  async function untilStatusFails(causes: readonly RegExp[], timeout = patiently.timeout): Promise<void> {
    const screen = await vi.waitFor(
      async () => {
        const errors = (await lab.cli.run(['status'], { expect: 1 })).stderr;
        for (const cause of causes) expect(errors).toMatch(cause);
        return errors;
      },
      { timeout, interval: 2000 },
    );
    if (process.env.FLEET_TEST_SCREENS) process.stderr.write(screen);
  }

  async function isNeverRedWhileStarting(): Promise<void> {
    while (
      JSON.parse((await lab.cli.run(['status', '--output', 'json'], { expect: 0 })).stdout).starting.length >
      0
    );
  }

  beforeAll(async () => {
    lab = await startLab({
      servers: 1,
      agents: 1,
      vars: { extra_server_args: '--disable=traefik,metrics-server' },
    });
    await lab.nodes.writeInventory({ extra_manifests: [await writeShop(lab, 'agent-1')] });
    await fleet('up --yes');
  });
  afterAll(() => lab?.stop());
  afterEach(async () => {
    await kubectl('delete namespace -l purpose=trial');
    await fleet('status --wait --timeout 3m');
  });

  test('no alarm comes after an installation, a backup or reboots, nor from what is at rest', async () => {
    await isNeverRedWhileStarting();
    await apply(
      'rest',
      space('rest'),
      workload('Deployment', 'none', {}, { replicas: 0 }),
      budget('none'),
      cronJob('suspended', { serviceAccountName: 'missing' }, { suspend: true }),
    );
    await fleet(
      `backup save --to backups --recipient ${await identityToRecipient(await generateIdentity())}`,
    );
    expect(await fleet('status -q')).toBe('');
    for (const drain of [false, false, false, true]) {
      await fleet(`reboot --yes -e drain=${drain}`);
      await isNeverRedWhileStarting();
    }
  });

  test('pods that admission refuses, exits with code 0, and kills for memory', async () => {
    await apply(
      'strict',
      space('strict', { 'pod-security.kubernetes.io/enforce': 'restricted' }),
      cronJob('backup', {}),
    );
    await apply(
      'poor',
      space('poor'),
      object('v1 ResourceQuota', 'small', { hard: { pods: '0' } }),
      cronJob('backup', {}, { concurrencyPolicy: 'Replace' }),
    );
    await apply(
      'bad',
      space('bad'),
      cronJob('backup', { serviceAccountName: 'missing' }),
      workload('StatefulSet', 'db', { serviceAccountName: 'missing' }),
      workload('Deployment', 'quits', { containers: [container('sleep 2')] }),
      workload('Deployment', 'hungry', {
        volumes,
        containers: [atFirst(3, 'exec tail /dev/zero', { resources: { limits: { memory: '32Mi' } } })],
      }),
    );
    await untilStatusFails([
      /strict\/backup: its pods cannot be created: .*violates PodSecurity/,
      /poor\/backup: its pods cannot be created: .*quota/,
      /bad\/backup: its pods cannot be created: .*service account/,
      /bad\/db: 0 of 1 run, its pods cannot be created: .*service account/,
      /bad\/quits: .* it exits with code 0/,
      /bad\/hungry: 1 of 1 run, it needs more memory than its limit \(3 restarts\), and has not run for 10 minutes since/,
    ]);
  });

  test('the only pod of an operator is gone, and a pod has no Node', async () => {
    const versions = [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ];
    const names = { kind: 'Cluster', plural: 'clusters' };
    await apply(
      'pg',
      space('pg'),
      object('apiextensions.k8s.io/v1 CustomResourceDefinition', 'clusters.db.test', {
        group: 'db.test',
        scope: 'Namespaced',
        names,
        versions,
      }),
    );
    await vi.waitFor(() => apply('pg', object('db.test/v1 Cluster', 'db', { instances: 1 })), patiently);
    const uid = await kubectl('-n pg get clusters.db.test db -o jsonpath={.metadata.uid}');
    const ownerReferences = [
      { apiVersion: 'db.test/v1', kind: 'Cluster', name: 'db', uid, controller: true },
    ];
    const { metadata, spec } = template('db', {});
    await apply(
      'pg',
      object('v1 Pod', 'db-1', spec, { ...metadata, ownerReferences }),
      budget('db', { ownerReferences }),
    );
    await isNeverRedWhileStarting();
    await kubectl('-n pg delete pod db-1');
    await untilStatusFails([/pg\/db: 0 of 1 run, this PodDisruptionBudget of the Cluster db lacks pods/]);
    await kubectl('-n pg annotate clusters.db.test db cnpg.io/hibernation=on');
    expect(await fleet('status -q')).toBe('');
    await apply('pg', object('v1 Pod', 'orphan', { ...spec, nodeName: 'gone' }));
    expect(await fleet('status', 1)).toContain('pg/orphan: the node gone has been deleted');
    await kubectl('-n pg delete pod orphan --force --ignore-not-found');
  });

  test('what a manifest has applied is gone, unless Flux has taken it over', async () => {
    await kubectl('delete namespace shop');
    const gone = /OBJECTS_GONE.*the cluster no longer has StatefulSet shop\/db of the manifest shop\.yaml/;
    expect(await fleet('status', 1)).toMatch(gone);
    await fleet('status -e workload_exempt=shop/db');
    await writeShop(lab, 'server-1');
    expect(await fleet('status', 1)).toMatch(gone);
    await fleet('up --yes');
    await kubectl('-n shop label service db kustomize.toolkit.fluxcd.io/name=shop');
    await kubectl('-n shop delete statefulset db --cascade=foreground');
    await fleet('status');
  });

  test('a Job may work in an init container for long, but pods may not be replaced for ever', {
    timeout: 1_200_000,
  }, async () => {
    await apply(
      'long',
      space('long'),
      job('dump', { volumes, initContainers: [atFirst(1, 'exit 1', { name: 'dump' })] }),
    );
    const readinessProbe = { exec: { command: ['false'] }, initialDelaySeconds: 600 };
    const once = workload('StatefulSet', 'once', {
      initContainers: [container('sleep 20', { name: 'slow' })],
    });
    await apply(
      'long',
      once,
      workload('StatefulSet', 'again', { containers: [container('sleep 1d', { readinessProbe })] }),
    );
    const beganAt = Date.now();
    const replacing = setInterval(() => void kubectl('-n long delete pod again-0'), 90_000);
    try {
      await untilStatusFails(
        [/NOT_WELL.*\n *long\/again: .* and it has lacked a pod for over 12 minutes\n(?! *long)/],
        900_000,
      );
    } finally {
      clearInterval(replacing);
    }
    expect(Date.now() - beganAt).toBeGreaterThan(700_000);
    await kubectl('-n long delete statefulset again --cascade=foreground');
    await kubectl('-n long delete pod once-0');
    expect(await fleet('status')).toMatch(/^Pods +long\/once: 0 of 1 run/m);
    await isNeverRedWhileStarting();
  });
});
