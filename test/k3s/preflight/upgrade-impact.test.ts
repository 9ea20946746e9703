import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { containerdTemplateChecks } from '../../../src/k3s/preflight/containerd-template.ts';
import { type GatewayCrd, gatewayCrds } from '../../../src/k3s/preflight/facts/gateway-crds.ts';
import { hasTraefikValues, traefikObjects } from '../../../src/k3s/preflight/facts/traefik-objects.ts';
import { upgradePlans } from '../../../src/k3s/preflight/facts/upgrade-plans.ts';
import { gatewayCrdsCheck } from '../../../src/k3s/preflight/gateway-crds.ts';
import { type TraefikObject, unservedObjects } from '../../../src/k3s/preflight/rules/traefik-3.ts';
import { traefikRoutesCheck } from '../../../src/k3s/preflight/traefik-routes.ts';
import { unmanagedArgumentsCheck } from '../../../src/k3s/preflight/unmanaged-arguments.ts';
import { upgradeControllerCheck } from '../../../src/k3s/preflight/upgrade-controller.ts';
import { k3sUpgradePathStep } from '../../../src/k3s/preflight/upgrade-path.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { assessed } from '../../engine/assessed.ts';
import { inShell, readFrom } from '../../kubernetes/api-with.ts';
import { decided, type Nodes, nodesOf } from '../rules/inventory-of.ts';
import { member, noConfigFiles, serverNode } from '../rules/seen-of.ts';

const [from, to] = [mustParseVersion('v1.31.5+k3s1'), mustParseVersion('v1.32.5+k3s1')];

describe('what is read of the cluster', () => {
  test('the objects of all kinds of Traefik, except those of its own chart', async () => {
    const [group, routes] = ['/apis/traefik.containo.us/v1alpha1', [{ match: 'Host(`a.t`)' }]];
    const annotations = { 'meta.helm.sh/release-name': 'traefik' };
    const served = {
      '/apis/networking.k8s.io/v1/ingresses': [{ metadata: { namespace: 'shop', name: 'old' } }],
      '/apis': {
        groups: [
          { name: 'traefik.containo.us', versions: [{ groupVersion: 'traefik.containo.us/v1alpha1' }] },
        ],
      },
      [group]: {
        resources: ['ingressroutes', 'ingressroutes/status'].map((name) => ({ name, kind: 'IngressRoute' })),
      },
      [`${group}/ingressroutes`]: [
        { metadata: { namespace: 'kube-system', name: 'dashboard', annotations } },
        { metadata: { namespace: 'shop', name: 'web', annotations }, spec: { routes } },
      ],
    };
    expect(await readFrom(served, traefikObjects)).toMatchObject([
      { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name: 'old' },
      { apiVersion: 'traefik.containo.us/v1alpha1', kind: 'IngressRoute', name: 'web', spec: { routes } },
    ]);
  });

  test.each([
    [from, { valuesContent: 'a: 1' }, true],
    [from, { valuesSecrets: [{ name: 'values' }] }, true],
    [from, { valuesContent: ' ' }, false],
    [to, { valuesContent: 'a: 1' }, false],
  ])('whether Traefik has values: case %#', async ({ text }, spec, expected) => {
    const served = { '/apis/helm.cattle.io/v1/namespaces/kube-system/helmchartconfigs/traefik': { spec } };
    const binary = () => ({ stdout: `x86_64\nk3s version ${text} (abc)` });
    expect(await readFrom(served, hasTraefikValues(to.text), binary)).toBe(expected);
  });

  test('CRDs that the API does not list are not taken for none', async () => {
    const check = gatewayCrdsCheck((await nodesOf())('s1'), 's1', to, true);
    expect(assessed([check], { addons: { files: [] }, crds: await readFrom({}, gatewayCrds) })).toHaveLength(
      1,
    );
  });

  test('Plans, if the cluster knows them', async () => {
    const plan = {
      metadata: { namespace: 'up', name: 'k3s' },
      spec: { upgrade: { image: 'i' }, version: 'v' },
    };
    expect(await readFrom({ '/apis/upgrade.cattle.io/v1/plans': [plan] }, upgradePlans)).toEqual([
      { namespace: 'up', name: 'k3s', image: 'i', version: 'v', channel: '' },
    ]);
    expect(await readFrom({}, upgradePlans)).toEqual([]);
  });
});

describe('Traefik 3', () => {
  const object = (spec: TraefikObject['spec'], more: Partial<TraefikObject> = {}): TraefikObject => ({
    apiVersion: 'traefik.io/v1alpha1',
    kind: 'IngressRoute',
    namespace: 'default',
    name: 'web',
    annotations: {},
    spec,
    ...more,
  });
  const twoHosts = 'Host(`a.t`,`b.t`)';

  // Traefik 2.11.2 serves each of these rules, and 3.6.12 answers 404.
  test.each([
    twoHosts,
    'HostHeader(`a.t`)',
    'Headers(`X`,`y`)',
    'HeadersRegexp(`X`,`y`)',
    'HostRegexp(`{s:[a-z]+}.t`)',
    'HostRegexp(`{s}.t`)',
    'PathPrefix(`/a`,`/b`)',
    'Path(`/{id:[0-9]+}`)',
    'Method(`GET`,`PUT`)',
    'Query(`a=b`)',
    'ClientIP(`127.0.0.1`,`::1`)',
  ])('serves %s only with the syntax v2', (match) => {
    expect(unservedObjects([object({ routes: [{ match }] })], 'v3')).toHaveLength(1);
    expect(unservedObjects([object({ routes: [{ match, syntax: 'v2' }] })], 'v3')).toEqual([]);
  });

  test.each([
    'Host("a.t") && Path(`/a,b`)',
    '(Host(`a`) || Host(`b`))',
    'Header(`X`, `y`)',
    'Query(`a`, `b=`)',
    'HostRegexp(`^\\p{L}{2,3}$`)',
  ])('serves %s', (match) => {
    expect(unservedObjects([object({ routes: [{ match }] })], 'v3')).toEqual([]);
  });

  test('counts the default syntax that `charts` sets in the same run', async () => {
    const charts = [{ name: 'traefik', values: { core: { defaultRuleSyntax: 'v2' } } }];
    const check = traefikRoutesCheck((await nodesOf({ vars: { charts } }))('s1'), 's1', to, true);
    const live = [object({ routes: [{ match: twoHosts }] })];
    expect(assessed([check], { addons: { files: ['traefik.yaml'] }, live, local: [] })).toEqual([]);
  });

  const old = object({}, { apiVersion: 'traefik.containo.us/v1alpha1' });
  const ingress = (ingressClassName: string): TraefikObject =>
    object(
      { ingressClassName, rules: [{ http: { paths: [{ path: '/{id:.*}' }] } }] },
      { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress' },
    );
  const corrected = 'apiVersion: traefik.io/v1alpha1\nkind: IngressRoute\nmetadata: {name: web}\n';

  test.each<[string, Record<string, unknown>, number]>([
    ['the old API group, whatever the syntax', { live: [old], values: 'core: {defaultRuleSyntax: v2}' }, 1],
    ['an old object that has a new twin', { live: [old, object({})] }, 0],
    ['a removed option', { live: [object({ headers: { sslRedirect: true } }, { kind: 'Middleware' })] }, 1],
    ['an Ingress with a placeholder', { live: [ingress('')] }, 1],
    ['an Ingress of another controller', { live: [ingress('nginx')] }, 0],
    ['the default syntax v2', { values: 'core:\n  defaultRuleSyntax: v2' }, 0],
    ['that setting in a comment', { values: '# defaultRuleSyntax: v2' }, 1],
    ['a route that a manifest corrects', { local: [{ content: corrected }] }, 0],
    ['routes that the API does not list', { live: { unavailable: 'forbidden' } }, 1],
    ['a Traefik that is not the packaged one', { addons: { files: [] } }, 0],
  ])('problems for %s', async (_case, results, count) => {
    const usual = {
      addons: { files: ['traefik.yaml'] },
      live: [object({ routes: [{ match: twoHosts }] })],
      local: [],
    };
    expect(
      assessed([traefikRoutesCheck((await nodesOf())('s1'), 's1', to, true)], { ...usual, ...results }),
    ).toHaveLength(count);
  });
});

test.each([
  [{ version: 'v1.32.6+k3s1' }, /up\/k3s asks for v1\.32\.6/],
  [{ channel: 'https://example.org/stable' }, /follows a channel/],
  [{ version: 'v1.32.5-k3s1', channel: 'https://example.org/stable' }, /^$/],
  [{ version: 'noble', image: 'ubuntu' }, /^$/],
])('a Plan of system-upgrade-controller with %j', (spec, expected) => {
  const plan = {
    namespace: 'up',
    name: 'k3s',
    image: 'rancher/k3s-upgrade',
    version: '',
    channel: '',
    ...spec,
  };
  expect(assessed([upgradeControllerCheck('s1', to)], { plans: [plan] }).join()).toMatch(expected);
});

const base = '{{- template "base" . }}\n';
const binDir = `bin_dir = "/var/lib/rancher/k3s/data/${'a1'.repeat(32)}/bin"\n`;

test.each([
  [{}, /^$/],
  [{ 'config.toml.tmpl': `${base}# ${binDir}` }, /^$/],
  [{ 'config.toml.tmpl': binDir }, /does not build on.*data\/HASH.*containerd 2/],
  [{ 'config.toml.tmpl': base + binDir }, /tmpl has a path/],
  [{ 'config-v3.toml.tmpl': 'version = 3' }, /v3\.toml\.tmpl does not build on/],
  [{ 'config.toml.tmpl': binDir, 'config-v3.toml.tmpl': base }, /^$/],
])('containerd templates, case %#', async (files, expected) => {
  const data = mkdtempSync(join(tmpdir(), 'fleet-containerd-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const directory = join(data, 'agent/etc/containerd');
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const node = k3sNode((await nodesOf({ vars: { k3s_server_location: data } }))('s1'));
  const checks = containerdTemplateChecks(node, from, to);
  const query = checks[0]?.queries.template;
  if (query?.of !== 'host') throw new Error('the host is not queried');
  const { stdout, stderr } = spawnSync('sh', ['-c', inShell(query.fact).sh.text], { encoding: 'utf8' });
  expect(
    assessed(checks, { template: inShell(query.fact).parse({ stdout, stderr, code: 0 }) }).join(),
  ).toMatch(expected);
});

test.each<[Partial<GatewayCrd>, string, readonly string[], RegExp]>([
  [{}, '', [], /^$/],
  [{ release: 'gateway-api-crd' }, '', [], /^$/],
  [{ release: 'cilium' }, 'traefik', [], /^refused, GATEWAY_CRDS.*from the Helm release kube-system\/cilium/],
  [{ addon: 'gateways' }, '', [], /from the manifest gateways/],
  [{ channel: 'experimental' }, '', [], /from kubectl/],
  [{ release: '' }, '', [], /from kubectl/],
  [{ release: '' }, 'gateway-api-crd', [], /^$/],
  [{ release: '' }, '', ['gateway-api-crd.yaml.skip'], /^$/],
])('a Gateway API CRD with %j, disable: %j and the files %j', async (crd, disabled, files, expected) => {
  const host = (await nodesOf({ vars: { server_config_yaml: `disable: [${disabled}]` } }))('s1');
  const crds = [
    { release: 'traefik-crd', releaseNamespace: 'kube-system', addon: '', channel: 'standard', ...crd },
  ];
  const check = gatewayCrdsCheck(host, 's1', mustParseVersion('v1.37.0+k3s1'), true);
  expect(assessed([check], { addons: { files }, crds }).join()).toMatch(expected);
});

describe.each([
  ['TRAEFIK_ROUTES', 'v1.31.5+k3s1', 'v1.32.5+k3s1', { inputs: { allow_removed_apis: true } }],
  ['GATEWAY_CRDS', 'v1.36.3+k3s1', 'v1.37.0+k3s1', { vars: { allow_takeover: ['gateway-crds'] } }],
])('%s', (code, old, desired, accepted) => {
  const healthy = { nodes: [serverNode('s1'), serverNode('s2')] };

  test.each<[string, boolean, Nodes & { readonly second?: string; readonly api?: object }]>([
    ['a healthy cluster', true, {}],
    ['an accepted harm', false, accepted],
    ['a drift report', false, { inputs: { reports_drift: true } }],
    ['an upgrade that is under way', false, { second: desired }],
    [
      'a server that is down',
      false,
      { api: { nodes: [serverNode('s1'), serverNode('s2', { ready: false })] } },
    ],
    ['an API that is down', false, { api: { unavailable: 'connection refused' } }],
  ])('%s: refused is %s', async (_case, isRefused, { second = old, api = healthy, ...nodes }) => {
    const binary = (version: string) => ({ machine: 'x86_64', version: mustParseVersion(version) });
    const observed = {
      wanted: mustParseVersion(desired),
      installed: new Map([
        ['s1', binary(old)],
        ['s2', binary(second)],
      ]),
      data: new Map(['s1', 's2'].map((name) => [name, member])),
      etcdMinors: new Map(),
      hasTraefikValues: new Map(),
    };
    const host = (await nodesOf({ servers: ['s1', 's2'], ...nodes }))('s1');
    const plan = decided(k3sUpgradePathStep, observed, host);
    const found = assessed(plan.verdict === 'unchanged' ? plan.impact : [], {
      binaries: binary(old),
      nodes: api,
      plans: [],
      addons: { files: ['traefik.yaml'] },
      live: [{ apiVersion: 'traefik.containo.us/v1alpha1', kind: 'IngressRoute', name: 'web', spec: {} }],
      local: [],
      crds: [{ release: 'cilium', releaseNamespace: 'kube-system', addon: '', channel: 'standard' }],
    });
    expect(found.map((text) => text.split(':')[0])).toEqual([isRefused ? `refused, ${code}` : code]);
  });
});

test.each([
  ['kubelet-arg', true, /^refused, K3S_SETTING: kubelet-arg in .*50-local.yaml/],
  ['kubelet-arg', false, /^K3S_SETTING/],
  // The servers may have disabled it.
  ['kube-proxy-arg', true, /^K3S_SETTING/],
])('a removed gate in %s of a file on an agent; may refuse: %s', async (setting, mayRefuse, expected) => {
  const node = k3sNode((await nodesOf({ agents: ['a1'] }))('a1'));
  const parts = [{ name: '50-local.yaml', text: `${setting}: feature-gates=KMSv2=true` }];
  const check = unmanagedArgumentsCheck(node, to, mayRefuse);
  expect(assessed([check], { ...noConfigFiles, parts }).join()).toMatch(expected);
});
