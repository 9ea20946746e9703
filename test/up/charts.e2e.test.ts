import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';
import { onTerminal } from './terminal.ts';

/** Charts live with the cluster: they are installed, upgraded, repaired and uninstalled, and none loses data on the way. */

const kube = 'k3s kubectl --cache-dir=/run/k3s/test';

/** A chart with a volume, a pod, and a label that the API refuses if the values are wrong. */
const chart = {
  'Chart.yaml': 'apiVersion: v2\nname: web\nversion: 1.0.0\n',
  'values.yaml': 'tier: gold\nmotto: none\npassword: none\nreplicas: 1\n',
  'templates/settings.yaml': `apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  labels: {tier: {{ quote .Values.tier }}}
data: {motto: {{ quote .Values.motto }}, password: {{ quote .Values.password }}}
`,
  'templates/optional.yaml': '{{ if .Values.deep }}# {{ .Values.absent.field }}{{ end }}\n',
  'templates/data.yaml': `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`,
  'templates/web.yaml': `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "rancher/mirrored-pause:3.10.2"}]}
`,
};

const password = 'correct-horse-battery';
const greeting = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'greeting', namespace: 'shop' },
  // fleet makes this `{{ no template }}`, of which Helm must make nothing else.
  data: { text: '{{ "{{ no template }}" }}' },
};

let lab: Lab;

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 0 });
  for (const [name, text] of Object.entries(chart)) {
    const file = path.join(lab.nodes.directory, 'charts/web', name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, text);
  }
});

afterAll(async () => {
  await lab?.stop();
});

async function wanted(...charts: readonly object[]): Promise<void> {
  await lab.nodes.writeInventory({ charts });
}

const web = (values: object, more: object = {}): object => ({
  name: 'web',
  chart: './charts/web',
  namespace: 'shop',
  wait: true,
  values: { password, ...values },
  ...more,
});
const rules = { name: 'rules', namespace: 'shop', objects: [greeting] };

const get = (words: string): Promise<string> => on(lab, 'server-1', `${kube} get ${words}`);
const changed = (ended: Ended): string[] =>
  endedAs(ended.events, 'changed').filter((name) => name.endsWith('Charts'));
const faults = (ended: Ended) =>
  ofKind(ended.events, 'task-finished').flatMap(({ error }) => (error === undefined ? [] : [error]));
const warnings = (ended: Ended): string[] =>
  ofKind(ended.events, 'warning').flatMap(({ code }) => (code.startsWith('CHART') ? [code] : []));

test('charts are installed with the cluster, in order, and then left alone', async () => {
  await wanted(web({ motto: 'first' }), rules);
  const first = await lab.cli.up();
  expect(changed(first)).toEqual(['server-1: Charts']);
  expect(first.stdout + first.stderr).not.toContain(password);
  expect(JSON.parse(await get('configmap settings -n shop -o json')).data).toEqual({
    motto: 'first',
    password,
  });
  expect(await get('deployment web -n shop -o jsonpath={.status.availableReplicas}')).toBe('1');
  expect(await get('configmap greeting -n shop -o jsonpath={.data.text}')).toBe('{{ no template }}');
  expect(await get('helmchart web -n kube-system -o yaml')).not.toContain(password);
  const jobs = await get('jobs -n kube-system -o jsonpath={.items[*].metadata.uid}');
  const second = await lab.cli.up();
  expect(endedAs(second.events, 'changed')).toEqual([]);
  expect(await get('jobs -n kube-system -o jsonpath={.items[*].metadata.uid}')).toBe(jobs);
});

test('a workload of a chart that is gone fails status, until the command of the error creates it', async () => {
  await on(lab, 'server-1', `${kube} delete deployment web -n shop`);
  const { stderr } = await lab.cli.run(['status'], { expect: 1 });
  expect(stderr).toContain('the cluster no longer has Deployment shop/web of the chart web');
  await on(lab, 'server-1', /sudo (k3s .*?)\. /.exec(stderr)?.[1] ?? 'false');
  await expect.poll(async () => (await lab.cli.run(['status'])).code, { timeout: 60_000 }).toBe(0);
  expect(await get('deployment web -n shop -o name')).toBe('deployment.apps/web');
});

test('a failed upgrade loses nothing, tells the reason of Helm, and is repaired by the next run', async () => {
  const uids = 'configmap/settings pvc/data deployment/web -n shop -o jsonpath={.items[*].metadata.uid}';
  const before = await get(uids);
  await wanted(web({ motto: 'second', tier: 'not valid!' }), rules);
  const failed = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  expect(faults(failed)).toMatchObject([
    { code: 'CHART_FAILED', message: expect.stringContaining('not valid!') },
  ]);
  expect(await get(uids)).toBe(before);
  // Without a correction it fails again, and still nothing is lost.
  await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  await wanted(web({ motto: 'third' }), rules);
  expect(changed(await lab.cli.up())).toEqual(['server-1: Charts']);
  expect(await get('configmap settings -n shop -o jsonpath={.data.motto}')).toBe('third');
  expect(await get(uids)).toBe(before);
});

test('a template that cannot be rendered ends the run at once with the reason of Helm', variant, async () => {
  await wanted(web({ motto: 'third' }), rules);
  await lab.cli.up();
  await wanted(web({ motto: 'third', deep: true }), rules);
  const failed = await lab.cli.run(['up', '--yes', '--output', 'json', '--tags', 'charts'], { expect: 1 });
  const reason = expect.stringContaining('nil pointer evaluating');
  expect(faults(failed)).toMatchObject([{ code: 'CHART_FAILED', message: reason }]);
  const status = await lab.cli.run(['status', '--output', 'json'], { expect: 1 });
  expect(JSON.parse(status.stdout).errors).toMatchObject([{ code: 'CHART_FAILED', message: reason }]);
  await wanted(web({ motto: 'third' }), rules);
  await lab.cli.up();
});

test('what somebody has edited on the cluster is drift, and is corrected', variant, async () => {
  await on(
    lab,
    'server-1',
    `${kube} patch helmchart web -n kube-system --type=merge -p '{"spec":{"valuesContent":"motto: edited"}}'`,
  );
  expect(changed(await lab.cli.up())).toEqual(['server-1: Charts']);
  expect(await get('configmap settings -n shop -o jsonpath={.data.motto}')).toBe('third');
});

test('a chart that left the list is uninstalled, but not one with data until it is written as absent', async () => {
  await wanted();
  const plan = (await lab.cli.run(['plan'], { expect: 2 })).stdout;
  expect(plan).toContain('! Uninstall the chart rules with all its objects');
  expect(warnings(await lab.cli.up())).toEqual(['CHART_KEPT']);
  expect(await get('helmcharts -n kube-system -o name')).not.toContain('rules');
  expect(await get('configmap -n shop -o name')).not.toContain('greeting');
  expect(await get('pvc -n shop -o name')).toContain('data');
  await wanted({ name: 'web', state: 'absent' });
  const saved = path.join(lab.nodes.directory, 'absent.plan');
  expect((await lab.cli.run(['plan', '--out', saved], { expect: 2 })).stdout).toMatch(
    /! Delete the data of the claim shop\/data \(\d+\wi\)/,
  );
  expect((await lab.cli.up({ expect: 1 })).stdout).toContain('DATA_WOULD_BE_DELETED');
  expect((await onTerminal(lab.cli, ['up'], () => 'y')).after).toContain('WRONG_CLUSTER');
  const { stderr } = await lab.cli.run(['up', saved], { expect: 64 });
  expect(await get('pvc -n shop -o name')).toContain('data');
  const [, name = ''] = /DATA_WOULD_BE_DELETED.*--confirm (\S+)/s.exec(stderr) ?? [];
  expect(
    warnings(await lab.cli.run(['up', saved, '--confirm', name, '--output', 'json'], { expect: 0 })),
  ).toEqual([]);
  expect(await get('pvc,deployments -n shop -o name')).toBe('');
  expect(await get('secrets -n kube-system -l fleet.k3s/chart -o name')).toBe('');
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});

test('an upgrade keeps a claim that the chart no longer has, and a release that Flux has taken over stays', async () => {
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'rows', namespace: 'shop' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
  };
  const old = { ...greeting, metadata: { name: 'old', namespace: 'shop' } };
  await wanted({ ...rules, objects: [greeting, old, claim] });
  await lab.cli.up();
  await wanted(rules);
  await lab.cli.up();
  const remaining = () => get('configmap/greeting configmap/old pvc/rows -n shop --ignore-not-found -o name');
  expect(await remaining()).toBe('configmap/greeting\npersistentvolumeclaim/rows');
  await wanted();
  await on(lab, 'server-1', `${kube} label configmap greeting -n shop helm.toolkit.fluxcd.io/name=rules`);
  expect(changed(await lab.cli.up())).toEqual(['server-1: Charts']);
  expect(await remaining()).toBe('configmap/greeting\npersistentvolumeclaim/rows');
  const again = await lab.cli.up();
  expect([...changed(again), ...warnings(again)]).toEqual([]);
});
