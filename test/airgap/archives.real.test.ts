import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { archiveContent, namesOf } from '../../src/k3s/airgap/facts/archived-images.ts';
import { imageArchive, lfsPointer, ociFiles, packedBy, tarOfAll } from '../fleet/image-archives.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts, realReleases } from '../fleet/k3s-artifacts.ts';
import { ofKind } from '../up/fleet-cli.ts';
import { on, startLab } from '../up/lab.ts';

/** fleet accepts exactly those archives whose image a real k3s can use. */

const images = '/var/lib/rancher/k3s/agent/images';
const docker = (name: string): Buffer =>
  imageArchive({ name, content: `in the layer of ${name}`.repeat(9000) });
const oci = (name: string): Buffer => tarOfAll(ociFiles({ name }));
const nameOf = (file: string): string => `docker.io/shop/${file.split('.')[0]}:1`;

const good: Readonly<Record<string, (name: string) => Buffer>> = {
  'docker.tar': docker,
  'short-tag.tar': (name) => docker(name.replace('docker.io/', '')),
  'oci.tgz': (name) => gzipSync(oci(name)),
  'bzip2.tbz': (name) => packedBy('bzip2', oci(name)),
  'lz4.tar.lz4': (name) => packedBy('lz4', docker(name)),
  'window-32.tar.zst': (name) => packedBy('zstd', oci(name), '--long=25'),
  'skippable.tzst': (name) =>
    Buffer.concat([Buffer.from('502a4d1800000000', 'hex'), packedBy('zstd', oci(name))]),
};
const bad: typeof good = {
  'gzip.tar': (name) => gzipSync(docker(name)),
  'plain.tar.gz': docker,
  'window-64.tar.zst': (name) => packedBy('zstd', oci(name), '--long=26'),
  'linked.tar.lz4': (name) => packedBy('lz4', docker(name), '-BD', '-B4'),
  'legacy.tar.lz4': (name) => packedBy('lz4', docker(name), '-l'),
  'cut.tar.gz': (name) => gzipSync(docker(name)).subarray(0, -200),
  'layer.tar': (name) => docker(name).fill('#', 5000, 5001),
  'blob.tar': (name) => oci(name).fill('#', 1560, 1561),
  'short-name.tar': (name) => oci(name.replace('docker.io/', '')),
  'second.tar': (name) => Buffer.concat([docker('example.org/first:1'), docker(name)]),
};

test.runIf(realReleases() !== undefined)('k3s and fleet agree on image archives', async () => {
  const local = path.resolve('.cache', 'bad-archives');
  await mkdir(local, { recursive: true });
  for (const [file, make] of Object.entries(bad)) await writeFile(path.join(local, file), make(nameOf(file)));
  await using lab = await startLab({ servers: 1, agents: 0, mounts: { '/mnt/bad': local } });
  const folder = path.join(lab.nodes.directory, 'carried');
  await cp(await airgapFolder(await k3sArtifacts(), defaultK3sVersion), folder, { recursive: true });
  for (const [file, make] of Object.entries(good))
    await writeFile(path.join(folder, file), make(nameOf(file)));
  await on(lab, 'server-1', `mkdir -p ${images} && cp /mnt/bad/* ${images}`);
  await lab.nodes.writeInventory({
    airgap_dir: folder,
    server_config_yaml: 'disable: [coredns, local-storage, traefik, metrics-server, servicelb]',
  });
  await lab.cli.up();

  const isUsable = async (file: string): Promise<boolean> => {
    const name = nameOf(file);
    // containerd names the snapshot after the mount point, so each image needs its own.
    const target = `/mnt/image-${file}`;
    const unpack = `k3s ctr images mount --snapshotter native ${name} ${target} && umount ${target}`;
    return (
      (
        await lab.nodes.exec(
          lab.nodes.node('server-1'),
          `mkdir -p ${target}; k3s ctr images ls -q | grep -qxF ${name} && ${unpack}`,
        )
      ).code === 0
    );
  };
  for (const file of Object.keys({ ...good, ...bad })) {
    const content = await archiveContent(path.join(file in good ? folder : local, file));
    const verdicts = { fleet: namesOf(content.images).has(nameOf(file)), k3s: await isUsable(file) };
    expect.soft(verdicts, file).toEqual({ fleet: file in good, k3s: file in good });
  }

  await writeFile(path.join(folder, 'docker.tar'), lfsPointer);
  const { events } = await lab.cli.up({ expect: 1 });
  expect(ofKind(events, 'host-failed')).toMatchObject([{ error: { code: 'AIRGAP_ARCHIVE' } }]);
  expect(await on(lab, 'server-1', `tar tf ${images}/docker.tar`)).toContain('manifest.json');
  await rm(local, { recursive: true });
});
