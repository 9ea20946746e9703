import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { checkedTable, deletionRules, evidenceTable } from '../../../src/k3s/facts/deletion-rules.ts';
import { hasProgram } from '../../fleet/programs.ts';

type Cells = Partial<Record<Parameters<typeof evidenceTable.awk>[0], string>>;

const object = (apiVersion: string, kind: string, more: Cells = {}): Cells => ({
  apiVersion,
  kind,
  namespace: 'shop',
  name: 'a',
  uid: kind,
  ...more,
});
const ownedBy = ({ uid, kind, apiVersion }: Cells): Cells => ({
  owners: uid,
  ownerKinds: kind,
  ownerVersions: apiVersion,
});
const claim = (more: Cells = {}) => object('v1', 'PersistentVolumeClaim', more);
const web = (more: Cells = {}) => object('apps/v1', 'Deployment', more);
const set = (more: Cells = {}) => object('apps/v1', 'StatefulSet', { claimTemplates: '[{}]', ...more });
const flux = (more: Cells = {}) =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', { finalizers: 'finalizers.fluxcd.io', ...more });
const argo = (more: Cells = {}) =>
  object('argoproj.io/v1alpha1', 'Application', {
    finalizers: 'resources-finalizer.argocd.argoproj.io',
    ...more,
  });
const entries = (...ids: string[]): Cells => ({
  inventory: JSON.stringify(ids.map((id) => ({ id, v: 'v1' }))),
});
const resources = (...kinds: string[]): Cells => ({
  inventory: JSON.stringify(kinds.map((kind) => ({ kind }))),
});
const applied = (manager: string, fields: string, more = {}): Cells => ({
  serverSideApplies: JSON.stringify({ fieldsType: 'FieldsV1', fieldsV1: { [fields]: {} }, manager, ...more }),
});
const database = object('db.example.org/v1', 'Database');
const applicationSet = object('argoproj.io/v1alpha1', 'ApplicationSet');
const chart = object('helm.cattle.io/v1', 'HelmChart', {
  namespace: 'kube-system',
  targetNamespace: 'shop',
  finalizers: 'wrangler.cattle.io/on-helm-chart-remove',
});
const chartConfig = object('helm.cattle.io/v1', 'HelmChartConfig');
const inRelease = { release: 'a', releaseNamespace: 'shop' };
const definition = object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', {
  namespace: '',
  ...inRelease,
});

function lineOf(cells: Cells | string): string {
  if (typeof cells === 'string') return cells;
  return Object.keys(evidenceTable.row(''))
    .map((column) => cells[column as keyof Cells] ?? '')
    .join('\t');
}

describe.each(['awk', ...(hasProgram('busybox') ? ['busybox awk'] : [])])('with %s', (awk) => {
  function output(candidate: Cells, related: readonly (Cells | string)[] = []): readonly string[] {
    const { stdout, stderr } = spawnSync('sh', ['-c', deletionRules.text.replace(/^awk/, awk)], {
      input: `${[candidate, 'related', ...related].map(lineOf).join('\n')}\n`,
      encoding: 'utf8',
    });
    expect(stderr).toBe('');
    return stdout.trimEnd().split('\n');
  }
  const checked = (candidate: Cells, related?: readonly (Cells | string)[]) =>
    output(candidate, related)
      .map((line) => checkedTable.row(line))
      .find(({ uid }) => uid === candidate.uid);

  it.each<[string, Cells, string, (Cells | string)[]?]>([
    ['a claim', claim(), 'volume'],
    ['a Deployment beside a claim', web(), '', [claim()]],
    ['a StatefulSet that retains its claims', set({ whenDeleted: 'Retain' }), '', [claim()]],
    ['a StatefulSet that deletes its claims', set({ whenDeleted: 'Delete' }), 'retention'],
    ['such a StatefulSet without claims', set({ whenDeleted: 'Delete', claimTemplates: '' }), ''],
    ['the owner of an owner of a claim', database, 'owner', [claim(ownedBy(web())), web(ownedBy(database))]],
    ['the owner of a Deployment', database, '', [claim(), web(ownedBy(database))]],
    [
      'the owner of a namespace with a claim',
      database,
      'owner',
      [object('v1', 'Namespace', { namespace: '', name: 'shop', ...ownedBy(database) }), claim()],
    ],
    ['a custom resource with a finalizer', { ...database, finalizers: 'example.org/cleanup' }, 'controller'],
    ["Zalando's database", object('acid.zalan.do/v1', 'postgresql'), 'controller'],
    [
      'a load balancer',
      object('v1', 'Service', { finalizers: 'service.kubernetes.io/load-balancer-cleanup' }),
      '',
    ],
    ['a source of Flux', object('source.toolkit.fluxcd.io/v1', 'GitRepository', { finalizers: 'a' }), ''],
    ['a Kustomization without an inventory', flux(), 'controller'],
    [
      'a Kustomization with a claim',
      flux(entries('shop_a__Secret', 'shop_a__PersistentVolumeClaim')),
      'controller',
    ],
    ['a Kustomization with a custom resource', flux(entries('shop_a_db.example.org_Database')), 'controller'],
    ['a stateless Kustomization', flux(entries('shop_a__Secret', 'shop_a_apps_Deployment')), ''],
    ['a Kustomization that does not prune', flux({ prunes: 'false' }), ''],
    ['one that deletes all the same', flux({ prunes: 'false', deletionPolicy: 'Delete' }), 'controller'],
    ['a HelmRelease', object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', { finalizers: 'a' }), 'controller'],
    ['an Application with a StatefulSet', argo(resources('Service', 'StatefulSet')), 'controller'],
    ['a stateless Application', argo(resources('Service', 'Deployment')), ''],
    ['an Application that does not cascade', argo({ finalizers: '' }), ''],
    ['an ApplicationSet', applicationSet, 'owner', [argo(ownedBy(applicationSet))]],
    ['a HelmChart with a claim', chart, 'owner', [claim(inRelease)]],
    ['a HelmChart with a Kustomization', chart, 'owner', [flux(inRelease)]],
    ['a HelmChart with a CRD', chart, 'owner', [definition]],
    [
      'a HelmChart with a namesake',
      chart,
      '',
      [web(inRelease), claim({ ...inRelease, releaseNamespace: 'b' })],
    ],
    ['the values of a chart with a claim', chartConfig, 'owner', [claim(inRelease)]],
    ['the values of a chart with a CRD', chartConfig, '', [definition]],
    ['anything, if a kind could not be listed', database, 'unknown', ['incomplete']],
  ])('the deletion of %s', (_, candidate, reason, related) => {
    expect(checked(candidate, related)?.dataReason).toBe(reason);
  });

  it('an owner names the claim, and unlisted owners are asked for', () => {
    const related = [claim(ownedBy(web())), web(ownedBy(object('v1', 'ConfigMap')))];
    expect(checked(web(), related)?.dataObject).toBe('PersistentVolumeClaim shop/a');
    expect(output(database, related)).toContain('missing ConfigMap.v1.');
    expect(output(database, related.slice(0, 1))).toContain('missing Deployment.v1.apps');
  });

  it.each<[string, Cells, string]>([
    ['k3s and kubectl', web({ fieldManagers: 'deploy@s1 k3s kubectl-edit', flux: ' ', argo: ' ' }), ''],
    ['a label of Flux', web({ flux: 'apps ' }), 'Flux'],
    ['a field manager of Flux', web({ fieldManagers: 'deploy@s1 kustomize-controller' }), 'Flux'],
    ["Flux's finalizer on its own kind", flux({ fieldManagers: 'kustomize-controller' }), ''],
    ['a tracking id', web({ argo: 'shop:apps/Deployment:shop/a ' }), 'Argo CD'],
    ['a field manager of Argo CD', web({ fieldManagers: 'argocd-controller' }), 'Argo CD'],
    ['a release', web(inRelease), 'Helm'],
    ['a server-side apply', web(applied('deployer', 'f:spec')), 'deployer'],
    ['one by kubectl', web(applied('kubectl', 'f:spec')), ''],
    ['one of labels', web(applied('labeller', 'f:metadata')), ''],
    ['one of the scale', web(applied('scaler', 'f:spec', { subresource: 'scale' })), ''],
  ])('the manager after %s', (_, candidate, manager) => {
    expect(checked(candidate)?.manager).toBe(manager);
  });

  it('a release is taken over when Flux manages its objects', () => {
    expect(checked(chart, [web(inRelease)])?.releaseManager).toBe('');
    expect(checked(chart, [web({ ...inRelease, flux: ' a' })])?.releaseManager).toBe('Flux');
  });

  it('an object that has left its add-on is not reported as part of it', () => {
    const rows = output(web({ addon: 'app' }), [claim({ ...inRelease, addon: 'app' })]);
    expect(rows.map((line) => checkedTable.row(line).addon)).toEqual(['app', '']);
  });
});
