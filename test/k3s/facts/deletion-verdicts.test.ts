import { expect, it } from 'vitest';
import { listEvidence } from '../../../src/k3s/facts/deletion-evidence.ts';
import { checkDeletion, keepInUpgrade } from '../../../src/k3s/facts/deletion-verdicts.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, type Served } from '../../kubernetes/api-with.ts';
import { clusterWith, definitionOf, type Fields, object, pluralOf, type TestObject } from './cluster-with.ts';

const ownedBy = ({ apiVersion, kind, metadata: { uid } }: TestObject): Fields => ({
  ownerReferences: [{ apiVersion, kind, uid }],
});
const claim = (more?: Fields) => object('v1', 'PersistentVolumeClaim', more);
const web = (more?: Fields) => object('apps/v1', 'Deployment', more);
const set = (whenDeleted: string, volumeClaimTemplates = [{}]) =>
  object('apps/v1', 'StatefulSet', {
    spec: { volumeClaimTemplates, persistentVolumeClaimRetentionPolicy: { whenDeleted } },
  });
const flux = (more?: Fields) =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', {
    finalizers: ['finalizers.fluxcd.io'],
    ...more,
  });
const argo = (more?: Fields) =>
  object('argoproj.io/v1alpha1', 'Application', {
    finalizers: ['resources-finalizer.argocd.argoproj.io'],
    ...more,
  });
const entries = (...ids: string[]): Fields => ({
  status: { inventory: { entries: ids.map((id) => ({ id })) } },
});
const resources = (...kinds: string[]): Fields => ({
  status: { resources: kinds.map((kind) => ({ kind })) },
});
const writtenBy = (...managers: string[]): Fields => ({
  managedFields: managers.map((manager) => ({ manager, operation: 'Update', fieldsV1: { 'f:spec': {} } })),
});
const applied = (manager: string, fields: string, more = {}): Fields => ({
  managedFields: [{ operation: 'Apply', fieldsV1: { [fields]: {} }, manager, ...more }],
});
const database = (more?: Fields) => object('db.example.org/v1', 'Database', more);
const applicationSet = object('argoproj.io/v1alpha1', 'ApplicationSet');
const chart = object('helm.cattle.io/v1', 'HelmChart', {
  namespace: 'kube-system',
  spec: { targetNamespace: 'shop' },
  finalizers: ['wrangler.cattle.io/on-helm-chart-remove'],
});
const chartConfig = object('helm.cattle.io/v1', 'HelmChartConfig');
const inRelease = (namespace = 'shop', more = {}): Fields => ({
  annotations: { 'meta.helm.sh/release-name': 'a', 'meta.helm.sh/release-namespace': namespace, ...more },
});
const definition = definitionOf(database(), inRelease());
const fluxLabel = { labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } };

async function checked(candidate: TestObject, related: readonly TestObject[] = [], more: Served = {}) {
  const api = apiWith({ ...clusterWith([candidate, ...related]), ...more });
  const listed = await listEvidence(api, { ...candidate, plural: pluralOf(candidate.kind) });
  return (await checkDeletion(api, listed.slice(0, 1))).candidates[0];
}

it.each<[string, TestObject, string, TestObject[]?]>([
  ['a claim', claim(), 'volume'],
  ['a Deployment beside a claim', web(), '', [claim()]],
  ['a StatefulSet that retains its claims', set('Retain'), '', [claim()]],
  ['a StatefulSet that deletes its claims', set('Delete'), 'retention'],
  ['such a StatefulSet without claims', set('Delete', []), ''],
  [
    'the owner of an owner of a claim',
    database(),
    'owner',
    [claim(ownedBy(web())), web(ownedBy(database()))],
  ],
  ['the owner of a Deployment', database(), '', [claim(), web(ownedBy(database()))]],
  [
    'the owner of a claim that is being deleted',
    web(),
    '',
    [claim({ ...ownedBy(web()), deletionTimestamp: '1' })],
  ],
  [
    'the owner of a namespace with a claim',
    database(),
    'owner',
    [object('v1', 'Namespace', { namespace: undefined, name: 'shop', ...ownedBy(database()) }), claim()],
  ],
  ['a custom resource with a finalizer', database({ finalizers: ['example.org/cleanup'] }), 'controller'],
  ['one with a finalizer of Kubernetes', database({ finalizers: ['orphan'] }), ''],
  ["Zalando's database", object('acid.zalan.do/v1', 'postgresql'), 'controller'],
  [
    'a load balancer',
    object('v1', 'Service', { finalizers: ['service.kubernetes.io/load-balancer-cleanup'] }),
    '',
  ],
  ['a source of Flux', object('source.toolkit.fluxcd.io/v1', 'GitRepository', { finalizers: ['a'] }), ''],
  ['a Kustomization without an inventory', flux(), 'controller'],
  ['a Kustomization with an empty one', flux(entries()), ''],
  [
    'a Kustomization with a claim',
    flux(entries('shop_a__Secret', 'shop_a__PersistentVolumeClaim')),
    'controller',
  ],
  ['a Kustomization with a custom resource', flux(entries('shop_a_db.example.org_Database')), 'controller'],
  ['a stateless Kustomization', flux(entries('shop_a__Secret', 'shop_a_apps_Deployment')), ''],
  ['a Kustomization that does not prune', flux({ spec: { prune: false } }), ''],
  ['one that deletes all the same', flux({ spec: { prune: false, deletionPolicy: 'Delete' } }), 'controller'],
  ['one that orphans', flux({ spec: { prune: true, deletionPolicy: 'Orphan' } }), ''],
  ['a HelmRelease', object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', { finalizers: ['a'] }), 'controller'],
  ['an Application with a StatefulSet', argo(resources('Service', 'StatefulSet')), 'controller'],
  ['a stateless Application', argo(resources('Service', 'Deployment')), ''],
  ['an Application that does not cascade', argo({ finalizers: [] }), ''],
  ['an ApplicationSet', applicationSet, 'owner', [argo(ownedBy(applicationSet)), definitionOf(argo())]],
  ['a HelmChart with a claim', chart, 'owner', [claim(inRelease())]],
  ['a HelmChart with a Kustomization', chart, 'owner', [flux(inRelease()), definitionOf(flux())]],
  [
    'a HelmChart with a custom resource',
    chart,
    'owner',
    [database({ ...inRelease(), finalizers: ['a'] }), definitionOf(database())],
  ],
  ['a HelmChart with a CRD', chart, 'owner', [definition]],
  ['a HelmChart with a namesake', chart, '', [web(inRelease()), claim(inRelease('b'))]],
  ['the values of a chart with a claim', chartConfig, 'owner', [claim(inRelease())]],
  ['the values of a chart with a CRD', chartConfig, '', [definition]],
])('the deletion of %s', async (_, candidate, reason, related) => {
  expect((await checked(candidate, related))?.dataReason).toBe(reason);
});

const refusal = new ApiFailure('the webhook is down', { status: 500 });

it.each(['/apis/apps/v1/statefulsets', '/apis/db.example.org/v1', '/apis/db.example.org/v1/databases'])(
  'nothing is safe to delete if %s fails',
  async (path) => {
    const related = [claim(ownedBy(database())), database()];
    expect((await checked(web(), related, { [path]: refusal }))?.dataReason).toBe('unknown');
  },
);

it('nor if the groups are unknown, and there is no verdict without the claims', async () => {
  expect((await checked(web(), [definitionOf(flux())], { '/apis': undefined }))?.dataReason).toBe('unknown');
  await expect(checked(web(), [], { '/api/v1/persistentvolumeclaims': refusal })).rejects.toBe(refusal);
});

it('an owner names the claim, through owners of any kind', async () => {
  const settings = object('v1', 'ConfigMap', ownedBy(database()));
  const related = [claim(ownedBy(web())), web(ownedBy(settings)), settings];
  expect((await checked(database(), related))?.dataObject).toBe('PersistentVolumeClaim shop/a');
});

it.each<[string, TestObject, string]>([
  ['k3s and kubectl', web(writtenBy('deploy@s1', 'k3s', 'kubectl-edit')), ''],
  ['a label of Flux', web(fluxLabel), 'Flux'],
  ['a field manager of Flux', web(writtenBy('deploy@s1', 'kustomize-controller')), 'Flux'],
  ["Flux's finalizer on its own kind", flux(writtenBy('kustomize-controller')), ''],
  ['a tracking id', web({ annotations: { 'argocd.argoproj.io/tracking-id': 'shop:apps' } }), 'Argo CD'],
  ['a field manager of Argo CD', web(writtenBy('argocd-controller')), 'Argo CD'],
  ['a release', web(inRelease()), 'Helm'],
  ['a label of kapp', web({ labels: { 'kapp.k14s.io/app': '1' } }), 'kapp'],
  ['a field manager of Terraform', web(writtenBy('HashiCorp')), 'Terraform'],
  ['a field manager of Pulumi', web(writtenBy('pulumi-kubernetes-1')), 'Pulumi'],
  ['a server-side apply', web(applied('deployer', 'f:spec')), 'deployer'],
  ['one by kubectl', web(applied('kubectl', 'f:spec')), ''],
  ['one of labels', web(applied('labeller', 'f:metadata')), ''],
  ['one of the scale', web(applied('scaler', 'f:spec', { subresource: 'scale' })), ''],
])('the manager after %s', async (_, candidate, manager) => {
  expect((await checked(candidate))?.manager).toBe(manager);
});

it('a release is taken over when Flux manages its objects', async () => {
  expect((await checked(chart, [web(inRelease())]))?.releaseManager).toBe('');
  expect((await checked(chart, [web({ ...inRelease(), ...fluxLabel })]))?.releaseManager).toBe('Flux');
});

it('an upgrade keeps the objects with data of its release, which are no candidates', async () => {
  const kept = claim({ ...inRelease('shop', { 'helm.sh/resource-policy': 'keep' }), name: 'b', uid: 'b' });
  const api = apiWith(clusterWith([web(inRelease()), claim(inRelease()), kept]));
  const check = await checkDeletion(api, [], { withReleases: true });
  expect(check.candidates).toEqual([]);
  expect(keepInUpgrade(check, 'other')).toEqual([]);
  expect(keepInUpgrade(check, 'a')).toMatchObject([
    {
      path: '/api/v1/namespaces/shop/persistentvolumeclaims/a',
      body: { metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } },
    },
  ]);
});
