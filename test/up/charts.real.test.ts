import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ChartRepository, startChartRepository, type TestChart } from '../fleet/chart-repository.ts';
import { type K3sArtifacts, k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type ReleaseServer, startReleaseServer } from '../fleet/release-server.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** Charts that Helm installs into the cluster. They need k3s' own Helm, and containers. */

const { first, minor } = testedReleases;

/** Defines the kind that `shop` uses. */
const pages: TestChart = {
  name: 'pages',
  version: '1.0.0',
  files: {
    'crds/pages.yaml': `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pages.shop.test}
spec:
  group: shop.test
  names: {kind: Page, plural: pages}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`,
    'templates/about.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: pages}\n',
  },
};

/** A web server with a volume of its own, which is deleted with the chart. Its upgrade fails where `broken` is true. */
const shop = (version: string): TestChart => ({
  name: 'shop',
  version,
  files: {
    'values.yaml': 'image: ""\ngreeting: hello\nbroken: false\n',
    'templates/page.yaml': 'apiVersion: shop.test/v1\nkind: Page\nmetadata: {name: start}\n',
    'templates/check.yaml': `{{ if .Values.broken }}
apiVersion: batch/v1
kind: Job
metadata: {name: check, annotations: {helm.sh/hook: pre-upgrade}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers: [{name: check, image: "{{ .Values.image }}", command: ["false"]}]
{{ end }}`,
    'templates/shop.yaml': `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: shop
        image: {{ .Values.image }}
        # The first one that runs on this volume leaves a number that no other knows.
        command:
        - sh
        - -c
        - '[ -e /data/number ] || cat /proc/sys/kernel/random/uuid > /data/number; echo {{ .Chart.Version }} {{ .Values.greeting }} > /data/page; exec httpd -f -p 8080 -h /data'
        readinessProbe: {httpGet: {path: /page, port: 8080}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: shop}}]
`,
  },
});

describe.skipIf(realReleases() === undefined)('charts on a server and an agent, with a real k3s', () => {
  let lab: Lab;
  let artifacts: K3sArtifacts;
  let releases: ReleaseServer;
  let repository: ChartRepository;
  let image: string;

  beforeAll(async () => {
    artifacts = await k3sArtifacts([first, minor]);
    // What these tests do not need only takes time.
    const vars = { extra_server_args: '--disable=traefik,metrics-server' };
    lab = await startLab({ servers: 1, agents: 1, vars });
    const address = lab.nodes.network.gateway;
    releases = await startReleaseServer({ artifacts, addresses: [address] });
    repository = await startChartRepository(address);
    for (const chart of [pages, shop('1.0.0'), shop('1.1.0')]) repository.add(chart);
    // From a folder, because nodes get images from there; charts would come from it too.
    await lab.cli.up();
    const images = (await on(lab, 'server-1', 'k3s ctr images ls -q')).split('\n');
    image =
      images.find((name) => /busybox:[^@]+$/.test(name)) ?? 'no busybox among the images of the release';
  });

  afterAll(async () => {
    await repository?.stop();
    await releases?.stop();
    await lab?.stop();
  });

  const kube = async (...args: readonly string[]): Promise<string> =>
    on(lab, 'server-1', `k3s kubectl ${args.join(' ')}`);
  const served = (what: 'page' | 'number'): Promise<string> =>
    kube('exec', 'deployment/shop', '--', 'cat', `/data/${what}`);
  const from = (chart: string, more: object = {}): object => ({
    name: chart,
    repository: repository.url,
    version: '1.0.0',
    ...more,
  });
  const notes = {
    name: 'notes',
    objects: [
      {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'notes' },
        data: { a: '{% raw %}{{ b }}{% endraw %}' },
      },
    ],
  };
  const want = async (charts: readonly object[], k3s = first): Promise<void> => {
    await lab.nodes.writeInventory({
      k3s_version: k3s,
      airgap_dir: null,
      artifact_url: `${releases.releasesUrl}/download`,
      channels_url: releases.channelsUrl,
      k3s_install_url: releases.installScriptUrl,
      charts,
    });
  };
  const shopWith = (version: string, values: object = {}): object =>
    from('shop', { version, wait: true, values: { image, ...values } });
  const warned = (run: Ended): string =>
    ofKind(run.events, 'warning')
      .map(({ message }) => message)
      .join('\n');
  const changed = async (): Promise<readonly string[]> =>
    endedAs((await lab.cli.up()).events, 'changed', 'failed');
  let number: string;

  test('are installed in order, and a second run changes nothing', async () => {
    await want([from('pages'), shopWith('1.0.0'), notes]);
    await lab.cli.up();
    expect(await served('page')).toBe('1.0.0 hello');
    expect(await kube('get', 'configmap', 'notes', '-o', 'jsonpath={.data.a}')).toBe('{{ b }}');
    number = await served('number');
    expect(await changed()).toEqual([]);
  });

  test('an upgrade that fails is named with its reason, and loses no data', async () => {
    await want([from('pages'), shopWith('1.1.0', { broken: true }), notes]);
    const failed = await lab.cli.up({ expect: 1 });
    expect(JSON.stringify(failed.events)).toMatch(
      /Helm could not install shop: .*pre-upgrade hooks failed: resource Job.default.check/,
    );
    expect([await served('page'), await served('number')]).toEqual(['1.0.0 hello', number]);
    await want([from('pages'), shopWith('1.1.0', { greeting: 'again' }), notes]);
    await lab.cli.up();
    expect([await served('page'), await served('number')]).toEqual(['1.1.0 again', number]);
  });

  test('they survive an upgrade of k3s, which runs Helm for each again', async () => {
    const charts = [from('pages'), shopWith('1.1.0', { greeting: 'again' }), notes];
    await want(charts, minor);
    await lab.cli.up();
    expect(await clusterNodes(lab.cli)).toMatchObject({ 'server-1': { ready: true, version: minor } });
    expect(await changed()).toEqual([]);
    expect([await served('page'), await served('number')]).toEqual(['1.1.0 again', number]);
  });

  test('what leaves the list is uninstalled, but not volumes and kinds until that is asked for', async () => {
    await want([], minor);
    const said = warned(await lab.cli.up());
    expect(said).toContain('shop');
    expect(said).toContain('pages');
    expect(await served('number')).toBe(number);
    expect(await kube('get', 'configmap', '-o', 'name')).not.toContain('notes');
    await want(
      ['shop', 'pages'].map((name) => ({ name, state: 'absent' })),
      minor,
    );
    const deletion = await lab.cli.run(['up', '--confirm', 'k3s-ansible', '--output', 'json'], { expect: 0 });
    expect(warned(deletion)).toBe('');
    expect(await kube('get', 'deployments,persistentvolumeclaims', '-o', 'name')).toBe('');
    expect(await changed()).toEqual([]);
  });
});
