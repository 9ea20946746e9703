import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Secret } from '../../../../src/core/secrets/secret.ts';
import { localHelm } from '../../../../src/k3s/airgap/facts/local-helm.ts';
import { renderedChart } from '../../../../src/k3s/airgap/facts/rendered-chart.ts';
import { tarOfAll } from '../../../fleet/image-archives.ts';

let place: string;

beforeEach(() => {
  place = mkdtempSync(join(tmpdir(), 'fleet-helm-'));
  vi.stubEnv('FLEET_CACHE', join(place, 'cache'));
  vi.stubEnv('PATH', '/usr/bin:/bin');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(place, { recursive: true, force: true });
});

/** Layers below 1 MiB are not read, and nothing packs these bytes smaller. */
const filling = randomBytes(1_200_000);
const program = '#!/bin/sh\necho from the image\n';

describe('the Helm of this machine', () => {
  it.each([
    [
      'an image of containerd',
      (layer: Buffer) => ({ 'blobs/sha256/a': filling, 'blobs/sha256/b': gzipSync(layer) }),
    ],
    ['an image of docker save', (layer: Buffer) => ({ 'abc/json': '{}', 'abc/layer.tar': layer })],
  ])('is that of k3s’ own jobs, out of %s', async (_what, files) => {
    const archive = join(place, 'k3s-airgap-images-amd64.tar.gz');
    const layer = tarOfAll({ 'etc/filling': filling, 'usr/bin/helm': program });
    writeFileSync(archive, gzipSync(tarOfAll(files(layer))));
    const helm = await localHelm(archive);
    expect(readFileSync(helm ?? '', 'utf8')).toBe(program);
    // It is unpacked once, and again after someone has cleared the cache.
    expect(await localHelm(archive)).toBe(helm);
    rmSync(helm ?? '');
    expect(readFileSync((await localHelm(archive)) ?? '', 'utf8')).toBe(program);
  });

  it('is an installed one first, and none if there is nowhere one', async () => {
    const archive = join(place, 'images.tar');
    writeFileSync(archive, tarOfAll({ 'abc/layer.tar': tarOfAll({ 'etc/filling': filling }) }));
    expect(await localHelm(archive)).toBeUndefined();
    expect(await localHelm(undefined)).toBeUndefined();
    writeFileSync(join(place, 'helm'), program);
    vi.stubEnv('PATH', `/usr/bin:${place}`);
    expect(await localHelm(archive)).toBeUndefined();
    chmodSync(join(place, 'helm'), 0o755);
    expect(await localHelm(archive)).toBe(join(place, 'helm'));
  });
});

describe('a rendered chart', () => {
  const rendering = {
    path: '/charts/shop-1.0.0.tgz',
    name: 'shop',
    namespace: 'web',
    release: 'v1.33.4+k3s1',
    values: { password: new Secret('hunter2-hunter2'), replicas: 2 },
  };
  const helm = (script: string): string => {
    mkdirSync(join(place, 'bin'));
    writeFileSync(join(place, 'bin', 'helm'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return join(place, 'bin', 'helm');
  };

  it('gets its values where no other user of this machine sees them, and nothing of this user', async () => {
    vi.stubEnv('HELM_NAMESPACE', 'mine');
    vi.stubEnv('KUBECONFIG', '/home/me/.kube/config');
    const said = await renderedChart(helm('echo "$*"; echo "$HELM_NAMESPACE$KUBECONFIG"; cat'), rendering);
    expect(said.split('\n')).toEqual([
      'template shop /charts/shop-1.0.0.tgz --namespace web --skip-tests --kube-version v1.33.4+k3s1 --values -',
      '/dev/null',
      '{"password":"hunter2-hunter2","replicas":2}',
    ]);
  });

  it('fails with the reason of Helm', async () => {
    const script = `echo 'WARNING: old' >&2; echo 'Error: execution error at (shop/templates/a.yaml:1:4): name is required' >&2; echo >&2; echo 'Use --debug flag to render out invalid YAML' >&2; exit 1`;
    await expect(renderedChart(helm(script), rendering)).rejects.toThrow(
      /^execution error at \(shop\/templates\/a\.yaml:1:4\): name is required$/,
    );
  });
});
