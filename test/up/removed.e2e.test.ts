import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';

/** What leaves the inventory leaves the cluster, unless others have put it there or data would go with it. */

const folder = '/var/lib/rancher/k3s/server/manifests';
const kube = 'k3s kubectl --cache-dir=/run/k3s/test';
const manifest = `apiVersion: v1
kind: ConfigMap
metadata: {name: greeting, namespace: default}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`;

let lab: Lab;
let firstUp: Ended;

beforeAll(async () => {
  lab = await startLab({ servers: 3, agents: 0 });
  await mkdir(path.join(lab.nodes.directory, 'manifests'));
  await writeFile(path.join(lab.nodes.directory, 'manifests/app.yml'), manifest);
  await lab.nodes.writeInventory({
    extra_manifests: ['manifests/app.yml'],
    registries_config_yaml: 'mirrors: {registry.example.org: {}}',
  });
  firstUp = await lab.cli.run(['up', '--yes'], { expect: 0 });
});

afterAll(async () => {
  await lab?.stop();
});

test('the log of a first up of three nodes has at most 30 lines', () => {
  const log = firstUp.stderr + firstUp.stdout;
  expect(log).toMatch(/^server-\d.*: enabled IP forwarding( at boot)?$/m);
  expect(log).toMatch(/^server-\d.*: wrote the manifest app\.yml$/m);
  expect(log).toMatch(/^server-3: installed k3s v1\.\S+$/m);
  // The number of waits depends on the load of this machine. With k3s 1.36, three nodes logged four.
  const withoutWaits = log
    .trimEnd()
    .split('\n')
    .filter((line) => !/(^|: )([Ss]till |waiting up to )/.test(line));
  expect(withoutWaits.length, log).toBeLessThanOrEqual(30 - 4);
});

const warnings = (ended: Ended): string[] =>
  ofKind(ended.events, 'warning').flatMap(({ code }) => (code.startsWith('MANIFEST') ? [code] : []));
/** The objects of the test that exist. */
const objects = async (): Promise<string[]> =>
  (await on(lab, 'server-2', `${kube} get configmaps,persistentvolumeclaims -n default -o name`))
    .split('\n')
    .filter((name) => !name.includes('kube-root-ca'))
    .sort();
/** Manifests on a server that k3s has not written. */
const files = async (server: string): Promise<string> =>
  on(lab, server, `ls ${folder} | grep -e app -e hand || true`);

test('a manifest beside the inventory is applied', async () => {
  await on(
    lab,
    'server-1',
    `${kube} get pvc data && ${kube} create configmap by-hand
printf 'apiVersion: v1\\nkind: ConfigMap\\nmetadata: {name: own-file}\\n' > ${folder}/hand.yaml
timeout 60 sh -c 'until ${kube} get configmap own-file; do sleep 0.5; done'`,
  );
  expect(await objects()).toEqual([
    'configmap/by-hand',
    'configmap/greeting',
    'configmap/own-file',
    'persistentvolumeclaim/data',
  ]);
  const again = await lab.cli.up();
  expect([...endedAs(again.events, 'changed'), ...warnings(again)]).toEqual([]);
});

test('a manifest that k3s cannot apply is an error with the reason of k3s, until it is corrected', async () => {
  const file = path.join(lab.nodes.directory, 'manifests/app.yml');
  await writeFile(
    file,
    `${manifest}---\n{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a", "namespace": "nowhere"}}\n`,
  );
  const failed = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  const reason = expect.stringContaining('namespaces "nowhere" not found');
  expect(ofKind(failed.events, 'task-finished').flatMap(({ error }) => error ?? [])).toMatchObject([
    { code: 'MANIFEST_FAILED', message: reason },
  ]);
  const plan = await lab.cli.plan({ expect: 2 });
  expect(
    ofKind(plan.events, 'task-finished').filter(({ status }) => status === 'would-change'),
  ).toMatchObject([{ because: reason }]);
  const status = await lab.cli.run(['status', '--output', 'json'], { expect: 1 });
  expect(JSON.parse(status.stdout).errors).toMatchObject([{ code: 'MANIFEST_FAILED', message: reason }]);
  await writeFile(file, manifest);
  await lab.cli.up();
});

test('a part that leaves the file is deleted by k3s, but not data', variant, async () => {
  const file = path.join(lab.nodes.directory, 'manifests/app.yml');
  await writeFile(file, `${manifest.split('---')[0]}data: {a: b}\n`);
  expect(warnings(await lab.cli.up())).toEqual(['MANIFEST_DATA_KEPT']);
  expect(await on(lab, 'server-1', `${kube} get configmap greeting -o yaml`)).toContain('a: b');
  expect(await objects()).toContain('persistentvolumeclaim/data');
  await writeFile(file, manifest);
  expect(warnings(await lab.cli.up())).toEqual([]);
});

test('its objects stay while a server that was left out still has the file', async () => {
  await lab.nodes.writeInventory({});
  const limited = await lab.cli.run(['up', '--yes', '--output', 'json', '--limit', 'server-1'], {
    expect: 0,
  });
  expect(warnings(limited)).toEqual(['MANIFEST_LEFT']);
  expect(await Promise.all(['server-1', 'server-2'].map(files))).toEqual(['hand.yaml', 'app.yml']);
  expect(await objects()).toContain('configmap/greeting');
});

test('then they are deleted, but not data, nor what others have made', async () => {
  const plan = await lab.cli.plan({ expect: 2 });
  expect(warnings(plan)).toEqual(['MANIFEST_DATA_KEPT']);
  // Nobody agrees to the plan without reading what goes.
  const [dangers = ''] = (await lab.cli.run(['plan'], { expect: 2 })).stdout.split('\n\n');
  expect(dangers.split('\n').sort()).toEqual([
    '! Delete ConfigMap default/greeting',
    '! Remove /etc/rancher/k3s/registries.yaml on server-2 and server-3',
    `! Remove ${folder}/app.yml on server-2 and server-3`,
  ]);
  const up = await lab.cli.up();
  expect(endedAs(up.events, 'changed')).toContain('server-1: Objects of removed manifests');
  expect(warnings(up)).toEqual(['MANIFEST_DATA_KEPT']);
  expect(await objects()).toEqual(['configmap/by-hand', 'configmap/own-file', 'persistentvolumeclaim/data']);
  for (const server of ['server-1', 'server-2', 'server-3']) {
    expect(await files(server)).toBe(server === 'server-1' ? 'hand.yaml' : '');
    expect(await on(lab, server, 'ls /etc/rancher/k3s')).not.toContain('registries.yaml');
  }
});

test('data is named in every run until somebody deletes it', variant, async () => {
  await lab.nodes.writeInventory({});
  await lab.cli.up();
  const again = await lab.cli.up();
  expect(endedAs(again.events, 'changed')).toEqual([]);
  expect(ofKind(again.events, 'warning').map(({ fix }) => fix)).toContain(
    'If they are no longer needed, run on a server: sudo k3s kubectl delete persistentvolumeclaim -n default data',
  );
  await on(lab, 'server-1', `${kube} delete persistentvolumeclaim -n default data`);
  expect(warnings(await lab.cli.up())).toEqual([]);
  expect(await on(lab, 'server-1', `${kube} get addons -n kube-system -o name`)).not.toContain('/app');
  expect(warnings(await lab.cli.plan({ expect: 0 }))).toEqual([]);
});
