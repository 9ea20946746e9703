import { expect, test } from 'vitest';
import { noContent } from '../../../src/ansible/facts/file.ts';
import type { AddonObjects } from '../../../src/k3s/addons/facts/addon-objects.ts';
import { k3sServiceStep } from '../../../src/k3s/addons/start-impact.ts';
import { assessed } from '../../engine/assessed.ts';
import { planFor, requests } from '../restore/rules/restore-requests.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { plainInstallation } from '../rules/seen-of.ts';

type Values = Readonly<Record<string, unknown>>;

const files = [
  'ccm.yaml',
  'coredns.yaml',
  'local-storage.yaml',
  'metrics-server/auth-reader.yaml',
  'own/shop.v2.yml',
  'traefik.yaml',
];
const own = { files, hasServiceLb: true };
const objects: AddonObjects = {
  addons: ['ccm', 'coredns', 'local-storage', 'auth-reader', 'shop', 'traefik'],
  storageClasses: [{ name: 'local-path', isDefault: true }],
  editedKeys: new Map(),
};

async function impactOf(vars: Values, results: Values, inputs = {}): Promise<readonly string[]> {
  const host = (await nodesOf({ vars, inputs }))('s1');
  const disk = {
    config: noContent,
    parts: [],
    written: new Map(),
    there: plainInstallation,
    own,
    peers: own,
    newlyNamed: [],
  };
  return assessed(k3sServiceStep.mayImpact?.({}, host), {
    ...disk,
    nodes: { nodes: [] },
    objects,
    serviceLb: true,
    ...results,
  });
}

const flags = (text: string): Values => ({ extra_server_args: text });
const noTraefik = flags('--disable traefik');
const apiDown = { nodes: { unavailable: 'refused' } };
const alwaysDisabled = { ...apiDown, parts: [{ name: '50.yaml', text: 'disable: traefik' }] };
const newServer = { own: { files: [], hasServiceLb: false } };
const skipping = (file: string): Values => ({ own: { ...own, files: [...files, `${file}.skip`] } });

test.each<[string, Values, Values, readonly string[]]>([
  [
    'config.yaml',
    { server_config_yaml: 'disable: [traefik, local-storage]' },
    {},
    ['local-storage', 'traefik'],
  ],
  ['flags', flags('--disable=metrics-server,coredns'), {}, ['coredns', 'metrics-server']],
  [
    'disable+ on the host',
    noTraefik,
    { parts: [{ name: '50.yaml', text: 'disable+: coredns' }] },
    ['coredns', 'traefik'],
  ],
  [
    'a list that a drop-in replaces',
    { server_config_yaml: 'disable: traefik' },
    { parts: [{ name: '50.yaml', text: 'disable: []' }] },
    [],
  ],
  ['custom manifests', flags('--disable own,shop,shop.v2'), {}, ['own', 'shop.v2']],
  ['MetalLB', { charts: [{ name: 'metallb', addresses: ['10.0.9.0/24'] }] }, {}, ['servicelb']],
  ['ServiceLB without Services', flags('--disable servicelb'), { serviceLb: false }, []],
  ['no cloud controller at all', flags('--disable servicelb --disable-cloud-controller'), {}, ['ccm']],
  [
    'controllers',
    flags('--disable-helm-controller --disable-cloud-controller --disable-network-policy'),
    {},
    [],
  ],
  ['a server without an API', flags('--disable traefik --disable-apiserver'), {}, []],
  ['an add-on that another server has deleted', noTraefik, { objects: { ...objects, addons: [] } }, []],
  ['an add-on without its file', noTraefik, { own: { ...own, files: ['ccm.yaml'] } }, []],
  ['a skipped add-on that runs', noTraefik, skipping('traefik.yaml'), ['traefik']],
  ['a stopped cluster', noTraefik, apiDown, ['traefik']],
  ['a stopped cluster with the file of an add-on that was always disabled', {}, alwaysDisabled, []],
  ['the same with one more add-on', flags('--disable coredns'), alwaysDisabled, ['coredns']],
  [
    'a stopped cluster with an edit on the host',
    {},
    { ...alwaysDisabled, newlyNamed: ['traefik'] },
    ['traefik'],
  ],
  ['a joining server', noTraefik, newServer, ['traefik']],
  ['a new cluster', noTraefik, { ...newServer, ...apiDown }, []],
])('deleted add-ons: %s', async (_case, vars, results, names) => {
  expect(await impactOf(vars, results)).toEqual(
    names.map((name) => expect.stringContaining(`removes: delete the disabled add-on ${name}:`)),
  );
});

test('the plan of a restore names no add-ons, because it cannot know those of the snapshot', async () => {
  expect(await impactOf(noTraefik, {}, { restore_plan: planFor(requests.restore) })).toEqual([]);
});

test('an add-on that only a joining server disables is a warning', async () => {
  expect(
    await impactOf({}, { ...newServer, parts: [{ name: '50.yaml', text: 'disable: traefik' }] }),
  ).toEqual([expect.stringMatching(/^ADDON_DISABLED_PARTLY.*traefik/)]);
});

const classes = (defaults: Readonly<Record<string, boolean>>): Values => ({
  objects: {
    ...objects,
    storageClasses: Object.entries(defaults).map(([name, isDefault]) => ({ name, isDefault })),
  },
});
const edited = (name: string, key: string): Values => ({
  objects: { ...objects, editedKeys: new Map([[name, [key]]]) },
});

test.each<[string, Values, readonly RegExp[]]>([
  [
    'another default class',
    classes({ 'local-path': false, nfs: true }),
    [/^DEFAULT_STORAGE_CLASS.*beside nfs/],
  ],
  ['a deleted local-path', classes({ nfs: true }), [/beside nfs/]],
  ['no default class', classes({ 'local-path': false }), [/again$/]],
  ['two defaults already', classes({ 'local-path': true, nfs: true }), []],
  ['a skipped add-on', { ...classes({ nfs: true }), ...skipping('local-storage.yaml') }, []],
  ['the Corefile', edited('coredns', 'Corefile'), [/^ADDON_EDIT_REVERTED.*Corefile/]],
  ['a key that is not in the manifest', edited('coredns', 'NodeHosts'), []],
])('reverted edits: %s', async (_case, results, expected) => {
  expect(await impactOf({}, results)).toEqual(expected.map((text) => expect.stringMatching(text)));
});
