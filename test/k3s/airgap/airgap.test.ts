import { describe, expect, it } from 'vitest';
import { subjectOf } from '../../../src/core/declare-error.ts';
import { problemOf } from '../../../src/engine/step.ts';
import { k3sAirgapStep } from '../../../src/k3s/airgap/airgap.ts';
import type { ClusterNeeds, DesiredImage } from '../../../src/k3s/airgap/desired-images.ts';
import type { ArchiveContent } from '../../../src/k3s/airgap/facts/archived-images.ts';
import { k3sImagesStep } from '../../../src/k3s/airgap/images.ts';
import { k3sPolicyBootStep } from '../../../src/k3s/airgap/policy-boot.ts';
import { k3sAirgapSelinuxStep } from '../../../src/k3s/airgap/selinux.ts';
import type { AirgapBundle } from '../../../src/k3s/facts/airgap-bundle.ts';
import type { AirgapFile } from '../../../src/k3s/facts/airgap-folder.ts';
import type { InspectedFile } from '../../../src/k3s/facts/airgap-inspection.ts';
import type { ImageArchive } from '../../../src/k3s/facts/images.ts';
import { mustParseVersion, parseVersion } from '../../../src/k3s/rules/version.ts';
import { disk, runningWithDefaults, spaceOn } from '../disk/space-fixtures.ts';
import { actionsIn, decided, nodesOf, phraseOf, scriptsIn, settled } from '../rules/inventory-of.ts';

const release = 'v1.33.4+k3s1';
const file = (name: string, sizeBytes = 1): AirgapFile => ({ name, path: `/srv/airgap/${name}`, sizeBytes });
const sumOf = (name: string): string => `sum of ${name}`;

/** A folder in which each file matches its name, except for the changes in `more`. */
function inspected(
  folder: readonly AirgapFile[],
  more: Readonly<Record<string, Partial<InspectedFile>>> = {},
  bundle?: AirgapBundle,
) {
  const files = folder.map(({ name }): [string, InspectedFile] => {
    const base = name.slice(name.lastIndexOf('/') + 1);
    const machine = ({ k3s: 'amd64', 'k3s-arm64': 'arm64', 'k3s-armhf': 'arm' } as const)[base];
    const program = machine === undefined ? {} : { machine, releases: [release] };
    return [name, { sha256: sumOf(name), ...program, ...more[name] }];
  });
  return { bundle, files: new Map(files) };
}

/** Archives with the pause image, or the given ones, for the architecture in their name or for all. */
function contentsIn(
  folder: readonly AirgapFile[],
  images: ReadonlyMap<string, ReadonlySet<string>> = new Map(),
): Map<string, ArchiveContent> {
  return new Map(
    folder.map(({ name, sizeBytes }) => {
      const arch = /-(amd64|arm64|arm)\./.exec(name)?.[1];
      const platforms = [arch === undefined ? 'any' : `linux/${arch}`];
      const names = [...(images.get(name) ?? ['docker.io/rancher/mirrored-pause:3.6'])];
      return [
        name,
        { images: names.map((each) => ({ names: [each], platforms })), unpackedBytes: 3 * sizeBytes },
      ];
    }),
  );
}

describe('the images of an airgap folder', () => {
  const nodes = { vars: { airgap_dir: '/srv/airgap' } };
  const folder = [
    'images/site.tar.zst',
    'k3s',
    'k3s-airgap-images-amd64.tar.gz',
    'k3s-airgap-images-amd64.tar.zst',
    'k3s-airgap-images-arm.tar.zst',
    'k3s-airgap-images-arm64.tar.zst',
    'notes.txt',
    'own.tar.gz',
    'v1.34.1+k3s1/k3s-airgap-images-amd64.tar.zst',
    'v1.34.1+k3s1/new.tar',
  ].map((name) => file(name));
  const there = (...names: string[]) =>
    new Map(
      names.map((name) => [
        name.replace('images/', ''),
        { sizeBytes: 1, sha256: sumOf(name), ours: true as const },
      ]),
    );
  const observed = (archives: ReadonlyMap<string, unknown>, machine = 'x86_64', desired = release) => ({
    installed: { machine, version: undefined },
    wanted: mustParseVersion(desired),
    folder,
    inspection: inspected(folder),
    contents: contentsIn(folder),
    archives,
  });
  const amd64 = ['k3s-airgap-images-amd64.tar.zst', 'own.tar.gz', 'images/site.tar.zst'];

  it('stay if they are right, and are not sent without the folder', async () => {
    expect(decided(k3sImagesStep, observed(there(...amd64)), (await nodesOf(nodes))('s1')).verdict).toBe(
      'unchanged',
    );
    const none = { ...observed(there()), folder: [], inspection: inspected([]) };
    expect(decided(k3sImagesStep, none, (await nodesOf())('s1')).verdict).toBe('unchanged');
  });

  it.each<[string, string, string[], string[]]>([
    ['each archive once, in its smallest form', 'x86_64', [], amd64],
    ['what is missing', 'x86_64', ['own.tar.gz', 'images/site.tar.zst'], ['k3s-airgap-images-amd64.tar.zst']],
    [
      'those of the machine',
      'aarch64',
      [],
      ['k3s-airgap-images-arm64.tar.zst', 'own.tar.gz', 'images/site.tar.zst'],
    ],
    [
      'those of a smaller machine',
      'armv7l',
      [],
      ['k3s-airgap-images-arm.tar.zst', 'own.tar.gz', 'images/site.tar.zst'],
    ],
  ])('are sent: %s', async (_name, machine, names, sent) => {
    const host = (await nodesOf(nodes))('s1');
    const plan = decided(k3sImagesStep, observed(there(...names), machine), host);
    expect(actionsIn(plan).slice(1, -1).sort()).toEqual(
      sent.map((name) => `send /var/lib/rancher/k3s/agent/images/${name.replace('images/', '')}`).sort(),
    );
    expect(phraseOf(k3sImagesStep, plan)).toBe('uploaded the container images');
    expect(settled(k3sImagesStep, observed(there(...names), machine), host).verdict).toBe('unchanged');
  });

  it('are those of the wanted release if the folder has several', async () => {
    const plan = decided(
      k3sImagesStep,
      observed(there(...amd64), 'x86_64', 'v1.34.1+k3s1'),
      (await nodesOf(nodes))('s1'),
    );
    const sources =
      plan.verdict === 'change'
        ? plan.actions.flatMap((action) =>
            action.kind === 'upload' && action.source.from === 'file' ? [action.source.path] : [],
          )
        : [];
    expect(sources.sort()).toEqual([
      '/srv/airgap/v1.34.1+k3s1/k3s-airgap-images-amd64.tar.zst',
      '/srv/airgap/v1.34.1+k3s1/new.tar',
    ]);
  });

  it.each([
    ['unless that is off', {}, true],
    ['not where it is off, which YAML reads as false', { airgap_spread: false }, false],
    ['not where it is off', { airgap_spread: 'off' }, false],
    ['where it is auto', { airgap_spread: 'auto' }, true],
  ])('are handed on from node to node: %s', async (_when, vars, isSpread) => {
    const host = (await nodesOf({ vars: { ...nodes.vars, ...vars } }))('s1');
    const plan = decided(k3sImagesStep, observed(there()), host);
    const uploads = plan.verdict === 'change' ? plan.actions.filter(({ kind }) => kind === 'upload') : [];
    expect(uploads.map((upload) => 'spread' in upload)).toEqual(amd64.map(() => isSpread));
  });

  it('are removed if fleet sent them and the folder no longer has them; others stay', async () => {
    const archives = new Map<string, ImageArchive>([
      ...there(...amd64, 'gone.tar'),
      ['theirs.tar', { sizeBytes: 1, sha256: 'other' }],
    ]);
    const plan = decided(k3sImagesStep, observed(archives), (await nodesOf(nodes))('s1'));
    expect(actionsIn(plan)).toEqual([
      'make /var/lib/rancher/k3s/agent/images',
      'remove /var/lib/rancher/k3s/agent/images/gone.tar',
      `record which archives are fleet's`,
    ]);
    expect(scriptsIn(plan)).not.toMatch(/theirs|gone/);
    expect(phraseOf(k3sImagesStep, plan)).toBe('removed obsolete image archives');
  });

  it('are sent again if one differs', async () => {
    const damaged = new Map<string, ImageArchive>([
      ...there(...amd64),
      ['k3s-airgap-images-amd64.tar.zst', { sizeBytes: 1, sha256: 'other' }],
    ]);
    expect(actionsIn(decided(k3sImagesStep, observed(damaged), (await nodesOf(nodes))('s1')))).toHaveLength(
      3,
    );
  });
});

const rocky = { id: 'rocky', like: ['rhel', 'centos', 'fedora'], version: '9.4', prettyName: 'Rocky 9.4' };

describe('the check of an airgap folder before anything is sent', () => {
  const names = ['k3s', 'k3s-airgap-images-amd64.tar.zst', 'k3s-install.sh'];
  const bundle: AirgapBundle = {
    format: 1,
    madeAt: '2026-01-01T00:00:00.000Z',
    origin: 'https://example.org',
    versions: [release],
    architectures: ['amd64'],
    files: [],
  };

  interface Case {
    readonly names?: readonly string[];
    readonly more?: Readonly<Record<string, Partial<InspectedFile>>>;
    readonly bundle?: AirgapBundle;
    readonly machine?: string;
    readonly version?: string;
    readonly wanted?: string;
    readonly archives?: ReadonlyMap<string, unknown>;
    readonly freeKiB?: number;
    readonly selinux?: unknown;
    readonly os?: object;
    readonly inputs?: object;
    readonly vars?: Readonly<Record<string, unknown>>;
    readonly bytes?: number;
    readonly needs?: Partial<ClusterNeeds> & { readonly archives?: ReadonlyMap<string, ReadonlySet<string>> };
    readonly contents?: Readonly<Record<string, ArchiveContent>>;
    /** Whether the servers have k3s. */
    readonly runs?: true;
    /** Charts in whose place the cluster has something else. */
    readonly served?: readonly string[];
  }

  async function checked(given: Case) {
    const folder = (given.names ?? names).map((name) => file(name, given.bytes));
    const observed = {
      installed: {
        machine: given.machine ?? 'x86_64',
        version: given.version === undefined ? undefined : parseVersion(given.version),
      },
      wanted: mustParseVersion(given.wanted ?? release),
      folder,
      inspection: inspected(folder, given.more, given.bundle),
      contents: new Map([
        ...contentsIn(folder, given.needs?.archives),
        ...Object.entries(given.contents ?? {}),
      ]),
      archives: given.archives ?? new Map(),
      sinceBackup: new Map(),
      charts: new Map(),
      space: spaceOn(disk(1024 * (given.freeKiB ?? 1e9), { sizeBytes: 32e9 })),
      ...runningWithDefaults,
      selinux: given.selinux ?? { mode: 'disabled', installed: [] },
      facts: { os: { ...rocky, ...given.os } },
      needs: { images: [], missingCharts: [], unknown: [], online: [], ...given.needs },
      servers: new Map([['s1', { machine: 'x86_64', version: given.runs && parseVersion(release) }]]),
      served: new Map([['s1', given.served]]),
    };
    const host = (
      await nodesOf({ vars: { airgap_dir: '/srv/airgap', ...given.vars }, inputs: given.inputs })
    )('s1');
    return decided(k3sAirgapStep, observed, host);
  }

  it('images that fit, but would start evictions, are refused', async () => {
    expect(await checked({ bytes: 1e9, freeKiB: 5e6 })).toMatchObject({
      code: 'EVICTION_THRESHOLD',
      because: expect.stringContaining('with the container images'),
    });
  });

  it.each<[string, Case]>([
    ['has all', {}],
    [
      'without a policy for Debian, which has none',
      { selinux: { mode: 'enforcing', installed: [] }, os: { id: 'debian', like: [] } },
    ],
    ['of a bundle', { bundle }],
    [
      'for arm64',
      { machine: 'aarch64', names: ['k3s-arm64', 'k3s-airgap-images-arm64.tar.zst', 'k3s-install.sh'] },
    ],
    [
      'for armv7',
      { machine: 'armv7l', names: ['k3s-armhf', 'k3s-airgap-images-arm.tar.zst', 'k3s-install.sh'] },
    ],
    ['without images of its own, where nodes have a registry', { names: ['k3s', 'k3s-install.sh'] }],
    [
      'with a foreign architecture only, where the site has a registry',
      {
        names: ['k3s', 'k3s-install.sh', 'k3s-airgap-images-arm64.tar.zst'],
        vars: { registries_config_yaml: 'mirrors: {}' },
      },
    ],
    [
      'without binary and script, where the node has the release',
      { names: [names[1] ?? ''], version: release },
    ],
    [
      'without script, where the inventory names one',
      { names: names.slice(0, 2), vars: { k3s_install_script: '/x' } },
    ],
    ['whose binary names no release', { more: { k3s: { releases: [] } } }],
    ['whose binary is a script', { more: { k3s: { machine: 'any', releases: [] } } }],
    [
      'with the policy, for a node that enforces',
      {
        names: [...names, 'k3s-selinux-1.6-1.el9.noarch.rpm'],
        selinux: { mode: 'enforcing', installed: [] },
      },
    ],
    [
      'for a node that enforces and has the policy',
      { selinux: { mode: 'enforcing', installed: ['k3s-selinux'] } },
    ],
    [
      'for a node that is nearly full and has the archives',
      {
        version: release,
        bytes: 1e9,
        freeKiB: 10,
        archives: new Map([
          ['k3s-airgap-images-amd64.tar.zst', { sha256: sumOf('k3s-airgap-images-amd64.tar.zst') }],
        ]),
      },
    ],
  ])('%s will do', async (_name, given) => {
    expect(await checked(given)).toMatchObject({ verdict: 'unchanged' });
  });

  it.each<[string, Case, RegExp]>([
    ['lacks the binary', { names: names.slice(1) }, /: k3s, the binary for amd64, is missing$/],
    [
      'lacks that of another architecture',
      { machine: 'aarch64' },
      /k3s-arm64, the binary for arm64, is missing; k3s-airgap-images-arm64.*missing$/,
    ],
    [
      'has those of arm64 for an armv7',
      { machine: 'armv7l', names: ['k3s-arm64', 'k3s-airgap-images-arm64.tar.zst', 'k3s-install.sh'] },
      /k3s-armhf, the binary for arm, is missing; k3s-airgap-images-arm\.tar\.zst, the images for arm, is missing$/,
    ],
    [
      'lacks the images',
      { names: ['k3s', 'k3s-install.sh', 'k3s-airgap-images-arm64.tar.zst'] },
      /k3s-airgap-images-amd64\.tar\.zst, the images for amd64, is missing/,
    ],
    [
      'lacks the install script',
      { names: names.slice(0, 2) },
      /k3s-install\.sh, the install script, is missing/,
    ],
    [
      'lacks the policy',
      { selinux: { mode: 'enforcing', installed: ['container-selinux'] } },
      /k3s-selinux-\*\.rpm for Rocky 9\.4 is missing/,
    ],
    [
      'has the policy of another system',
      {
        names: [...names, 'k3s-selinux-1.6-1.el8.noarch.rpm'],
        selinux: { mode: 'enforcing', installed: [] },
      },
      /k3s-selinux-\*\.rpm for Rocky 9\.4 is missing/,
    ],
    [
      'has the policy, for a node whose packages take a reboot',
      {
        names: [...names, 'k3s-selinux-1.6-1.el9.noarch.rpm'],
        selinux: { mode: 'enforcing', installed: [], isTransactional: true },
      },
      /its root file system is read-only, so that k3s' SELinux policy needs a reboot, but allow_reboot is not set$/,
    ],
    [
      'is a bundle for another version',
      { bundle, wanted: 'v1.34.1+k3s1' },
      /it lacks v1\.34\.1\+k3s1, and has v1\.33\.4\+k3s1$/,
    ],
    [
      'has another version under the name',
      { more: { k3s: { releases: ['v1.32.1+k3s1'] } } },
      /k3s is v1\.32\.1\+k3s1, not v1\.33\.4\+k3s1/,
    ],
    [
      'has a program for another processor',
      { more: { k3s: { machine: 'arm64' } } },
      /k3s is an executable for arm64, not for amd64/,
    ],
    [
      'has an error page under the name',
      { names: [...names.slice(1), 'k3s-amd64'], more: { 'k3s-amd64': {} } },
      /k3s-amd64 is not an executable/,
    ],
    [
      'was tampered with',
      { more: { 'k3s-airgap-images-amd64.tar.zst': { published: { sha256: 'abc', by: 'bundle.json' } } } },
      /k3s-airgap-images-amd64\.tar\.zst has sha256 sum of .*, but bundle\.json says abc/,
    ],
    [
      'had something slipped in',
      { bundle, names: [...names, `${release}/evil.tar`] },
      /evil\.tar is not listed in the bundle/,
    ],
    [
      'had a package slipped in for a node with SELinux',
      {
        bundle,
        names: [...names, 'selinux/el9/k3s-selinux-9-1.el9.noarch.rpm'],
        selinux: { mode: 'enforcing', installed: [] },
      },
      /selinux\/el9\/k3s-selinux-9.*rpm is not listed in the bundle/,
    ],
    [
      'had a chart exchanged',
      {
        names: [...names, 'charts/a-1.tgz'],
        more: { 'charts/a-1.tgz': { published: { sha256: 'abc', by: 'bundle.json' } } },
      },
      /charts\/a-1\.tgz has sha256 sum of .*, but bundle\.json says abc/,
    ],
    [
      'does not fit',
      { bytes: 1e9, freeKiB: 500_000 },
      /images in them need 3815 MiB in \/var\/lib\/rancher\/k3s\/agent\/images, and 488 MiB are free$/,
    ],
    ['is for no such machine', { machine: 'riscv64' }, /not published for riscv64/],
  ])('that %s is refused, naming file and node', async (_name, given, because) => {
    const plan = await checked(given);
    expect(plan).toMatchObject({ verdict: 'refuse', because: expect.stringMatching(because) });
    if (given.machine !== 'riscv64')
      expect(plan.because).toMatch(/^airgap_dir \/srv\/airgap cannot serve s1: /);
  });

  it.each<[string, Case, string | undefined]>([
    ['another bundle', { bundle, wanted: 'v1.34.1+k3s1' }, 'v1.34.1+k3s1'],
    ['another binary', { more: { k3s: { releases: ['v1.32.1+k3s1'] } } }, release],
    ['a later version', { bundle, inputs: { upgrade_versions: [release, 'v1.34.1+k3s1'] } }, 'v1.34.1+k3s1'],
    ['a full disk', { bytes: 1e9, freeKiB: 500_000 }, undefined],
  ])('blames the version, or not, for %s', async (_name, given, version) => {
    const plan = await checked(given);
    if (plan.verdict !== 'refuse') throw new Error(plan.because);
    expect([plan.code, subjectOf(problemOf(plan))?.version]).toEqual(['REFUSED', version]);
  });

  const pull = (options: string): string =>
    `on a machine with internet access: fleet airgap pull ${options} --out /srv/airgap`;
  const orChoose = '\nOr choose a version that airgap_dir has.';
  const versions = ['v1.33.10+k3s1', 'v1.33.9+k3s1'].map((version) => `${version}/k3s`);

  it.each<[string, Case, string, string]>([
    [
      'subdirectories of other versions',
      { names: [...versions, 'k3s-install.sh'] },
      `it lacks ${release}, and has v1.33.9+k3s1 and v1.33.10+k3s1`,
      `Add ${release} ${pull(`--version v1.33.9+k3s1,v1.33.10+k3s1,${release} --arch amd64`)}${orChoose}`,
    ],
    [
      'a bundle of another version',
      { bundle, wanted: 'v1.34.1+k3s1' },
      `it lacks v1.34.1+k3s1, and has ${release}`,
      `Add v1.34.1+k3s1 ${pull('--version v1.34.1+k3s1 --arch amd64')}${orChoose}`,
    ],
    [
      'a bundle without a later version',
      { bundle, inputs: { upgrade_versions: [release, 'v1.34.1+k3s1'] } },
      `it lacks v1.34.1+k3s1, and has ${release}`,
      `Add v1.34.1+k3s1 ${pull('--version v1.34.1+k3s1 --arch amd64')}`,
    ],
    [
      'another architecture',
      { machine: 'aarch64' },
      'it has k3s only for amd64: k3s-arm64, the binary for arm64, is missing',
      `Add arm64 ${pull(`--version ${release} --arch amd64,arm64`)}`,
    ],
    [
      'no files',
      { names: [] },
      'is missing',
      `Fill the empty directory ${pull(`--version ${release} --arch amd64`)}`,
    ],
    [
      'no SELinux policy',
      { selinux: { mode: 'enforcing', installed: [] } },
      'is missing',
      `Download the missing or damaged files ${pull(`--version ${release} --arch amd64 --selinux el9`)}`,
    ],
    ['a full disk', { bytes: 1e9, freeKiB: 500_000 }, 'are free', 'Free disk space on s1.'],
  ])('has a fix that fits %s', async (_name, given, because, fix) => {
    expect(await checked(given)).toMatchObject({ because: expect.stringContaining(because), fix });
  });

  it('refuses archives that k3s would ignore, unless another form is there', async () => {
    const ignored = await checked({ names: [...names, 'images/our site.tar.xz', 'images/x-arm64.tar.xz'] });
    expect(ignored).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining('cannot import images/our site.tar.xz of'),
      fix: "Unpack on this machine: xz -d '/srv/airgap/images/our site.tar.xz'",
    });
    const both = await checked({ names: [...names, 'images/site.tar.xz', 'images/site.tbz'] });
    expect(both.verdict).toBe('unchanged');
  });

  describe('with charts and manifests', () => {
    const archives = new Map([
      ['images/web-amd64.tar', new Set(['docker.io/shop/web:2'])],
      ['images/web-arm64.tar', new Set(['docker.io/shop/web:2', 'quay.io/shop/arm:1'])],
    ]);
    const all = [
      ...names,
      'k3s-arm64',
      'k3s-airgap-images-arm64.tar.zst',
      'images/web-amd64.tar',
      'images/web-arm64.tar',
    ];
    const desired = (from: DesiredImage['from'], name: string, isSure = true): DesiredImage => ({
      name,
      isSure,
      from,
      by: from === 'chart' ? 'the chart shop' : 'app.yaml',
      chart: from === 'chart' ? 'shop' : undefined,
    });
    const needs = {
      archives,
      images: [desired('chart', 'docker.io/shop/web:2'), desired('chart', 'quay.io/shop/api:1')],
    };

    it('names the images that are missing for the node, and the command that fetches them', async () => {
      const plan = await checked({ names: all, needs });
      expect(plan).toMatchObject({
        verdict: 'refuse',
        because:
          'airgap_dir /srv/airgap cannot serve s1: the chart shop needs the image quay.io/shop/api:1 for amd64',
        fix: expect.stringMatching(
          /: fleet airgap pull -i \S+inventory\.yml'? --out \/srv\/airgap\. If nodes/,
        ),
      });
      expect((await checked({ names: all, needs, machine: 'aarch64' })).because).toContain(' for arm64');
    });

    it('accepts an image that is only there for other architectures', async () => {
      const images = [desired('chart', 'quay.io/shop/arm:1')];
      expect(await checked({ names: all, needs: { archives, images } })).toEqual({
        verdict: 'unchanged',
        because: expect.stringContaining('quay.io/shop/arm:1, which is missing for amd64'),
      });
    });

    it.each([
      ['a mirror', 'mirrors: {quay.io: {endpoint: ["https://mirror.example.org"]}}', 'unchanged'],
      [
        'a mirror of all registries',
        'mirrors: {"*": {endpoint: ["https://mirror.example.org"]}}',
        'unchanged',
      ],
      ['a login', 'configs: {quay.io: {auth: {username: a, password: b}}}', 'unchanged'],
      ['another mirror', 'mirrors: {docker.io: {endpoint: ["https://mirror.example.org"]}}', 'refuse'],
      ['no address, only sharing between nodes', 'mirrors: {quay.io: {}}', 'refuse'],
    ])('leaves images to a registry with %s', async (_what, registries_config_yaml, verdict) => {
      expect(await checked({ names: all, needs, vars: { registries_config_yaml } })).toMatchObject({
        verdict,
      });
    });

    it('only warns of images of manifests, which nodes may have, and of those that pods may never need', async () => {
      const images = [desired('manifest', 'quay.io/shop/api:1')];
      const warned = {
        verdict: 'unchanged',
        warning: {
          code: 'AIRGAP_IMAGES',
          message: expect.stringContaining('needs the image quay.io/shop/api:1'),
        },
      };
      expect(await checked({ names: all, needs: { archives, images } })).toMatchObject(warned);
      const unsure = [desired('chart', 'quay.io/shop/api:1', false)];
      expect(await checked({ names: all, needs: { archives, images: unsure } })).toMatchObject(warned);
      expect(await checked({ names: all, needs, runs: true })).toMatchObject({ verdict: 'refuse' });
    });

    it('asks for no chart in whose place the cluster has something else', async () => {
      const missingCharts = [{ name: 'shop-settings', shown: 'shop-settings 1.0.0' }];
      const wants = { names: all, needs: { ...needs, missingCharts } };
      expect(await checked(wants)).toMatchObject({ verdict: 'refuse' });
      expect(await checked({ ...wants, served: ['blog'] })).toMatchObject({ verdict: 'refuse' });
      expect(await checked({ ...wants, served: ['shop'] })).toMatchObject({ verdict: 'unchanged' });
    });

    it('refuses nothing for an archive that the node has and fleet cannot read, and says which charts are not known', async () => {
      const unread = await checked({
        names: all,
        needs,
        contents: { 'images/web-amd64.tar': { images: [], unpackedBytes: 0, problem: 'it is empty' } },
        archives: new Map([['web-amd64.tar', { sha256: sumOf('images/web-amd64.tar') }]]),
      });
      expect(unread).toMatchObject({
        verdict: 'unchanged',
        because: expect.stringContaining('cannot read the names'),
      });
      const unknown = [{ by: 'the chart shop', because: 'there is no Helm on this machine' }];
      const said = expect.stringContaining('the chart shop are unknown: there is no Helm');
      expect(await checked({ names: all, needs: { archives, unknown } })).toMatchObject({
        warning: { message: said },
      });
      // The images of a cluster that runs are where they are needed.
      expect(await checked({ names: all, needs: { archives, unknown }, runs: true })).toEqual({
        verdict: 'unchanged',
        because: said,
      });
    });

    it('refuses charts that the folder does not have', async () => {
      expect(
        await checked({ needs: { missingCharts: [{ name: 'shop', shown: 'shop 1.4.0' }] } }),
      ).toMatchObject({
        verdict: 'refuse',
        because: 'airgap_dir /srv/airgap cannot serve s1: the chart shop 1.4.0 is missing',
      });
    });
  });

  it('refuses conflicting manifests', async () => {
    for (const [manifest, vars] of [
      ['traefik.yaml', {}],
      ['app.b.yaml', { extra_manifests: ['manifests/app.a.yaml'] }],
    ] as const) {
      expect(await checked({ names: [...names, `manifests/${manifest}`], vars })).toMatchObject({
        verdict: 'refuse',
        code: 'MANIFEST_NAME',
      });
    }
  });
});

describe('the packages of k3s’ SELinux policy in a folder', () => {
  const names = [
    'RPM-GPG-KEY-rancher',
    'container-selinux-2.229-1.el9.noarch.rpm',
    'k3s-selinux-1.6-1.el8.noarch.rpm',
    'k3s-selinux-1.6-1.el9.noarch.rpm',
    'k3s-selinux-1.6-1.slemicro.noarch.rpm',
    'site-ca.noarch.rpm',
  ];
  const sle = { id: 'sle-micro', like: ['suse'], version: '6.0', prettyName: 'SLE Micro 6.0' };
  const plan = async (
    mode: string,
    os: object,
    files: readonly string[] = names,
    installed: readonly string[] = [],
    more: { policy?: object; paths?: readonly string[]; args?: object } = {},
  ) =>
    decided(
      k3sAirgapSelinuxStep,
      {
        policy: { mode, installed, ...more.policy },
        runsK3s: more.paths?.includes('/usr/local/bin/k3s') === true,
        facts: { os },
        folder: files.map((name) => file(name)),
      },
      (await nodesOf({ vars: { airgap_dir: '/srv/airgap' } }))('s1'),
      more.args,
    );
  const sent = (shown: readonly string[]): readonly string[] =>
    shown
      .filter((text) => text.startsWith('send '))
      .map((text) => text.replace('send /run/fleet/airgap-rpms/', ''));

  it.each([
    ['rocky', rocky, ['container-selinux-2.229-1.el9.noarch.rpm', 'k3s-selinux-1.6-1.el9.noarch.rpm']],
    ['SLE Micro', sle, ['k3s-selinux-1.6-1.slemicro.noarch.rpm']],
    [
      'Rocky 10, which takes the policy for el9',
      { ...rocky, version: '10.0' },
      ['k3s-selinux-1.6-1.el9.noarch.rpm'],
    ],
    [
      'Fedora, which takes the policy for el8',
      { id: 'fedora', like: [], version: '42', prettyName: 'Fedora 42' },
      ['k3s-selinux-1.6-1.el8.noarch.rpm'],
    ],
  ])('are those for %s, in one transaction', async (_name, os, packages) => {
    const shown = actionsIn(await plan('enforcing', os));
    expect(sent(shown)).toEqual([...packages, 'site-ca.noarch.rpm', '0.key']);
    expect(shown.at(-1)).toContain('signatures checked');
  });

  it('are those of a bundle for the system, with its keys', async () => {
    const bundled = [
      'k3s-selinux-1.5-1.el9.noarch.rpm',
      'selinux/el9/RPM-GPG-KEY-1.asc',
      'selinux/el9/container-selinux-2.232.1-1.noarch.rpm',
      'selinux/el9/k3s-selinux-1.6-1.el9.noarch.rpm',
      'selinux/slemicro/RPM-GPG-KEY-1.asc',
      'selinux/slemicro/k3s-selinux-1.6-1.slemicro.noarch.rpm',
    ];
    const base = (names: readonly string[]): readonly string[] =>
      names.map((name) => name.split('/').at(-1) ?? '');
    expect(sent(actionsIn(await plan('enforcing', rocky, bundled)))).toEqual([
      ...base(bundled.slice(2, 4)),
      '0.key',
    ]);
    expect(sent(actionsIn(await plan('enforcing', sle, bundled)))).toEqual([
      ...base(bundled.slice(5)),
      '0.key',
    ]);
  });

  it('are reported as unverified without a key', async () => {
    expect(actionsIn(await plan('enforcing', rocky, names.slice(1))).at(-1)).toContain(
      'signatures not checked',
    );
  });

  it.each([
    ['where SELinux is off', 'disabled', rocky, names, [], 'unchanged'],
    ['where the policy is there', 'enforcing', rocky, names, ['k3s-selinux'], 'unchanged'],
    ['where none is for the system and nothing is enforced', 'permissive', rocky, [], [], 'unchanged'],
    ['where none is for the system', 'enforcing', { ...rocky, version: '7.9' }, names, [], 'refuse'],
  ])('are not installed %s', async (_name, mode, os, files, installed, verdict) => {
    expect((await plan(mode, os, files, installed)).verdict).toBe(verdict);
  });

  describe('on a read-only root file system', () => {
    const onSle = (policy: object, paths: readonly string[], args: object, mode = 'enforcing') =>
      plan(mode, sle, names, [], { policy: { isTransactional: true, ...policy }, paths, args });
    const allowed = { allow_reboot: true };
    const k3s = ['/usr/local/bin/k3s'];
    const brought = [
      'make /var/cache/fleet-airgap-rpms',
      ...['k3s-selinux-1.6-1.slemicro.noarch.rpm', 'site-ca.noarch.rpm', '0.key'].map(
        (name) => `send /var/cache/fleet-airgap-rpms/${name}`,
      ),
      'install k3s-selinux-1.6-1.slemicro.noarch.rpm, site-ca.noarch.rpm (signatures checked)',
    ];

    it.each<[string, object, readonly string[], readonly string[]]>([
      ['a new host gets them and is rebooted', {}, [], [...brought, 'reboot']],
      ['a host that runs k3s gets them', {}, k3s, brought],
      ['a new host that has them waiting is rebooted', { isInNextBoot: true }, [], ['reboot']],
    ])('%s', async (_name, policy, paths, expected) => {
      expect(actionsIn(await onSle(policy, paths, allowed))).toEqual(expected);
    });

    it.each<[string, object, readonly string[]]>([
      ['installed the SELinux policy of k3s and rebooted', {}, []],
      ['installed the SELinux policy of k3s', {}, k3s],
      ['rebooted to activate the SELinux policy of k3s', { isInNextBoot: true }, []],
    ])('the summary is: %s', async (phrase, policy, paths) => {
      expect(phraseOf(k3sAirgapSelinuxStep, await onSle(policy, paths, allowed))).toBe(phrase);
    });

    it('a host that runs k3s waits for its turn to reboot', async () => {
      expect(await onSle({ isInNextBoot: true }, k3s, allowed)).toMatchObject({
        verdict: 'unchanged',
        because: expect.stringMatching(/when it is its turn/),
      });
    });

    it.each(['enforcing', 'permissive'])('nothing is rebooted without permission: %s', async (mode) => {
      expect((await onSle({}, [], {}, mode)).verdict).toBe(mode === 'enforcing' ? 'refuse' : 'unchanged');
      expect((await onSle({ isInNextBoot: true }, [], {}, mode)).verdict).toBe(
        mode === 'enforcing' ? 'refuse' : 'unchanged',
      );
    });

    it.each<[string, object, object, string]>([
      ['nothing waits', {}, allowed, 'unchanged'],
      ['the policy waits', { isInNextBoot: true }, allowed, 'change'],
      ['the policy waits, and no reboot is allowed', { isInNextBoot: true }, {}, 'refuse'],
    ])('at its turn: %s', async (_name, policy, args, verdict) => {
      const decision = decided(
        k3sPolicyBootStep,
        { policy: { mode: 'enforcing', installed: [], isTransactional: true, ...policy } },
        (await nodesOf())('s1'),
        args,
      );
      expect(decision.verdict).toBe(verdict);
      if (verdict === 'change') expect(actionsIn(decision)).toEqual(['reboot']);
    });
  });
});
