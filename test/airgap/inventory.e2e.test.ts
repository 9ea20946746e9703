import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, inject, it } from 'vitest';
import { stringify } from 'yaml';
import type { AirgapBundle } from '../../src/k3s/facts/airgap-bundle.ts';
import { type CommandResult, runCommand } from '../fleet/docker.ts';
import { imageArchive, tarOfAll } from '../fleet/image-archives.ts';
import {
  type Certificate,
  makeCertificate,
  type ReleaseServer,
  startReleaseServer,
} from '../fleet/release-server.ts';
import { type FaultFront, startFaultFront } from './fault-front.ts';
import { type FreshBundle, freshBundle } from './fresh-bundle.ts';
import { type Registry, skopeo, startRegistry, writeImage } from './registry.ts';
import { releasesIn, sha256 } from './releases-folder.ts';

/** `fleet airgap pull -i` fetches all that the clusters of an inventory need, from servers on this machine. */

const release = 'v1.33.9+k3s1';
const next = 'v1.34.1+k3s1';
const password = 'correct-horse-battery';

/**
 * In place of the Helm in k3s' images: prints the templates of a chart with the value `registry` in them, and refuses arguments that it
 * does not know.
 */
const helm = `#!/bin/sh
[ "$1 $4 $6 $7 $8 $9" = "template --namespace --skip-tests --kube-version ${release} --values" ] || exit 64
registry=$(sed -n 's/.*"registry":"\\([^"]*\\)".*/\\1/p')
[ -n "$registry" ] || { echo 'Error: registry is required' >&2; exit 1; }
tar -xzOf "$3" --wildcards '*/templates/*' | sed "s|{{ .Values.registry }}|$registry|g"
`;

const web = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    spec:
      containers:
        - name: web
          image: "{{ .Values.registry }}/shop/web:2"
          args: ["--solver-image={{ .Values.registry }}/shop/solver:1", "--cache={{ .Values.registry }}/shop/gone:1"]
`;

let place: string;
let certificate: Certificate;
let registry: Registry;
let releases: ReleaseServer;
let repository: FaultFront;
let authorities: string;
let bundle: FreshBundle;

const chart = (version: string): Buffer =>
  gzipSync(
    tarOfAll({
      'shop/Chart.yaml': `apiVersion: v2\nname: shop\nversion: ${version}\n`,
      'shop/templates/web.yaml': web,
    }),
  );

beforeAll(async () => {
  place = mkdtempSync(join(tmpdir(), 'fleet-inventory-'));
  certificate = await makeCertificate(place, ['127.0.0.1']);
  registry = await startRegistry(place, join(place, 'images'), certificate, 'everybody');
  const [amd64, arm64] = [{ architecture: 'amd64' }, { architecture: 'arm64' }];
  for (const [name, platforms] of Object.entries({
    'shop/web:2': [amd64, arm64],
    'shop/solver:1': [amd64],
    'shop/job:3': [amd64, arm64],
  })) {
    const layout = join(place, 'layouts', name.replace(/[/:]/g, '-'));
    mkdirSync(layout, { recursive: true });
    writeImage(layout, 'x', { platforms, layers: [Buffer.from(name)] });
    await skopeo(certificate, 'copy', '--all', `oci:${layout}:x`, `docker://${registry.host}/${name}`);
  }
  const stable = join(place, 'charts', 'stable');
  mkdirSync(stable, { recursive: true });
  const versions = ['1.4.0', '1.4.1', '1.5.0'];
  for (const version of versions) writeFileSync(join(stable, `shop-${version}.tgz`), chart(version));
  const entries = versions.map((version) => ({
    name: 'shop',
    version,
    urls: [`shop-${version}.tgz`],
    digest: createHash('sha256').update(chart(version)).digest('hex'),
  }));
  writeFileSync(join(stable, 'index.yaml'), stringify({ apiVersion: 'v1', entries: { shop: entries } }));
  repository = await startFaultFront(certificate, {
    folder: join(place, 'charts'),
    password: `me:${password}`,
  });

  const artifacts = releasesIn(join(place, 'releases'), [release, next]);
  // Larger than a layer that is not worth reading.
  const inLayer = { 'usr/bin/helm': helm, 'usr/share/filling': Buffer.alloc(1_500_000, 'x') };
  for (const arch of ['amd64', 'arm64']) {
    const images = gzipSync(imageArchive({ name: 'docker.io/rancher/klipper-helm:1', arch, files: inLayer }));
    const folder = join(place, 'releases', release);
    writeFileSync(join(folder, `k3s-airgap-images-${arch}.tar.gz`), images);
    const binary = arch === 'amd64' ? 'k3s' : 'k3s-arm64';
    const files = {
      [binary]: readFileSync(join(folder, binary)),
      [`k3s-airgap-images-${arch}.tar.gz`]: images,
    };
    const sums = Object.entries(files).map(([name, bytes]) => `${sha256(bytes)}  ${name}\n`);
    writeFileSync(join(folder, `sha256sum-${arch}.txt`), sums.join(''));
  }
  releases = await startReleaseServer({ artifacts, https: true });
  authorities = join(place, 'authorities.crt');
  writeFileSync(
    authorities,
    [certificate.caFile, releases.caFile ?? ''].map((file) => readFileSync(file, 'utf8')).join(''),
  );
});
afterAll(async () => {
  await releases?.stop();
  await repository?.stop();
  await registry?.stop();
  rmSync(place, { recursive: true, force: true });
});
beforeEach(() => {
  bundle = freshBundle();
});

/** This machine answers as the first server; nothing listens at the port of the other hosts. */
const here = { ansible_connection: 'local' };
const away = { ansible_host: '127.0.0.1', ansible_port: 1 };

function write(vars: object, hosts: Readonly<Record<string, object>> = { 'server-1': here }): void {
  writeFileSync(
    join(bundle.root, 'inventory.yml'),
    stringify({
      k3s_cluster: {
        children: { server: { hosts }, agent: { hosts: {} } },
        vars: {
          k3s_version: release,
          token: 'a-token-of-the-cluster',
          artifact_url: `${releases.releasesUrl}/download`,
          channels_url: releases.channelsUrl,
          k3s_install_url: releases.installScriptUrl,
          // This machine may have SELinux.
          selinux_repo_url: 'https://127.0.0.1:1',
          selinux_repo_key: 'https://127.0.0.1:1/key',
          ...vars,
        },
      },
    }),
  );
}

const shop = (more: object = {}) => ({
  name: 'shop',
  repository: `${repository.origin}/stable`,
  version: '~1.4',
  username: 'me',
  password,
  values: { registry: registry.host, password },
  ...more,
});

async function pull(...args: readonly string[]): Promise<CommandResult> {
  const { FLEET_INVENTORY: _none, ...env } = process.env;
  const command = [inject('fleetCommand'), 'airgap', 'pull', '--ca-file', authorities, ...args];
  const path = '/usr/sbin:/usr/bin:/sbin:/bin';
  return runCommand(process.execPath, command, {
    cwd: bundle.root,
    env: { ...env, PATH: path, NO_COLOR: '1' },
  });
}

const listed = (folder = 'airgap'): AirgapBundle =>
  JSON.parse(readFileSync(join(bundle.root, folder, 'bundle.json'), 'utf8')) as AirgapBundle;
const imagesIn = ({ files }: AirgapBundle): readonly string[] =>
  files.flatMap(({ image, arch }) =>
    image === undefined ? [] : [`${image.replace(registry.host, 'R')} ${arch}`],
  );

describe('fleet airgap pull -i', () => {
  it('fetches releases, charts and the images of charts and manifests for the hosts that answer', async () => {
    write({
      charts: [
        shop(),
        {
          name: 'rules',
          objects: [{ kind: 'Pod', spec: { containers: [{ image: `${registry.host}/shop/job:3` }] } }],
        },
      ],
      extra_manifests: ['app.yaml'],
      api_vip: '127.0.0.9',
    });
    writeFileSync(
      join(bundle.root, 'app.yaml'),
      `kind: Pod\nspec: {containers: [{image: "${registry.host}/shop/web:2"}]}\n`,
    );
    const { code, stdout, stderr } = await pull('-i', 'inventory.yml');
    expect({ code, stderr }).toMatchObject({ code: 0 });
    expect(stdout).toContain(`airgap holds ${release} for amd64`);
    const list = listed();
    expect(list.files.filter(({ kind }) => kind === 'chart').map(({ path }) => path)).toEqual([
      'charts/shop-1.4.1.tgz',
    ]);
    expect(imagesIn(list)).toEqual(['R/shop/job:3 amd64', 'R/shop/solver:1 amd64', 'R/shop/web:2 amd64']);
    expect(stderr).toMatch(/skipped an image that may not be needed: .*shop\/gone:1/);
    expect(stderr).toContain('keepalived');
    expect(stderr).toContain('Now set airgap_dir: airgap');
    expect(stderr + readFileSync(join(bundle.root, 'airgap', 'bundle.json'), 'utf8')).not.toContain(password);
  });

  it('fetches for the usual architectures where hosts do not answer, and says so', async () => {
    // Settings that need facts of the hosts do not matter here.
    const extra_server_args = '--node-ip={{ ansible_default_ipv4.address }}';
    const charts = [shop({ version: '1.5.0' })];
    write({ charts, airgap_dir: 'carried', extra_server_args }, { 'server-1': away });
    const { code, stderr } = await pull('-i', 'inventory.yml');
    expect({ code, stderr }).toMatchObject({ code: 0 });
    expect(stderr).toMatch(
      /server-1 could not be queried \(.+\): everything is fetched for amd64 and arm64 \(choose with --arch\)/,
    );
    expect(listed('carried').architectures).toEqual(['amd64', 'arm64']);
    expect(imagesIn(listed('carried'))).toEqual([
      'R/shop/solver:1 amd64',
      'R/shop/web:2 amd64',
      'R/shop/web:2 arm64',
    ]);
    expect(stderr).toMatch(/shop\/solver:1 is not for linux\/arm64/);
  });

  it('lets flags win, and asks no host if nothing is left to ask', async () => {
    write({ k3s_version: next }, { 'server-1': away });
    const flags = ['--version', release, '--arch', 'arm64', '--selinux', 'el9', '--out', 'out'];
    const { code, stderr } = await pull(
      '-i',
      'inventory.yml',
      ...flags,
      '--selinux-url',
      'https://127.0.0.1:1',
    );
    // Nothing serves packages for SELinux here.
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('https://127.0.0.1:1') });
    expect(stderr).not.toContain('could not be queried');
  });

  it('names what it cannot know', async () => {
    write({ charts: [shop({ values: {} })], extra_manifests: ['app.yaml'] });
    writeFileSync(
      join(bundle.root, 'app.yaml'),
      'kind: HelmChart\nmetadata: {name: blog}\nspec: {repo: "https://127.0.0.1:1", chart: blog}\n',
    );
    const { code, stderr } = await pull('-i', 'inventory.yml');
    expect({ code, stderr }).toMatchObject({ code: 0 });
    expect(stderr).toMatch(/the images of the chart shop are not known: registry is required/);
    expect(stderr).toMatch(
      /app\.yaml makes k3s install https:\/\/127\.0\.0\.1:1 blog, which nodes without internet cannot reach/,
    );
  });

  it('writes no list if something is missing', async () => {
    write({ charts: [shop({ version: '2.0.0' })] });
    const { code, stderr } = await pull('-i', 'inventory.yml');
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringMatching(/no chart shop in version 2\.0\.0/),
    });
    expect(() => listed()).toThrow(/no such file/);
  });
});
