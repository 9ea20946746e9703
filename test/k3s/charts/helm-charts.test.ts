import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { jsonOf, reveal, Secret } from '../../../src/core/secrets/secret.ts';
import type { Delay, Wait } from '../../../src/engine/action.ts';
import { dataDeletedBy } from '../../../src/engine/action.ts';
import { describeAction } from '../../../src/engine/actions/action-text.ts';
import type { HostView } from '../../../src/engine/step.ts';
import { installWaits } from '../../../src/k3s/charts/chart-actions.ts';
import { chartFiles } from '../../../src/k3s/charts/chart-files.ts';
import { desiredChart, durationOf } from '../../../src/k3s/charts/desired-chart.ts';
import type { HelmChart } from '../../../src/k3s/charts/facts/helm-charts.ts';
import type { InstalledCharts } from '../../../src/k3s/charts/facts/installed-charts.ts';
import { k3sHelmChartsStep } from '../../../src/k3s/charts/helm-charts.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { type AnyPlan, decided, nodesOf, password, shownOf } from '../rules/inventory-of.ts';
import { member, noData, serverNode } from '../rules/seen-of.ts';

const web = { name: 'web', repository: 'https://charts.example.org', version: '1.2.0', namespace: 'shop' };

const empty: InstalledCharts = {
  found: { charts: [], releases: new Map(), secrets: new Map() },
  holdings: new Map(),
  takesSecrets: true,
};

async function hostWith(charts: readonly object[], vars: object = {}): Promise<HostView> {
  return (await nodesOf({ vars: { charts, ...vars } }))('s1');
}

function planOf(host: HostView, installed: InstalledCharts = empty): AnyPlan {
  return decided(k3sHelmChartsStep, { installed, files: new Map(), folder: [] }, host);
}

/** The actions by which saved plans are compared. */
function actionsIn(plan: AnyPlan): readonly string[] {
  const actions = plan.verdict === 'change' ? plan.actions : [];
  return actions.filter((action) => !('isPreparation' in action)).map(describeAction);
}

/** The requests as they are sent. */
function writesIn(plan: AnyPlan): string {
  return (plan.verdict === 'change' ? plan.actions : [])
    .flatMap((action) => (action.kind === 'request' ? action.writes.flat() : []))
    .map(({ method, path, body }) => `${method} ${decodeURIComponent(path)} ${reveal(jsonOf(body))}`)
    .join('\n');
}

/** What the cluster has after a plan has been carried out. */
function outcome(plan: AnyPlan): InstalledCharts {
  if (plan.verdict !== 'change') throw new Error(`no change: ${plan.because}`);
  return plan.after?.installed as InstalledCharts;
}

async function installedWith(...charts: readonly object[]): Promise<InstalledCharts> {
  return outcome(planOf(await hostWith(charts)));
}

function withChart(installed: InstalledCharts, changed: Partial<HelmChart>): InstalledCharts {
  if ('unavailable' in installed.found) return installed;
  const charts = installed.found.charts.map((chart) => ({ ...chart, ...changed }));
  return { ...installed, found: { ...installed.found, charts } };
}

describe('charts of the inventory', () => {
  it('are installed in order, and then never touched again', async () => {
    const host = await hostWith([
      { ...web, wait: true },
      { ...web, name: 'api' },
    ]);
    const plan = planOf(host);
    expect(plan).toMatchObject({ does: ['install the chart web 1.2.0', 'install the chart api 1.2.0'] });
    expect(actionsIn(plan)).toEqual([
      'install the chart web',
      'wait up to 600 s for Helm to install web',
      'wait up to 300 s for the pods of web to run',
      'note that web runs',
      'install the chart api',
      'wait up to 600 s for Helm to install api',
    ]);
    expect(writesIn(plan)).toContain('"failurePolicy":"abort"');
    expect(planOf(host, outcome(plan)).verdict).toBe('unchanged');
  });

  it('are not upgraded for what k3s or another release of fleet writes differently', async () => {
    const host = await hostWith([{ ...web, values: { replicas: 2, color: 'blue' } }]);
    const there = outcome(planOf(host));
    const spec = {
      chart: 'web',
      repo: 'https://charts.example.org',
      version: '1.2.0',
      targetNamespace: 'shop',
      createNamespace: true,
      timeout: '10m0s',
      failurePolicy: 'retry',
      driver: 'secret',
      valuesContent: 'color: "blue"\nreplicas: 2\n',
    };
    expect(planOf(host, withChart(there, { spec })).verdict).toBe('unchanged');
  });

  it('that somebody has edited on the cluster are corrected', async () => {
    const host = await hostWith([web]);
    const there = outcome(planOf(host));
    const spec = {
      ...(there.found as { charts: readonly HelmChart[] }).charts[0]?.spec,
      set: { replicas: 5 },
    };
    const plan = planOf(host, withChart(there, { spec }));
    expect(actionsIn(plan)[0]).toBe('upgrade the chart web');
    expect(writesIn(plan)).toContain('"set":null');
    expect(shownOf(plan)).toContain('set:');
  });

  it('show what changes, and no secret', async () => {
    const values = { replicas: 2, database: { user: 'shop', password } };
    const there = await installedWith({ ...web, values });
    const host = await hostWith([{ ...web, version: '1.1.0', values: { ...values, replicas: 3 } }]);
    const plan = planOf(host, there);
    expect(plan).toMatchObject({
      diff: [
        {
          subject: 'chart web',
          before: expect.stringMatching(
            /version: 1\.2\.0\n[\s\S]*password: '\[secret\]'\n[\s\S]*replicas: 2/,
          ),
          after: expect.stringMatching(
            /version: 1\.1\.0\n[\s\S]*password: '\[secret\]'\n[\s\S]*replicas: 3\n/,
          ),
        },
      ],
      dangers: [
        {
          kind: 'downgrades',
          subject: { type: 'chart-downgrade', values: ['web', '1.2.0', '1.1.0'] },
          what: 'downgrade web from 1.2.0 to 1.1.0',
        },
      ],
      does: ['downgrade the chart web from 1.2.0 to 1.1.0'],
    });
    expect(shownOf(plan)).not.toContain(password);
    const other = await hostWith([
      { ...web, values: { ...values, database: { user: 'shop', password: 'x-y-z-0-1' } } },
    ]);
    expect(shownOf(planOf(other, there))).toContain('# secret values differ');
  });

  it('have their secrets in a new Secret for each change of them', async () => {
    const host = await hostWith([{ ...web, values: { password } }]);
    const first = planOf(host);
    const encoded = Buffer.from(JSON.stringify({ password })).toString('base64');
    expect(writesIn(first)).toContain(encoded);
    expect(writesIn(first)).not.toContain(password);
    const requests = first.verdict === 'change' ? first.actions.filter(({ kind }) => kind === 'request') : [];
    expect(JSON.stringify(requests)).toContain('"values.yaml":"[secret]"');
    expect(JSON.stringify(requests)).not.toContain(encoded);
    expect(writesIn(first)).toContain('fleet-chart-web-1');
    const there = outcome(first);
    expect(planOf(host, there).verdict).toBe('unchanged');
    const next = planOf(await hostWith([{ ...web, values: { password: 'another-one' } }]), there);
    expect(writesIn(next)).toMatch(
      /POST .*fleet-chart-web-2.*\n.*\nPATCH .*\nDELETE .*metadata.name!=fleet-chart-web-2,metadata.name!=fleet-chart-web-access /,
    );
    expect(planOf(host, { ...empty, takesSecrets: false })).toMatchObject({ code: 'CHART_SECRETS' });
  });

  it('lose old values when the inventory has none any more', async () => {
    const there = await installedWith({ ...web, values: { replicas: 2 } });
    const host = await hostWith([web]);
    const plan = planOf(host, there);
    expect(writesIn(plan)).toContain(String.raw`"valuesContent":"{\"global\": {}}"`);
    expect(planOf(host, outcome(plan)).verdict).toBe('unchanged');
  });

  it('are not upgraded for another login', async () => {
    const login = { username: 'me', password };
    const there = await installedWith({ ...web, ...login });
    const plan = planOf(await hostWith([{ ...web, ...login, password: 'another-one' }]), there);
    expect(actionsIn(plan)).toEqual(['write the login for the repository of web']);
  });

  it('that belong to others are refused, with the way out', async () => {
    const there = await installedWith(web);
    const host = await hostWith([web]);
    expect(planOf(host, withChart(there, { owner: 'others' }))).toMatchObject({
      code: 'CHART_TAKEN',
      fix: expect.stringContaining('kubectl annotate helmchart web -n kube-system fleet.k3s/chart=adopted'),
    });
    const absent = await hostWith([{ name: 'web', state: 'absent' }]);
    expect(planOf(absent, withChart(there, { owner: 'others' }))).toMatchObject({ code: 'CHART_TAKEN' });
    expect(planOf(await hostWith([{ ...web, namespace: 'other' }]), there)).toMatchObject({
      code: 'CHART_MOVED',
    });
  });
});

describe('a chart that failed', () => {
  it('is tried again, and never uninstalled', async () => {
    const host = await hostWith([web]);
    const there = withChart(outcome(planOf(host)), { state: 'failed', reason: 'Upgrade "web" failed: no' });
    const plan = planOf(host, there);
    expect(plan.because).toBe('web: failed: Upgrade "web" failed: no');
    expect(actionsIn(plan)[0]).toBe('try the chart web again');
    expect(plan).toMatchObject({ does: ['retry the chart web'] });
    expect(writesIn(plan)).toContain(
      'DELETE /api/v1/namespaces/shop/secrets?labelSelector=owner=helm,name=web,status=failed',
    );
    expect(writesIn(plan)).not.toMatch(/DELETE \S*helmcharts/);
  });

  it('or waits for its next attempt, is tried at once', async () => {
    const host = await hostWith([web]);
    const there = withChart(outcome(planOf(host)), { state: 'installing', reason: 'Helm will retry' });
    expect(planOf(host, there)).toMatchObject({
      because: 'web: Helm will retry',
      does: ['retry the chart web'],
    });
  });

  it.each([
    ['context deadline exceeded', 'failed', true],
    ['the CRD is missing', '', true],
    ['no chart version found', '', false],
  ])(
    'with "%s" during an import of images gets a new job, if that can help',
    async (error, status, helps) => {
      const [chart = expect.unreachable()] = settingsOf(await hostWith([web])).charts;
      const run = { hasBegun: true, error, status, failures: 4, areOthersBusy: false };
      const waitWith = (current: Delay | undefined) =>
        installWaits(chart, { current, update: async () => {} })[0] as Wait;
      expect(waitWith(undefined).hopeless?.(run, run)).toBe(error);
      const delayed = waitWith({ reason: 'importing', isStalled: false });
      expect(delayed.hopeless?.(run, run)).toBe(helps ? undefined : error);
      if (helps) expect(delayed.retry?.(run)).toBeDefined();
    },
  );

  it('or is still at work, is waited for', async () => {
    const host = await hostWith([{ ...web, wait: true }]);
    const there = outcome(planOf(host));
    expect(planOf(host, withChart(there, { state: 'installing' }))).toMatchObject({ changesNothing: true });
    const awaited = planOf(host, withChart(there, { isAwaited: true }));
    expect(actionsIn(awaited)).toEqual(['wait up to 300 s for the pods of web to run', 'note that web runs']);
  });
});

describe('charts that left the inventory', () => {
  it('are uninstalled, the latest first, and the plan warns of it', async () => {
    const there = await installedWith(web, { ...web, name: 'api' });
    if ('unavailable' in there.found) throw new Error('never');
    const charts = there.found.charts.map((chart) => ({
      ...chart,
      createdAt: chart.name === 'web' ? '1' : '2',
    }));
    const plan = planOf(await hostWith([]), { ...there, found: { ...there.found, charts } });
    expect(actionsIn(plan).filter((what) => what.startsWith('uninstall'))).toEqual([
      'uninstall the chart api',
      'uninstall the chart web',
    ]);
    expect(plan).toMatchObject({
      dangers: [{ kind: 'removes', what: 'uninstall the chart api with all its objects' }, {}],
    });
    expect(planOf(await hostWith([]), outcome(plan)).verdict).toBe('unchanged');
  });

  it('are left to a tool that has taken their release over, unless they are written as absent', async () => {
    const there: InstalledCharts = {
      ...(await installedWith(web)),
      takeovers: new Map([['web', { manager: 'Flux', of: 'release' }]]),
    };
    const plan = planOf(await hostWith([]), there);
    expect(actionsIn(plan)).toEqual(['stop managing the chart web']);
    expect(plan).toMatchObject({ does: ['hand the chart web over to Flux'], dangers: [] });
    expect(planOf(await hostWith([]), outcome(plan)).verdict).toBe('unchanged');
    expect(actionsIn(planOf(await hostWith([{ name: 'web', state: 'absent' }]), there))).toContain(
      'uninstall the chart web',
    );
  });

  it('stay if they have data, with what belongs to them, until they are written as absent', async () => {
    const there: InstalledCharts = {
      ...(await installedWith({ ...web, name: 'db' }, { ...web, name: 'db-users' })),
      holdings: new Map([['db', [{ kind: 'claim', name: 'data-db-0' }]]]),
    };
    expect(planOf(await hostWith([]), there)).toMatchObject({
      verdict: 'unchanged',
      warning: {
        code: 'CHART_KEPT',
        message: expect.stringContaining('db (PersistentVolumeClaim data-db-0), db-users'),
        fix: expect.stringContaining('- {name: db, state: absent} - {name: db-users, state: absent}'),
      },
    });
    const gone = planOf(await hostWith([{ name: 'db', state: 'absent' }]), there);
    expect(gone).toMatchObject({
      dangers: [
        { what: 'uninstall the chart db-users with all its objects' },
        { subject: { type: 'chart', values: ['db'] }, what: 'uninstall the chart db with all its objects' },
        { what: expect.stringMatching(/^delete the data of the claim \w+\/data-db-0$/) },
      ],
    });
  });

  it.each([
    ['db', 'claim', true],
    ['db', 'crds', true],
    ['metallb', 'crds', false],
    ['metallb', 'volumes', true],
  ] as const)('uninstalling %s with %s deletes data: %s', async (name, kind, deletes) => {
    const there: InstalledCharts = {
      ...(await installedWith({ ...web, name })),
      holdings: new Map([[name, [kind === 'claim' ? { kind, name: 'data' } : { kind }]]]),
    };
    const plan = planOf(await hostWith([{ name, state: 'absent' }]), there);
    expect(plan.verdict === 'change' && dataDeletedBy(plan.actions).length).toBe(Number(deletes));
  });
});

describe('what a chart is made of', () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-charts-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  async function made(chart: object, vars: object = {}) {
    const host = { ...(await hostWith([chart], vars)), searchPath: [folder] };
    const { charts } = settingsOf(host);
    const files = await chartFiles(charts, host).read();
    const [first] = charts;
    if (first === undefined) throw new Error('no chart');
    return desiredChart(first, { files, airgap: undefined }, host);
  }

  it('are files of values, of which later ones win, and the inventory over all', async () => {
    writeFileSync(
      join(folder, 'a.yml'),
      'base: &base {cpu: 1}\nat: 12:30\nlist: [1, 2]\nlimits: {<<: *base, memory: 5}\n',
    );
    writeFileSync(join(folder, 'b.yml'), 'list: [3]\nlimits: {cpu: 2}\nadmin: {password: from-a-file}\n');
    const { openValues, secretValues } = await made({
      ...web,
      values_files: ['a.yml', 'b.yml'],
      values: { more: 'text' },
    });
    expect(JSON.parse(openValues ?? '')).toEqual({
      base: { cpu: 1 },
      at: '12:30',
      list: [3],
      limits: { cpu: 2, memory: 5 },
      more: 'text',
    });
    expect(Buffer.from(secretValues?.['values.yaml'] ?? '', 'base64').toString()).toBe(
      '{"admin":{"password":"from-a-file"}}',
    );
    writeFileSync(join(folder, 'c.yml'), 'a: 1\nb: [\n');
    await expect(made({ ...web, values_files: ['c.yml'] })).rejects.toMatchObject({
      code: 'CHART_VALUES',
      where: { file: join(folder, 'c.yml'), line: expect.any(Number) },
    });
    await expect(made({ ...web, values_files: ['none.yml'] })).rejects.toMatchObject({
      code: 'FILE_UNREADABLE',
    });
  });

  it('is a folder, packed into the same archive each time', async () => {
    mkdirSync(join(folder, 'mine/templates'), { recursive: true });
    writeFileSync(join(folder, 'mine/Chart.yaml'), 'name: mine\nversion: 0.3.0\n');
    writeFileSync(join(folder, 'mine/templates/a.yaml'), 'a: 1\n');
    const chart = { name: 'mine', chart: './mine' };
    const [one, other] = [await made(chart), await made(chart)];
    expect(one.spec).toEqual(other.spec);
    expect(one.spec.version).toBe('0.3.0');
    const tar = gunzipSync(Buffer.from(String(one.spec.chartContent), 'base64')).toString('latin1');
    expect(tar).toContain('mine/templates/a.yaml');
    expect(tar).toContain('a: 1\n');
  });

  it('is a list of objects, whose texts are no templates', async () => {
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: { text: 'a b' } };
    const { spec, openValues } = await made({ name: 'mine', objects: [object] });
    expect(JSON.parse(openValues ?? '')).toEqual({ objects: { 'ConfigMap/a': object } });
    expect(gunzipSync(Buffer.from(String(spec.chartContent), 'base64')).toString()).toContain(
      '{{ toYaml . }}',
    );
  });

  it('is a login that k3s gives to Helm', async () => {
    const access = { username: 'me', password: new Secret(password).reveal() };
    expect((await made({ ...web, ...access })).spec.authSecret).toEqual({ name: 'fleet-chart-web-access' });
    const registry = await made({
      name: 'web',
      repository: 'oci://registry.example.org/charts',
      chart: 'web',
      ...access,
    });
    expect(registry.spec).toMatchObject({
      chart: 'oci://registry.example.org/charts/web',
      dockerRegistrySecret: { name: 'fleet-chart-web-access' },
    });
    const config = Buffer.from(registry.access?.['.dockerconfigjson'] ?? '', 'base64').toString();
    expect(Object.keys(JSON.parse(config).auths)).toEqual(['registry.example.org']);
  });

  it('is in the airgap folder, if there is one', async () => {
    const host = await hostWith([web], { airgap_dir: folder });
    const observed = { files: new Map(), folder: [] };
    expect(() => decided(k3sHelmChartsStep, observed, host, { state: 'checked' })).toThrow(
      'airgap_dir has no archive of the chart web 1.2.0',
    );
    const file = { name: 'charts/web-1.2.0.tgz', path: join(folder, 'web-1.2.0.tgz'), sizeBytes: 1 };
    const [chart] = settingsOf(host).charts;
    if (chart === undefined) throw new Error('no chart');
    expect(desiredChart(chart, { files: new Map(), airgap: [file] }, host).spec.chart).toBe(
      'https://%{KUBERNETES_API}%/static/charts/web-1.2.0.tgz',
    );
  });

  it('has times as Go prints them', () => {
    expect([45, 300, 3600, 5430].map(durationOf)).toEqual(['45s', '5m0s', '1h0m0s', '1h30m30s']);
  });
});

describe('a network plugin without bootstrap', () => {
  const api = (more: Parameters<typeof serverNode>[1]) => ({
    nodes: [serverNode('s1', { args: ['server', '--flannel-backend', 'none'], ...more })],
  });
  const down = { unavailable: 'connection refused' };

  it.each([
    ['a new cluster', down, noData, 'refuse'],
    [
      'nodes without a network',
      api({ ready: false, readyMessage: 'NetworkPluginNotReady' }),
      member,
      'refuse',
    ],
    ['a cluster that still has flannel', api({ args: ['server'] }), member, 'refuse'],
    ['a cluster in which it runs', api({}), member, 'unchanged'],
    ['a stopped cluster', down, member, 'unchanged'],
  ])('in %s', async (_name, nodes, data, verdict) => {
    const host = await hostWith([{ ...web, name: 'cilium' }], {
      extra_server_args: '--flannel-backend=none',
    });
    const observed = {
      files: new Map(),
      folder: [],
      nodes: new Map([['s1', nodes]]),
      data: new Map([['s1', data]]),
    };
    expect(decided(k3sHelmChartsStep, observed, host, { state: 'checked' }).verdict).toBe(verdict);
  });
});
