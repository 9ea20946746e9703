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

const definitionOf = (group: string, kind: string): object => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${kind.toLowerCase()}s.${group}` },
  spec: {
    group,
    scope: 'Namespaced',
    names: { kind, plural: `${kind.toLowerCase()}s` },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
});
const inShop = (apiVersion: string, kind: string, name: string, metadata: object = {}) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: 'shop', ...metadata },
});
const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
const yamlOf = (...items: readonly object[]): string =>
  items.map((one) => `---\n${JSON.stringify(one)}\n`).join('');
const create = (object: object): Promise<string> =>
  on(
    lab,
    'server-1',
    `printf %s '${JSON.stringify(object)}' | ${kube} create --validate=false -f - -o jsonpath={.metadata.uid}`,
  );

test('objects that would take data with them stay, and so do those that Flux has taken over', async () => {
  const flux = 'kustomize.toolkit.fluxcd.io';
  const base = [
    definitionOf(flux, 'Kustomization'),
    definitionOf('example.org', 'Database'),
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
  ];
  // Each set has its own kinds, because k3s forgets a kind with its last object.
  const part = [
    inShop(`${flux}/v1`, 'Kustomization', 'apps', { finalizers: ['finalizers.fluxcd.io'] }),
    inShop('v1', 'Secret', 'taken'),
    inShop('v1', 'Secret', 'plain'),
  ];
  const rest = ['full', 'empty', 'taken'].map((name) => inShop('example.org/v1', 'Database', name));
  const upWith = async (...items: readonly object[]): Promise<string> => {
    await writeFile(path.join(lab.nodes.directory, 'manifests/shop.yml'), yamlOf(...items));
    await lab.nodes.writeInventory(items.length === 0 ? {} : { extra_manifests: ['manifests/shop.yml'] });
    return ofKind((await lab.cli.up()).events, 'warning')
      .map(({ code, message }) => `${code} ${message}\n`)
      .join('');
  };
  const remaining = async (): Promise<string[]> => {
    const columns = 'custom-columns=k:.kind,n:.metadata.name,d:.metadata.deletionTimestamp';
    const listed = await on(
      lab,
      'server-1',
      `${kube} get kustomizations,databases,secrets,pvc -n shop --no-headers -o ${columns}`,
    );
    return listed
      .split('\n')
      .map((line) => line.replace(/ +<none>/, '').replace(/ +/g, ' '))
      .sort();
  };

  await upWith(...base, ...part, ...rest);
  const ownedBy = (apiVersion: string, kind: string, name: string, uid: string) => ({
    ownerReferences: [{ apiVersion, kind, name, uid }],
  });
  const database = await on(lab, 'server-1', `${kube} get database full -n shop -o jsonpath={.metadata.uid}`);
  const between = await create(
    inShop('v1', 'ConfigMap', 'between', ownedBy('example.org/v1', 'Database', 'full', database)),
  );
  await create({
    ...inShop('v1', 'PersistentVolumeClaim', 'rows', ownedBy('v1', 'ConfigMap', 'between', between)),
    spec: claimSpec,
  });
  await on(lab, 'server-1', `${kube} label secret/taken database/taken -n shop ${flux}/name=apps`);

  const afterPart = await upWith(...base, ...rest);
  expect(afterPart).toMatch(/MANIFEST_DATA_KEPT .*Kustomization shop\/apps has a controller/);
  expect(afterPart).toMatch(/MANIFEST_OBJECTS_RELEASED .*Flux manages Secret shop\/taken\n/);
  const kept = [
    'Database full',
    'Database taken',
    'Kustomization apps',
    'PersistentVolumeClaim rows',
    'Secret taken',
  ];
  expect(await remaining()).toEqual(['Database empty', ...kept]);

  const afterFile = await upWith();
  expect(afterFile).toMatch(
    /Database shop\/full would take data with it \(PersistentVolumeClaim shop\/rows\)/,
  );
  expect(afterFile).toMatch(/MANIFEST_OBJECTS_RELEASED .*Flux manages Database shop\/taken\n/);
  expect(await remaining()).toEqual(kept);

  const later = await upWith();
  expect(later).toMatch(/MANIFEST_DATA_KEPT .*Kustomization shop\/apps/);
  expect(later).not.toContain('MANIFEST_OBJECTS_RELEASED');
});

test('a manifest that is disabled loses its objects, but not data', variant, async () => {
  const contentOf = (name: string): string =>
    yamlOf(
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'default' } },
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name, namespace: 'default' },
        spec: claimSpec,
      },
    );
  await writeFile(path.join(lab.nodes.directory, 'manifests/listed.yml'), contentOf('listed'));
  await lab.nodes.writeInventory({ extra_manifests: ['manifests/listed.yml'] });
  await lab.cli.up();
  await on(
    lab,
    'server-1',
    `printf %s '${contentOf('copied')}' > ${folder}/copied.yaml
timeout 60 sh -c 'until ${kube} get pvc copied; do sleep 0.5; done'`,
  );
  await lab.nodes.writeInventory({ extra_server_args: '--disable listed --disable copied' });
  await lab.cli.up();
  await expect
    .poll(async () => (await objects()).filter((name) => /listed|copied/.test(name)), { timeout: 60_000 })
    .toEqual(['persistentvolumeclaim/copied', 'persistentvolumeclaim/listed']);
});
