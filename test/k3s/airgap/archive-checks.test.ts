import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { verifyFolder } from '../../../src/airgap/verify.ts';
import { tarEnd, tarHeader } from '../../../src/core/archives/tar.ts';
import type { AnyStep, Notice } from '../../../src/engine/step.ts';
import { k3sAirgapStep } from '../../../src/k3s/airgap/airgap.ts';
import { archiveContent } from '../../../src/k3s/airgap/facts/archived-images.ts';
import { k3sImagesStep } from '../../../src/k3s/airgap/images.ts';
import type { ImageArchive } from '../../../src/k3s/facts/images.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { airgapErrors } from '../../../src/validate/airgap-files.ts';
import { freshBundle } from '../../airgap/fresh-bundle.ts';
import { machines, program, sha256 } from '../../airgap/releases-folder.ts';
import {
  dockerFiles,
  imageArchive,
  k3sImages,
  lfsPointer,
  ociFiles,
  packedBy,
  packedChart,
  type TarFiles,
  tarOfAll,
} from '../../fleet/image-archives.ts';
import { provideProgram } from '../../fleet/machine.ts';
import { runningWithDefaults, withFreeKiB } from '../disk/space-fixtures.ts';
import { type AnyPlan, actionsIn, nodesOf, scriptsIn } from '../rules/inventory-of.ts';

/** Real files in a directory, judged by the steps of a run, by `fleet airgap verify` and by `fleet validate`. */

const old = 'v1.32.5+k3s1';
const release = 'v1.33.4+k3s1';
const own = 'k3s-airgap-images-amd64.tar.gz';
const web = { name: 'example.org/web:1' };
const binary = program(machines.amd64, release);
const rpm = readFileSync(join(import.meta.dirname, '../../airgap/signed-packages/ed25519.rpm'));
let folder: string;

function put(files: TarFiles): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}

beforeAll(async () => {
  for (const name of ['bzip2', 'lz4', 'zstd']) await provideProgram(name, name, 'k3s imports such archives');
});
beforeEach(() => {
  ({ folder } = freshBundle());
  put({ k3s: binary, 'k3s-install.sh': '#!/bin/sh\n', [own]: gzipSync(k3sImages(release)) });
});

interface Node {
  readonly version?: string;
  /** Sent by fleet, unless `more` says otherwise. */
  readonly archives?: TarFiles;
  readonly more?: Partial<ImageArchive>;
  readonly inputs?: object;
  readonly vars?: Readonly<Record<string, unknown>>;
  readonly observed?: Readonly<Record<string, unknown>>;
}

/** The decision of a step that reads the directory itself. */
async function decide(node: Node = {}, step: AnyStep = k3sAirgapStep): Promise<AnyPlan> {
  const host = (await nodesOf({ vars: { airgap_dir: folder, ...node.vars }, inputs: node.inputs }))('s1');
  const archives = Object.entries(node.archives ?? {}).map(
    ([name, bytes]) =>
      [name, { sha256: sha256(bytes), sizeBytes: bytes.length, ours: true, ...node.more }] as const,
  );
  const observed: Record<string, unknown> = {
    installed: { machine: 'x86_64', version: parseVersion(node.version ?? '') },
    archives: new Map(archives),
    space: withFreeKiB(1e9),
    ...runningWithDefaults,
    selinux: { mode: 'disabled', installed: [] },
    facts: { os: { id: 'rocky', like: ['rhel'], version: '9.4', prettyName: 'Rocky 9.4' } },
    ...Object.fromEntries(['sinceBackup', 'charts', 'servers', 'served'].map((name) => [name, new Map()])),
    ...node.observed,
  };
  for (const [name, query] of Object.entries<{ of: string; fact: { read(): unknown } }>(
    step.look({}, host) as never,
  ))
    if (query.of === 'control') observed[name] = await query.fact.read();
  return step.plan(observed, {}, host) as AnyPlan;
}

async function warnings(node: Node = {}): Promise<readonly string[]> {
  const plan = await decide(node);
  if (plan.verdict === 'refuse') throw new Error(plan.because);
  const more = (plan.impact ?? []).flatMap((check): readonly Notice[] => check.assess({}).warnings ?? []);
  return [plan.warning ?? [], more]
    .flat()
    .map(({ code, message }) => `${code} ${message.replaceAll(folder, 'DIR')}`);
}

async function isRefusedByAll(name: string, because: string, node: Node = {}): Promise<void> {
  const named = expect.stringContaining(`${name}: ${because}`);
  expect(await decide(node)).toMatchObject({ verdict: 'refuse', because: named });
  const errors = await airgapErrors(folder, release, false);
  expect(errors.map(({ message }) => message.replace(` in airgap_dir ${folder}`, ''))).toEqual([named]);
  const { isRight, files } = await verifyFolder(folder);
  expect([isRight, files.filter(({ state }) => state === 'damaged')]).toMatchObject([
    false,
    [{ path: name, because: expect.stringContaining(because) }],
  ]);
}

const changed = (bytes: Buffer, text: string): Buffer =>
  Buffer.from(bytes).fill('#', bytes.indexOf(text), bytes.indexOf(text) + 1);
const without = (files: TarFiles, isDropped: (name: string, content: Buffer) => boolean): Buffer =>
  tarOfAll(
    Object.fromEntries(
      Object.entries(files).filter(([name, content]) => !isDropped(name, Buffer.from(content))),
    ),
  );
const isLayer = (_name: string, content: Buffer): boolean => content[0] === 0x1f;

describe('an image archive', () => {
  const docker = imageArchive({ ...web, content: 'the layer' });
  const oci = tarOfAll(ociFiles(web));

  it.each<[string, () => Buffer]>([
    ['a.tar', () => docker],
    ['a.tgz', () => gzipSync(oci)],
    ['a.tar.bz2', () => packedBy('bzip2', oci)],
    ['a.tbz', () => packedBy('bzip2', docker)],
    ['a.tar.lz4', () => packedBy('lz4', oci)],
    ['a.tzst', () => packedBy('zstd', docker, `--stream-size=${docker.length}`)],
    ['a.tar.zst', () => packedBy('zstd', oci, '--long=25')],
  ])('%s is read, and accepted', async (name, bytes) => {
    put({ [name]: bytes() });
    expect((await archiveContent(join(folder, name))).images).toEqual([
      { names: expect.arrayContaining([web.name]), platforms: ['linux/amd64'] },
    ]);
    expect([await warnings(), await airgapErrors(folder, release, false)]).toEqual([[], []]);
    expect((await verifyFolder(folder)).isRight).toBe(true);
  });

  it('may have linked and compressed layers, and lack other platforms of an index', async () => {
    const { '0/layer.tar': layer = '', ...rest } = dockerFiles(web);
    const link = tarHeader({ name: '0/layer.tar', sizeBytes: 0 }, 0o644, new Date(0));
    link.write('        2../shared', 148);
    link.write(
      `${link
        .reduce((sum, byte) => sum + byte, 0)
        .toString(8)
        .padStart(6, '0')}\0`,
      148,
    );
    const both = ociFiles(web, { ...web, arch: 'arm64' });
    put({
      'a.tar': Buffer.concat([link, tarOfAll({ shared: gzipSync(layer), ...rest })]),
      'b.tar': without(both, (_name, content) => content.includes('"arm64","os":"linux","rootfs"')),
    });
    for (const name of ['a.tar', 'b.tar'])
      expect((await archiveContent(join(folder, name))).images).toMatchObject([
        { platforms: ['linux/amd64'] },
      ]);
  });

  it.each<[string, string, () => Buffer | string]>([
    ['it is a Git LFS pointer', 'a.tar.gz', () => lfsPointer],
    ['it is empty', 'a.tar', () => ''],
    ['it is a web page', 'a.tar.zst', () => '\n<!DOCTYPE html><title>Sign in</title>'],
    ['it is truncated', 'a.tar.gz', () => gzipSync(docker).subarray(0, -4)],
    ['it is truncated', 'a.tar.zst', () => packedBy('zstd', docker).subarray(0, -4)],
    ['its bzip2 data is damaged or truncated', 'a.tar.bz2', () => packedBy('bzip2', docker).subarray(0, -4)],
    ['it ends too early', 'a.tar', () => docker.subarray(0, 700)],
    ['it has no manifest.json and no oci-layout', 'a.tar', () => docker.subarray(0, -2048)],
    ['it has no manifest.json and no oci-layout', 'chart.tgz', () => packedChart('shop')],
    ['it contains no image', 'a.tar', () => imageArchive()],
    ['its layer 0/layer.tar does not match its digest', 'a.tar', () => changed(docker, 'the layer')],
    ['its file blobs/sha256/', 'a.tar', () => changed(oci, 'rootfs')],
    ['it lacks "0/layer.tar"', 'a.tar', () => without(dockerFiles(web), (name) => name.endsWith('.tar'))],
    [
      'it lacks a layer, the config or the manifest of example.org/web:1',
      'a.tar',
      () => without(ociFiles(web), isLayer),
    ],
    ['its images have no full names', 'a.tar', () => tarOfAll(ociFiles({ name: 'latest' }))],
    ['it consists of several archives', 'a.tar', () => Buffer.concat([docker, docker, tarEnd])],
    [
      'it is compressed with gzip, but by its name k3s reads it as a plain tar',
      'a.tar',
      () => gzipSync(docker),
    ],
    ['it is not compressed with gzip', 'a.tar.gz', () => docker],
    [
      'it is compressed with zstd, but by its name k3s reads it as gzip',
      'a.tgz',
      () => packedBy('zstd', docker),
    ],
    [
      'it is not a tar',
      'a.tar.gz',
      () => gzipSync(gzipSync(imageArchive({ ...web, content: randomBytes(900) }))),
    ],
    [
      'its zstd window of 128 MiB is too large for k3s',
      'a.tar.zst',
      () => packedBy('zstd', docker, '--long'),
    ],
    [
      'it has linked lz4 blocks',
      'a.tar.lz4',
      () => packedBy('lz4', imageArchive({ ...web, content: Buffer.alloc(200_000) }), '-BD', '-B4'),
    ],
    ['its images are for arm64, not for amd64', 'scale.tar', () => imageArchive({ ...web, arch: 'arm64' })],
    ['its images are for 386, not for amd64', own, () => gzipSync(k3sImages(release, '386'))],
  ])('is refused by up, verify and validate: %s', async (because, name, bytes) => {
    put({ [name]: bytes() });
    await isRefusedByAll(name, because);
    expect(await decide({}, k3sImagesStep)).toMatchObject({ verdict: 'refuse', code: 'AIRGAP_ARCHIVE' });
  });

  it('is only a warning for a node that already has the same bad file', async () => {
    const archives = { [own]: lfsPointer, 'notes.tar': 'text' };
    put(archives);
    expect(await warnings({ version: release, archives })).toEqual([
      `AIRGAP_ARCHIVE ${own} in airgap_dir DIR: it is a Git LFS pointer, not the file (run git lfs pull)`,
      expect.stringMatching(/^AIRGAP_ARCHIVE notes\.tar /),
    ]);
    expect(await decide({ version: release, archives }, k3sImagesStep)).toMatchObject({
      verdict: 'unchanged',
    });
  });

  it('for the other nodes of a mixed cluster is a warning, unless it would replace one', async () => {
    put({
      'k3s-arm64': program(machines.arm64, release),
      'scale.tar': imageArchive({ ...web, arch: 'arm64' }),
    });
    expect(await warnings()).toEqual([
      'AIRGAP_ARCHIVE scale.tar in airgap_dir DIR: its images are for arm64, not for amd64',
    ]);
    expect((await verifyFolder(folder)).isRight).toBe(true);
    expect(await decide({ archives: { 'scale.tar.gz': gzipSync(docker) } })).toMatchObject({
      verdict: 'refuse',
    });
  });

  it('with some foreign images, or an ending that k3s ignores, is named', async () => {
    put({
      'a.tar': imageArchive(web, { name: 'example.org/scale:1', arch: 'arm64' }),
      'b.tar.zstd': 'x',
      'c.TAR': 'x',
    });
    expect(await warnings()).toEqual([
      'AIRGAP_ARCHIVE a.tar in airgap_dir DIR: it has example.org/scale:1 for arm64, not for amd64',
      expect.stringMatching(/b\.tar\.zstd .* k3s imports no file with this ending/),
      expect.stringMatching(/c\.TAR /),
    ]);
  });

  it('is read once, but again after a program was missing', async () => {
    put({ 'a.tar.lz4': packedBy('lz4', imageArchive({ ...web, content: randomBytes(1_100_000) })) });
    const read = () => archiveContent(join(folder, 'a.tar.lz4'));
    const { PATH } = process.env;
    vi.stubEnv('PATH', '/nowhere');
    expect((await read()).problem).toMatch(/install lz4$/);
    vi.stubEnv('PATH', PATH);
    expect((await read()).images).toHaveLength(1);
    vi.stubEnv('PATH', '/nowhere');
    expect((await read()).images).toHaveLength(1);
  });

  it('is judged by its first bytes where no program may run', async () => {
    put({ 'a.tar.lz4': packedBy('lz4', docker), 'b.tar': lfsPointer });
    vi.stubEnv('PATH', '/nowhere');
    expect(await airgapErrors(folder, release, true)).toMatchObject([
      { message: expect.stringMatching(/^b\.tar /) },
    ]);
  });
});

describe('the images of k3s on a node', () => {
  const before = gzipSync(k3sImages(old));
  const running: Node = { version: old, archives: { [own]: before } };
  const lost = { verdict: 'refuse', code: 'AIRGAP_K3S_IMAGES' };

  it('are not deleted, nor replaced by other images, under any name', async () => {
    put({ [own]: gzipSync(imageArchive(web)) });
    expect(await decide(running)).toMatchObject(lost);
    rmSync(join(folder, own));
    for (const step of [k3sAirgapStep, k3sImagesStep])
      expect(await decide(running, step)).toMatchObject(lost);
    expect(await decide({ archives: { 'all.tgz': before }, more: { hasK3sImages: true } })).toMatchObject(
      lost,
    );
    expect(
      await decide({ ...running, vars: { registries_config_yaml: 'mirrors: {"*": {}}' } }),
    ).toMatchObject(lost);
  });

  it('may go if a registry or another archive has them', async () => {
    rmSync(join(folder, own));
    for (const vars of [
      { registries_config_yaml: 'mirrors: {docker.io: {endpoint: ["https://mirror.example.org"]}}' },
      { server_config_yaml: 'system-default-registry: mirror.example.org' },
    ])
      expect(await warnings({ ...running, vars })).toEqual([]);
    put({ 'all.tar': k3sImages(release) });
    const plan = await decide(running, k3sImagesStep);
    expect(actionsIn(plan)).toContain(`remove /var/lib/rancher/k3s/agent/images/${own}`);
    expect(scriptsIn(plan)).toMatch(/ k3s all\.tar/);
  });

  it('are named if an upgrade keeps them', async () => {
    expect(await warnings(running)).toEqual([]);
    put({ [own]: before });
    expect(await warnings(running)).toEqual([
      `AIRGAP_IMAGES_VERSION ${own} in airgap_dir DIR is the archive that ${old} runs with, but the desired version is ${release}`,
    ]);
    expect(await warnings({ ...running, version: release })).toEqual([]);
    // An interrupted upgrade has sent it.
    expect(await warnings({ ...running, observed: { sinceBackup: new Map([[old, [own]]]) } })).toEqual([]);
    rmSync(join(folder, own));
    expect(await warnings({ ...running, more: { ours: undefined } })).toEqual([
      expect.stringMatching(/^AIRGAP_IMAGES_VERSION airgap_dir DIR has no images of k3s v1\.33\.4/),
    ]);
  });

  it('are of the version whose checksums list them', async () => {
    const line = `${sha256(before)}  ${own}\n`;
    put({ [own]: before, [`${old}/sha256sum-amd64.txt`]: line });
    expect(await warnings()).toEqual([expect.stringContaining(`is the archive of ${old}, but`)]);
    put({ 'sha256sum-amd64.txt': `${sha256(binary)}  k3s\n${line}` });
    expect(await warnings(running)).toEqual([]);
  });
});

it('an upgrade through several versions checks the files of all before the first', async () => {
  const last = 'v1.34.1+k3s1';
  const upgrade: Node = { version: old, inputs: { upgrade_versions: [old, release, last] } };
  expect(await decide(upgrade)).toMatchObject({
    verdict: 'refuse',
    because: expect.stringContaining(`with ${last}, which this upgrade installs later: k3s is ${release}`),
  });
  put({ [`${last}/k3s`]: program(machines.amd64, last), [`${last}/${own}`]: lfsPointer });
  expect(await decide(upgrade)).toMatchObject({
    code: 'AIRGAP_ARCHIVE',
    because: expect.stringContaining(`${last}/${own}: it is a Git LFS pointer`),
  });
  expect(await warnings({ version: old })).toEqual([]);
  put({ [`${last}/${own}`]: gzipSync(k3sImages(last)) });
  expect(await warnings(upgrade)).toEqual([]);
});

describe('another file', () => {
  const policy = 'k3s-selinux-1.6-1.el9.noarch.rpm';
  const enforcing: Node = { observed: { selinux: { mode: 'enforcing', installed: [] } } };
  beforeEach(() => put({ [policy]: rpm, 'charts/shop-1.0.0.tgz': packedChart('shop') }));

  it.each<[string, string, Buffer | string]>([
    ...['k3s', 'k3s-install.sh', policy, 'charts/shop-1.0.0.tgz'].map((name): [string, string, string] => [
      name,
      'it is a Git LFS pointer',
      lfsPointer,
    ]),
    ['k3s', 'it is truncated', readFileSync('/bin/sh').subarray(0, 20_000)],
    [policy, 'it is truncated', rpm.subarray(0, -1)],
    [policy, 'its header does not match its digest', changed(rpm, 'One small file')],
    ['charts/shop-1.0.0.tgz', 'it is not a valid .tgz archive', packedChart('shop').subarray(0, -9)],
  ])('%s is refused: %s', async (name, because, content) => {
    expect(await warnings(enforcing)).toEqual([]);
    put({ [name]: content });
    await isRefusedByAll(name, because, enforcing);
  });

  it('does not matter to a node that would not get it', async () => {
    put({ k3s: lfsPointer, [policy]: lfsPointer, 'charts/shop-1.0.0.tgz': lfsPointer });
    const charts = new Map([['shop-1.0.0.tgz', sha256(lfsPointer)]]);
    expect(await warnings({ version: release, observed: { charts } })).toEqual([]);
  });
});

describe('an image that is in an archive', () => {
  const pod = (container: object, list = 'containers'): object => ({ spec: { [list]: [container] } });
  const pulled = async (kind: string, body: object, vars = {}): Promise<string | undefined> => {
    put({
      'a.tar': imageArchive(web, { name: 'example.org/panel:latest' }),
      'manifests/app.yaml': JSON.stringify({ apiVersion: 'v1', kind, metadata: { name: 'app' }, ...body }),
    });
    return (await warnings({ vars }))
      .find((text) => text.startsWith('AIRGAP_PULL_POLICY'))
      ?.split(' has: ')[1];
  };
  const always = { image: web.name, imagePullPolicy: 'Always' };
  const asWritten = 'app.yaml uses example.org/web:1 with imagePullPolicy: Always';
  const byDefault =
    'app.yaml uses example.org/panel:latest with imagePullPolicy: Always, the default for latest or no tag';
  const untagged = { image: 'example.org/panel' };

  it.each<[string, object, string | undefined]>([
    ['Deployment', { spec: { template: pod(always) } }, asWritten],
    ['Pod', pod({ image: 'example.org/panel:latest' }), byDefault],
    [
      'CronJob',
      { spec: { jobTemplate: { spec: { template: pod(untagged, 'initContainers') } } } },
      byDefault,
    ],
    ['Pod', pod({ image: { reference: 'example.org/panel' } }, 'volumes'), byDefault],
    ['Prometheus', { spec: always }, asWritten],
    ['Prometheus', { spec: untagged }, undefined],
    ['Pod', pod({ image: web.name }), undefined],
    ['Pod', pod({ ...untagged, imagePullPolicy: 'IfNotPresent' }), undefined],
    ['Pod', pod({ image: 'example.org/absent' }), undefined],
  ])('is named if the kubelet pulls it: %s %j', async (kind, body, expected) => {
    expect(await pulled(kind, body)).toBe(expected);
  });

  it('may be pulled from a registry that nodes reach', async () => {
    const registries_config_yaml = 'mirrors: {example.org: {endpoint: ["https://mirror.example.org"]}}';
    expect(await pulled('Pod', pod(always), { registries_config_yaml })).toBeUndefined();
  });

  it('is named for a rendered chart', async () => {
    put({ 'a.tar': imageArchive(web), 'charts/shop-1.0.0.tgz': packedChart('shop') });
    mkdirSync(join(folder, '.bin'));
    const rendered = JSON.stringify({ kind: 'Pod', ...pod(always) });
    writeFileSync(join(folder, '.bin/helm'), `#!/bin/sh\necho '${rendered}'\n`, { mode: 0o755 });
    vi.stubEnv('PATH', `${join(folder, '.bin')}:${process.env.PATH}`);
    const charts = [{ name: 'shop', repository: 'https://charts.example.org', chart: 'shop' }];
    expect(await warnings({ vars: { charts } })).toEqual([
      expect.stringContaining('the chart shop uses example.org/web:1'),
    ]);
  });
});
