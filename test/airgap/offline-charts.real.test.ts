import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { archiveContent, namesOf } from '../../src/k3s/airgap/facts/archived-images.ts';
import { tarOfAll } from '../fleet/image-archives.ts';
import { type K3sArtifacts, k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { makeCertificate, startReleaseServer } from '../fleet/release-server.ts';
import { endedAs, ofKind } from '../up/fleet-cli.ts';
import { type Lab, on, startLab } from '../up/lab.ts';
import { startFaultFront } from './fault-front.ts';
import { skopeo, startRegistry } from './registry.ts';

/**
 * From an inventory to running pods without a registry: one command makes the folder, another one installs the cluster from it. This needs
 * the containerd of the real k3s, and the Helm in its images.
 */

const release = testedReleases.first;
const web = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: {{ required "name an image" .Values.image | quote }}
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "exec httpd -f -p 8080"]
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
`;

describe.skipIf(realReleases() === undefined)('a cluster without a registry', () => {
  let place: string;
  let artifacts: K3sArtifacts;
  let lab: Lab;
  /** What stands for the internet. */
  const servers: { stop(): Promise<void> }[] = [];
  const stopServers = async (): Promise<void> => {
    for (const server of servers.splice(0)) await server.stop();
  };
  let image: string;

  beforeAll(async () => {
    place = mkdtempSync(join(tmpdir(), 'fleet-offline-'));
    artifacts = await k3sArtifacts([release]);
    const certificate = await makeCertificate(place, ['127.0.0.1']);
    const registry = await startRegistry(place, join(place, 'images'), certificate, 'everybody');
    const releases = await startReleaseServer({ artifacts, https: true });
    servers.push(registry, releases);
    image = `${registry.host}/shop/web:1`;
    const folder = join(artifacts.directory, release);
    const archive = join(
      folder,
      readdirSync(folder).find((name) => name.startsWith('k3s-airgap-images-')) ?? '',
    );
    const box = [...namesOf((await archiveContent(archive)).images)].find((name) =>
      /busybox:[^@]+$/.test(name),
    );
    await skopeo(certificate, 'copy', `docker-archive:${archive}:${box}`, `docker://${image}`);
    const chart = gzipSync(
      tarOfAll({
        'web/Chart.yaml': 'apiVersion: v2\nname: web\nversion: 1.0.0\n',
        'web/templates/web.yaml': web,
      }),
    );
    const charts = join(place, 'charts');
    mkdirSync(charts);
    writeFileSync(join(charts, 'web-1.0.0.tgz'), chart);
    const digest = createHash('sha256').update(chart).digest('hex');
    const entry = { name: 'web', version: '1.0.0', urls: ['web-1.0.0.tgz'], digest };
    writeFileSync(join(charts, 'index.yaml'), stringify({ apiVersion: 'v1', entries: { web: [entry] } }));
    const repository = await startFaultFront(certificate, { folder: charts });
    servers.push(repository);
    const authorities = [certificate.caFile, releases.caFile ?? ''].map((file) => readFileSync(file, 'utf8'));
    writeFileSync(join(place, 'authorities.crt'), authorities.join(''));
    lab = await startLab({
      servers: 1,
      agents: 0,
      vars: {
        k3s_version: release,
        airgap_dir: join(place, 'carried'),
        artifact_url: `${releases.releasesUrl}/download`,
        k3s_install_url: releases.installScriptUrl,
        charts: [
          { name: 'web', repository: repository.origin, namespace: 'shop', wait: true, values: { image } },
        ],
      },
    });
  });
  afterAll(async () => {
    await lab?.stop();
    await stopServers();
    rmSync(place, { recursive: true, force: true });
  });

  test('is installed with its charts from the folder that the inventory asks for', async () => {
    const pulled = await lab.cli.run(['airgap', 'pull', '--ca-file', join(place, 'authorities.crt')], {
      expect: 0,
    });
    expect(pulled.stderr).not.toContain('not known');
    expect(readdirSync(join(place, 'carried', 'images'))).toEqual([
      expect.stringMatching(/shop\+web@1-amd64\.tar$/),
    ]);
    // From now on nobody serves anything.
    await stopServers();
    const up = await lab.cli.up();
    expect(ofKind(up.events, 'warning').map(({ code }) => code)).not.toContain('AIRGAP_IMAGES');
    const ready = await on(
      lab,
      'server-1',
      `k3s kubectl get deployment web -n shop -o jsonpath='{.status.readyReplicas}'`,
    );
    expect(ready).toBe('1');
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
  });

  test('is left alone if an image is not in the folder', async () => {
    rmSync(join(place, 'carried', 'images'), { recursive: true });
    const refused = await lab.cli.up({ expect: 1 });
    const errors = ofKind(refused.events, 'task-finished').flatMap(({ error }) => error ?? []);
    expect(errors).toMatchObject([
      {
        message: expect.stringContaining(`the chart web needs the image ${image} for amd64`),
        fix: expect.stringContaining('fleet airgap pull -i'),
      },
    ]);
  });
});
