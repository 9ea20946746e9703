import { describe, expect, it } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { dangersOf, isAllDanger } from '../../../src/engine/approval/detect-dangers.ts';
import type {
  OwnedObject,
  RemovedAddons,
  RemovedFile,
} from '../../../src/k3s/manifests/facts/removed-addons.ts';
import { k3sManifestsStep } from '../../../src/k3s/manifests/manifests.ts';
import { k3sRemovedManifestsStep } from '../../../src/k3s/manifests/removed-manifests.ts';
import {
  actionsIn,
  decided,
  type Nodes,
  nodesOf,
  password,
  settled,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';

const folder = '/var/lib/rancher/k3s/server/manifests';
const record = '/usr/local/lib/fleet/k3s-files';

interface Given {
  readonly local?: readonly string[];
  readonly airgap?: readonly string[];
  readonly there?: readonly string[];
  /** Files that fleet has recorded with their present content. */
  readonly written?: readonly string[];
  readonly privateNames?: readonly string[];
}

/** The content of each file is its name. */
function seenWith({ local = [], airgap = [], there = [], written = [], privateNames = [] }: Given) {
  const file = (where: string) => (name: string) => ({
    path: `${where}/${name}`,
    content: `${name} ${password}`,
    sha256: sha256Of(name),
  });
  return {
    local: local.map(file('/inv')),
    airgap: airgap.map(file('/srv/airgap/manifests')),
    there: new Map(there.map((name) => [name, sha256Of(name)])),
    written: new Map(written.map((name) => [`${folder}/${name}`, [sha256Of(name)]])),
    privateNames: new Set(privateNames),
  };
}

async function planned(given: Given, nodes: Nodes = {}) {
  return decided(k3sManifestsStep, seenWith(given), (await nodesOf(nodes))('s1'));
}

describe('manifests on a server', () => {
  const both = ['a.yaml', 'b.yaml'];

  it('stay as they are if all are there and recorded', async () => {
    expect((await planned({ local: both, there: both, written: both })).verdict).toBe('unchanged');
  });

  it('are written with a record that comes first, from the inventory and from airgap_dir', async () => {
    const plan = await planned({ local: ['a.yaml'], airgap: ['b.yaml'] });
    expect(actionsIn(plan).slice(-3)).toEqual([
      `write ${record} (0600 root:root)`,
      `write ${folder}/a.yaml (0600 root:root)`,
      `write ${folder}/b.yaml (0600 root:root)`,
    ]);
    expect(writtenBy(plan, record).text).toBe(
      both.map((name) => `${sha256Of(name)}  ${folder}/${name}\n`).join(''),
    );
    expect(shownOf(plan)).not.toContain(password);
    const host = (await nodesOf())('s1');
    expect(settled(k3sManifestsStep, seenWith({ local: both }), host).verdict).toBe('unchanged');
  });

  it('of an earlier release are only recorded', async () => {
    expect(await planned({ local: both, there: both })).toMatchObject({
      changesNothing: true,
      does: ['update the record of the manifests'],
    });
  });

  it('are removed when they leave the inventory, but not what others put there or have changed', async () => {
    const there = [...both, 'by-hand.yaml', 'traefik.yaml'];
    const plan = await planned({ local: ['b.yaml'], there, written: both, privateNames: there });
    expect(actionsIn(plan).slice(-1)).toEqual([`remove ${folder}/a.yaml`]);
    const edited = seenWith({ there: ['a.yaml'], written: [] });
    const observed = { ...edited, written: new Map([[`${folder}/a.yaml`, ['other']]]) };
    expect(decided(k3sManifestsStep, observed, (await nodesOf())('s1'))).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'MANIFEST_LEFT' },
    });
  });

  it('that change cannot take data with them', async () => {
    const old = { ...seenWith({ local: ['app.yaml'] }), there: new Map([['app.yaml', 'old']]) };
    const host = (await nodesOf())('s1');
    expect(actionsIn(decided(k3sManifestsStep, old, host)).slice(-2)).toEqual([
      'protect data of app',
      `write ${folder}/app.yaml (0600 root:root)`,
    ]);
    expect(settled(k3sManifestsStep, old, host).verdict).toBe('unchanged');
  });

  it('that a rollback has moved aside cannot either, whichever command writes them again', async () => {
    expect(actionsIn(await planned({ local: ['app.yaml'], written: ['app.yaml'] }))).toContain(
      'protect data of app',
    );
  });

  it('that get another extension, or are new on this server only, cannot either', async () => {
    for (const known of [['app.yml'], []])
      expect(actionsIn(await planned({ local: ['app.yaml'], there: known, written: known }))).toContain(
        'protect data of app',
      );
  });

  it('that were edited make another plan, although their content is not shown', async () => {
    const host = (await nodesOf())('s1');
    const replaced = ['old', 'edited'].map((sha256) => {
      const observed = { ...seenWith({ local: ['app.yaml'] }), there: new Map([['app.yaml', sha256]]) };
      return decided(k3sManifestsStep, observed, host);
    });
    expect(replaced).toMatchObject([{ replaces: 'old' }, { replaces: 'edited' }]);
  });

  it('of another server are nothing to an agent', async () => {
    const host = (await nodesOf({ agents: ['a1'] }))('a1');
    expect(decided(k3sManifestsStep, seenWith({ local: both }), host).verdict).toBe('unchanged');
  });

  it('that conflict with those of k3s or each other are refused', async () => {
    for (const given of [
      { local: ['traefik.yml'] },
      { local: ['a.yaml', 'a.yaml'] },
      { local: ['a.yaml'], airgap: ['a.yaml'] },
    ])
      expect(await planned(given)).toMatchObject({ verdict: 'refuse', code: 'MANIFEST_NAME' });
  });

  it('that an earlier release wrote over an add-on of k3s are set aside, and k3s applies its own again', async () => {
    const there = ['traefik.yaml', 'traefik.yml'];
    const given = { local: ['traefik-config.yaml'], there, privateNames: there };
    const plan = await planned(given);
    expect(actionsIn(plan).slice(-3)).toEqual([
      `write ${folder}/traefik-config.yaml (0600 root:root)`,
      `rename ${folder}/traefik.yml to traefik.yml.skip`,
      'have k3s apply the remaining file of traefik again',
    ]);
    expect(settled(k3sManifestsStep, seenWith(given), (await nodesOf())('s1')).verdict).toBe('unchanged');
    expect(await planned({ there })).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'MANIFEST_NAME', fix: expect.stringContaining('/manifests/traefik.yml on') },
    });
  });
});

const object = (kind: string, path: string, more: Partial<OwnedObject> = {}): OwnedObject => {
  const [name = '', namespace = ''] = path.split('/').reverse();
  const uid = `${kind} ${path}`;
  const harmless = { isProtected: false, dataReason: '', dataObject: '', manager: '' } as const;
  return {
    apiVersion: 'v1',
    kind,
    namespace,
    name,
    uid,
    path: `/${kind}/${path}`,
    addon: 'app',
    owners: [],
    ...harmless,
    ...more,
  };
};

describe('objects of manifests that have left the inventory', () => {
  const state2 = (
    more: Partial<RemovedAddons> = {},
    state: RemovedFile['state'] = 'gone',
  ): RemovedAddons => ({
    files: [{ name: 'app.yaml', state }],
    objects: [],
    contents: new Map(),
    instances: new Map(),
    packaged: [],
    ...more,
  });
  const three: Nodes = { servers: ['s1', 's2', 's3'] };
  const planOf = async (removed: readonly (RemovedAddons | undefined)[], play?: readonly string[]) => {
    const vars = play === undefined ? {} : { ansible_play_hosts_all: play };
    return decided(
      k3sRemovedManifestsStep,
      { local: [], airgap: [], removed: new Map(removed.map((one, index) => [`s${index + 1}`, one])) },
      (await nodesOf({ ...three, vars }))('s1'),
    );
  };
  const config = object('ConfigMap', 'default/settings');

  it('are deleted through the API, with the add-on, and forgotten by every server that knew them', async () => {
    const plan = await planOf([
      state2({ files: [] }),
      state2({
        objects: [object('Namespace', 'shop'), config, object('ConfigMap', 'x/y', { addon: 'other' })],
      }),
      undefined,
    ]);
    expect(actionsIn(plan)).toEqual([
      'delete Namespace shop, ConfigMap default/settings',
      'forget app.yaml (on s2)',
    ]);
    const [request] = plan.verdict === 'change' ? plan.actions : [];
    // An object that has been recreated fails its precondition.
    expect(request?.kind === 'request' && request.writes).toMatchObject([
      [{ path: config.path, body: { preconditions: { uid: config.uid } } }],
      [],
      [{ path: '/Namespace/shop' }],
      [{ method: 'DELETE', path: '/apis/k3s.cattle.io/v1/namespaces/kube-system/addons/app' }],
    ]);
  });

  it('are one danger, whose subject also has the objects that its text only counts', async () => {
    const deletionOf = async (...names: readonly string[]) => {
      const plan = await planOf([state2({ objects: names.map((name) => object('Secret', `shop/${name}`)) })]);
      if (plan.verdict !== 'change') throw new Error(plan.because);
      expect(isAllDanger({ ...plan, actions: [plan.actions[0]] })).toBe(true);
      return dangersOf(plan)[0];
    };
    const [one, other] = [await deletionOf('a', 'b', 'c', 'd'), await deletionOf('a', 'b', 'c', 'e')];
    expect(other?.what).toBe(one?.what);
    expect(other?.subject).not.toEqual(one?.subject);
    expect((await deletionOf('d', 'c', 'b', 'a'))?.subject).toEqual(one?.subject);
  });

  const claim = object('PersistentVolumeClaim', 'shop/data', { dataReason: 'volume' });
  it.each<[string, Partial<RemovedAddons>, string]>([
    ['claims', { objects: [claim] }, 'persistentvolumeclaim -n shop data'],
    [
      'namespaces with content of others',
      {
        objects: [object('Namespace', 'shop')],
        contents: new Map([
          ['shop', [object('ConfigMap', 'shop/kube-root-ca.crt'), object('Secret', 'shop/db')]],
        ]),
      },
      'namespace shop',
    ],
    [
      'definitions with objects of others',
      {
        objects: [object('CustomResourceDefinition', 'shops.example.org')],
        instances: new Map([['shops.example.org', [object('Shop', 'default/mine')]]]),
      },
      'customresourcedefinition shops.example.org',
    ],
    [
      'databases that own a claim',
      { objects: [object('Cluster', 'shop/db', { apiVersion: 'db.example.org/v1', dataReason: 'owner' })] },
      'cluster.db.example.org -n shop db',
    ],
    [
      'objects that could not be checked',
      { objects: [object('Pod', 'shop/a', { dataReason: 'unknown' })] },
      'pod -n shop a',
    ],
  ])('with data stay, and are named with the command that deletes them: %s', async (_name, more, command) => {
    const warning = { code: 'MANIFEST_DATA_KEPT', fix: expect.stringContaining(`kubectl delete ${command}`) };
    expect(await planOf([state2(more)])).toMatchObject({ verdict: 'unchanged', warning });
    const plan = await planOf([state2({ ...more, objects: [...(more.objects ?? []), config] })]);
    expect(plan).toMatchObject({ verdict: 'change', warning });
    // As long as something remains, it is not forgotten. If the file comes back, k3s must apply it.
    expect(actionsIn(plan)).toEqual(['delete ConfigMap default/settings', 'mark the add-on app as changed']);
  });

  it('stay if another tool manages them, even with data, and are reported once and forgotten', async () => {
    const objects = [
      { ...claim, manager: 'Flux' },
      object('Deployment', 'shop/web', { manager: 'Helm' }),
      config,
    ];
    const plan = await planOf([state2({ objects })]);
    if (plan.verdict !== 'change') throw new Error(plan.because);
    expect(actionsIn(plan)).toEqual([
      'stop managing PersistentVolumeClaim shop/data, Deployment shop/web',
      'delete ConfigMap default/settings',
      'forget app.yaml',
    ]);
    expect(plan.warning).toBeUndefined();
    expect(plan.impact?.flatMap(({ assess }) => assess({}).warnings)).toMatchObject([
      {
        code: 'MANIFEST_OBJECTS_RELEASED',
        message: expect.stringContaining(
          'Flux manages PersistentVolumeClaim shop/data; Helm manages Deployment shop/web',
        ),
      },
    ]);
  });

  it('stay if another manifest has them, as after a file was renamed', async () => {
    const content = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n';
    const observed = {
      local: [{ path: '/inv/renamed.yaml', content, sha256: '' }],
      airgap: [],
      removed: new Map([['s1', state2({ objects: [config, object('Secret', 'default/old')] })]]),
    };
    expect(actionsIn(decided(k3sRemovedManifestsStep, observed, (await nodesOf())('s1')))[0]).toBe(
      'delete Secret default/old',
    );
  });

  it('do not keep other manifests from being forgotten', async () => {
    const files = ['app.yaml', 'other.yaml'].map((name) => ({ name, state: 'gone' as const }));
    const plan = await planOf([state2({ files, objects: [claim] })]);
    expect(plan).toMatchObject({ changesNothing: true, warning: { code: 'MANIFEST_DATA_KEPT' } });
    expect(actionsIn(plan)).toEqual(['delete the add-on other', 'forget other.yaml']);
  });

  it('are given back to k3s where they were its own', async () => {
    const plan = await planOf([
      state2({
        objects: [
          object('ConfigMap', 'kube-system/coredns'),
          object('HelmChartConfig', 'kube-system/traefik'),
        ],
        packaged: [
          { file: 'coredns.yaml', kind: 'ConfigMap', name: 'coredns' },
          { file: 'traefik.yaml', kind: 'HelmChart', name: 'traefik' },
        ],
      }),
    ]);
    expect(actionsIn(plan).slice(0, 3)).toEqual([
      'mark the add-on coredns as changed',
      'have k3s restore its own coredns',
      'delete HelmChartConfig kube-system/traefik',
    ]);
  });

  it('stay if only a part of a file was removed and they hold data, and are forgotten when they are gone', async () => {
    const plan = async (objects: readonly OwnedObject[]) => {
      const content = 'kind: ConfigMap\nmetadata: {name: settings}\n';
      const files = [{ name: 'app.changed', state: 'gone' as const }];
      const local = [{ path: '/inv/app.yaml', content, sha256: '' }];
      const observed = { local, airgap: [], removed: new Map([['s1', state2({ files, objects })]]) };
      return decided(k3sRemovedManifestsStep, observed, (await nodesOf())('s1'));
    };
    expect(await plan([claim, config, object('Secret', 'default/old')])).toMatchObject({
      verdict: 'unchanged',
      warning: {
        code: 'MANIFEST_DATA_KEPT',
        message: expect.stringContaining('PersistentVolumeClaim shop/data'),
      },
    });
    const application = object('Application', 'argocd/shop', { isProtected: true });
    expect(await plan([{ ...application, dataReason: 'controller' }])).toMatchObject({
      warning: { code: 'MANIFEST_DATA_KEPT' },
    });
    expect(actionsIn(await plan([application]))[0]).toBe('delete Application argocd/shop');
    const over = await plan([config]);
    expect(over).toMatchObject({ changesNothing: true });
    expect(actionsIn(over)).toEqual(['forget app.changed']);
  });

  it('stay while a server that was left out still has the file', async () => {
    const removed = [state2({ objects: [config] }), state2({ objects: [config] }, 'there')];
    expect(await planOf(removed, ['s1'])).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'MANIFEST_LEFT', message: expect.stringContaining('still on s2') },
    });
    expect((await planOf(removed, ['s1', 's2', 's3'])).verdict).toBe('change');
  });

  it('stay if the API does not tell which', async () => {
    expect(await planOf([state2({ unavailable: 'timeout' })])).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'MANIFEST_LEFT' },
    });
  });
});
