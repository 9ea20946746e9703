import { expect, test } from 'vitest';
import { type K3sTraces, noTraces } from '../../../src/k3s/facts/traces.ts';
import { placesOf } from '../../../src/k3s/node/k3s-places.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { uninstallDanger } from '../../../src/k3s/removal/absent.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const data = '/var/lib/rancher/k3s';

test.each<[string, Partial<K3sTraces>, RegExp]>([
  [
    'the data',
    { paths: ['/var/lib/rancher'] },
    /^remove k3s and its data in \/var\/lib\/rancher\/k3s, with any database/,
  ],
  ['data behind a link', { serverUninstaller: true, linked: ['/mnt/ssd'] }, /k3s and \/mnt\/ssd, with/],
  ['settings alone', { paths: ['/etc/rancher'] }, /^remove what is left of k3s$/],
  [
    'what stays',
    {
      kept: [
        { kind: 'file', path: '/a/photos' },
        { kind: 'mount', path: '/a' },
      ],
    },
    /; keep what k3s did not make: \/a\/photos; the mount at \/a \(but no file of k3s on it\)$/,
  ],
])('a plan that removes k3s says what is lost: %s', (_, traces, said) => {
  expect(uninstallDanger({ ...noTraces, ...traces }, data).what).toMatch(said);
});

test('the subject of a removal tells deleted paths from kept ones, in whatever order the kinds were found', () => {
  const subjectOf = (traces: Partial<K3sTraces>): string =>
    JSON.stringify(uninstallDanger({ ...noTraces, ...traces }, data).subject);
  const [file, mount] = [
    { kind: 'file', path: '/a' },
    { kind: 'mount', path: '/a' },
  ] as const;
  const subjects = [
    {},
    { serverUninstaller: true },
    { linked: ['/a'] },
    { volumes: ['/a'] },
    { kept: [file] },
    { kept: [mount] },
  ].map(subjectOf);
  expect(new Set(subjects).size).toBe(subjects.length);
  expect(subjectOf({ kept: [file, mount] })).toBe(subjectOf({ kept: [mount, file] }));
});

test('an agent has its volumes where the servers say, and its kubelet where it says itself', async () => {
  const vars = {
    server_config_yaml: 'default-local-storage-path: /mnt/volumes',
    extra_agent_args: '--kubelet-arg root-dir=/mnt/kubelet/',
  };
  expect(placesOf(k3sNode((await nodesOf({ agents: ['a1'], vars }))('a1')))).toMatchObject({
    kubeletRoot: '/mnt/kubelet',
    configFiles: [],
    named: [{ kind: 'storage', path: '/mnt/volumes' }],
  });
});
