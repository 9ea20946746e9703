import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { pullBundle } from '../../src/airgap/pull.ts';
import { parseImageName } from '../../src/k3s/registries/rules/image-name.ts';
import { mustParseVersion } from '../../src/k3s/rules/version.ts';
import { type K3sArtifacts, k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type Certificate, makeCertificate, startReleaseServer } from '../fleet/release-server.ts';
import { kubectl, type Lab, on, startLab } from '../up/lab.ts';
import { type Registry, skopeo, startRegistry, tarOf, writeLayout } from './registry.ts';

/** Pods whose images are only in a bundle. They need the containerd of the real k3s. */

const oci = (what: string): string => `application/vnd.oci.image.${what}`;

describe.skipIf(realReleases() === undefined)('pods on a node without a registry', () => {
  const release = testedReleases.first;
  let place: string;
  let artifacts: K3sArtifacts;
  let certificate: Certificate;
  let registry: Registry;
  let lab: Lab;

  beforeAll(async () => {
    place = mkdtempSync(join(tmpdir(), 'fleet-pods-'));
    artifacts = await k3sArtifacts([release]);
    certificate = await makeCertificate(place, ['127.0.0.1', 'localhost']);
    registry = await startRegistry(place, join(place, 'images'), certificate, 'everybody');
    lab = await startLab({ servers: 1, agents: 0, vars: { k3s_version: release } });
    await lab.cli.up();
  });
  afterAll(async () => {
    await lab?.stop();
    await registry?.stop();
    rmSync(place, { recursive: true, force: true });
  });

  /** A program for containers, from an image of the release. */
  const busybox = async (): Promise<Buffer> => {
    const packed = await on(
      lab,
      'server-1',
      `name=$(k3s ctr images ls -q | grep -m 1 'busybox:[^@]*$') && mkdir /tmp/box && k3s ctr images mount "$name" /tmp/box > /dev/null && gzip -c /tmp/box/bin/busybox | base64 -w 0`,
    );
    return gunzipSync(Buffer.from(packed, 'base64'));
  };

  /** Pushes an image for two architectures. @returns the digests of its index and of its manifest for amd64 */
  const push = async (name: string, program: Buffer): Promise<{ whole: string; platform: string }> => {
    const layout = join(place, 'layouts', name);
    mkdirSync(layout, { recursive: true });
    const digests: string[] = [];
    writeLayout(layout, 'x', (blob) => {
      const manifests = ['arm64', 'amd64'].map((architecture) => {
        const tar = executable(tarOf('busybox', program));
        const layer = blob(oci('layer.v1.tar+gzip'), gzipSync(tar));
        const config = blob(
          oci('config.v1+json'),
          JSON.stringify({
            architecture,
            os: 'linux',
            config: { Cmd: ['/busybox', 'sleep', '3600'], Labels: { name } },
            rootfs: { type: 'layers', diff_ids: [blob(oci('layer.v1.tar'), tar).digest] },
          }),
        );
        const mediaType = oci('manifest.v1+json');
        const manifest = blob(
          mediaType,
          JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [layer] }),
        );
        digests.push(manifest.digest);
        return { ...manifest, platform: { architecture, os: 'linux' } };
      });
      const mediaType = oci('index.v1+json');
      const index = blob(mediaType, JSON.stringify({ schemaVersion: 2, mediaType, manifests }));
      digests.push(index.digest);
      return index;
    });
    await skopeo(certificate, 'copy', '--all', `oci:${layout}:x`, `docker://${registry.host}/${name}:1`);
    const [, platform = '', whole = ''] = digests;
    return { whole, platform };
  };

  test('run by tag, by the digest of the index, and by that of the manifest', async () => {
    const program = await busybox();
    const releases = await startReleaseServer({ artifacts, https: true });
    const options = { caFiles: [certificate.caFile, releases.caFile ?? ''], firstPauseMs: 1 };
    const request = {
      architectures: ['amd64'],
      artifactUrl: `${releases.releasesUrl}/download`,
      installScript: releases.installScriptUrl,
      atOnce: 3,
    } as const;
    const pods: string[] = [];
    const folder = join(place, 'bundle');
    try {
      const pulled = async (name: string, into: string, versions: readonly string[]): Promise<void> => {
        const { whole, platform } = await push(name, program);
        const base = `${registry.host}/${name}`;
        pods.push(`${base}:1`, `${base}:1@${whole}`, `${base}@${platform}`);
        const images = [parseImageName(`${base}:1@${whole}`)];
        const bundle = { ...request, folder: into, versions: versions.map(mustParseVersion), images };
        await pullBundle(bundle, options);
      };
      await pulled('recent', folder, [release]);
      // Without a release, the archive also serves those that do not add digests.
      await pulled('older', join(place, 'images-only'), []);
      await cp(join(place, 'images-only', 'images'), join(folder, 'images'), { recursive: true });
      const { whole } = await push('untagged', program);
      pods.push(`${registry.host}/untagged@${whole}`);
      const images = [parseImageName(`${registry.host}/untagged@${whole}`)];
      await pullBundle({ ...request, folder, versions: [], images }, options);
    } finally {
      await releases.stop();
    }
    await lab.nodes.writeInventory({ airgap_dir: folder, k3s_version: release });
    await lab.cli.up();
    const manifests = pods.map((image, index) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `pod-${index}` },
      spec: { containers: [{ name: 'box', image, imagePullPolicy: 'IfNotPresent' }] },
    }));
    const file = join(place, 'pods.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: manifests }));
    expect(await kubectl(lab.cli, 'apply', '-f', file)).toMatchObject({ code: 0 });
    const waited = await kubectl(lab.cli, 'wait', '--for=condition=Ready', 'pod', '--all', '--timeout=120s');
    expect(waited.code, `${waited.stderr}\n${readFileSync(file, 'utf8')}`).toBe(0);
    const log = await on(lab, 'server-1', 'journalctl -u k3s --no-pager | grep "failed to import" || true');
    expect(log.split('\n').filter((line) => !line.includes('older'))).toEqual([]);
  });
});

/** A tar of one file with mode 0755. */
function executable(tar: Buffer): Buffer {
  const copy = Buffer.from(tar);
  copy.write('0000755\0', 100, 'latin1');
  copy.write('        ', 148, 'latin1');
  const sum = copy.subarray(0, 512).reduce((total, byte) => total + byte, 0);
  copy.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return copy;
}
