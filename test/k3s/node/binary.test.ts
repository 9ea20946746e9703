import { beforeEach, describe, expect, it, vi } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { sh } from '../../../src/core/shell.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { AirgapFile } from '../../../src/k3s/facts/airgap-folder.ts';
import type { InstalledBinary } from '../../../src/k3s/facts/binary.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sBinaryStep } from '../../../src/k3s/node/binary.ts';
import { restoreLabels } from '../../../src/k3s/node/selinux-labels.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { mustParseVersion, parseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sStageStep } from '../../../src/k3s/upgrade/stage.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { disk, runningWithDefaults, spaceOn } from '../disk/space-fixtures.ts';
import {
  actionsIn,
  decided,
  type Nodes,
  nodesOf,
  phraseOf,
  scriptsIn,
  settled,
} from '../rules/inventory-of.ts';
import { member, noData as none } from '../rules/seen-of.ts';

const running: InUse = {
  state: 'active',
  enabled: true,
  invocation: '1',
  newerThanStart: [],
};
const file = (name: string): AirgapFile => ({ name, path: `/srv/airgap/${name}`, sizeBytes: 1 });

interface Case {
  readonly on?: string;
  readonly nodes?: Nodes;
  readonly version?: string;
  /** The staged binary. */
  readonly staged?: string;
  readonly machine?: string;
  readonly broken?: string;
  readonly wanted?: string;
  readonly airgap?: readonly AirgapFile[];
  readonly data?: ServerData;
}

async function planned({
  on = 's1',
  nodes = {},
  version,
  staged,
  machine = 'x86_64',
  broken,
  wanted = 'v1.33.4+k3s1',
  airgap = [],
  data = none,
}: Case) {
  const installed: InstalledBinary = {
    machine,
    version: version === undefined ? undefined : parseVersion(version),
    broken,
  };
  const view = (await nodesOf(nodes))(on);
  const beside = new Map(staged === undefined ? [] : [[stagedFrom, parseVersion(staged)] as const]);
  const binary = { installed, staged: beside, wanted: mustParseVersion(wanted), airgap, data };
  const needs = { ...binary, ...runningWithDefaults };
  const all = { ...binary, inUse: running };
  return {
    plan: decided(k3sBinaryStep, all, view),
    stage: decided(k3sStageStep, needs, view),
    all,
    needs,
    view,
  };
}

/** The file name of the staged release, which depends on its download address. */
const stagedFrom = sha256Of('https://github.com/k3s-io/k3s/releases/download/v1.33.4%2Bk3s1/k3s').slice(
  0,
  16,
);
const waiting = `/usr/local/bin/.k3s-staged-by-fleet/${stagedFrom}`;
const release = 'https://github.com/k3s-io/k3s/releases/download/v1.33.4%2Bk3s1';

describe('the binary', () => {
  it('is kept if it is the wanted one', async () => {
    expect((await planned({ version: 'v1.33.4+k3s1', machine: 'riscv64' })).plan.verdict).toBe('unchanged');
  });

  it.each<[string, Case, RegExp, string]>([
    ['missing', {}, /not installed/, `${release}/k3s`],
    [
      'older',
      { version: 'v1.33.1+k3s1', data: member },
      /v1\.33\.1\+k3s1 is installed, the desired version is v1\.33\.4\+k3s1/,
      `${release}/k3s`,
    ],
    ['one k3s release older', { version: 'v1.33.4+k3s0' }, /\+k3s0 is installed/, `${release}/k3s`],
    ['a minor older', { version: 'v1.32.9+k3s1', data: member }, /v1\.32\.9/, `${release}/k3s`],
    ['newer in the same minor', { version: 'v1.33.9+k3s1', data: member }, /v1\.33\.9/, `${release}/k3s`],
    [
      'many minors older, on an agent',
      { on: 'a1', nodes: { agents: ['a1'] }, version: 'v1.28.1+k3s1' },
      /v1\.28/,
      `${release}/k3s`,
    ],
    ['many minors older, on a server without data', { version: 'v1.28.1+k3s1' }, /v1\.28/, `${release}/k3s`],
    [
      'for another machine',
      { machine: 'aarch64', broken: 'Exec format error' },
      /does not run \(Exec format error\)/,
      `${release}/k3s-arm64`,
    ],
    ['missing on a Pi', { machine: 'armv7l' }, /not installed/, `${release}/k3s-armhf`],
  ])('%s is replaced', async (_name, given, because, url) => {
    const { plan, all, view } = await planned(given);
    expect(plan).toMatchObject({
      verdict: 'change',
      because: expect.stringMatching(because),
      actions: [
        {
          kind: 'upload',
          path: '/usr/local/bin/k3s',
          mode: '0755',
          owner: 'root',
          source: { from: 'release', url },
        },
      ],
      after: { inUse: { newerThanStart: ['/usr/local/bin/k3s'] } },
    });
    expect(settled(k3sBinaryStep, all, view).verdict).toBe('unchanged');
  });

  it.each<[string, Case, RegExp]>([
    ['skipping a minor', { version: 'v1.31.1+k3s1', data: member }, /skip a minor/],
    ['going back a minor', { version: 'v1.34.1+k3s1', data: member }, /cannot go back/],
    ['a machine without a release', { machine: 'riscv64' }, /no binary for riscv64/],
    [
      'an airgap folder without it',
      { nodes: { vars: { airgap_dir: '/srv/airgap' } }, machine: 'aarch64', airgap: [file('k3s-amd64')] },
      /contains no k3s binary for arm64/,
    ],
  ])('is refused: %s', async (_name, given, because) => {
    const { plan } = await planned(given);
    expect(plan).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(because),
      fix: expect.stringMatching(/.{20}/),
    });
  });

  it.each([
    ['x86_64', ['k3s', 'k3s-arm64'], 'k3s'],
    ['x86_64', ['k3s', 'k3s-amd64'], 'k3s-amd64'],
    ['aarch64', ['k3s', 'k3s-arm64'], 'k3s-arm64'],
    ['armv7l', ['k3s', 'k3s-arm'], 'k3s-arm'],
  ])('out of an airgap folder is the one for %s (%j)', async (machine, names, chosen) => {
    const { plan } = await planned({
      nodes: { vars: { airgap_dir: '/srv/airgap' } },
      machine,
      airgap: names.map(file),
    });
    expect(plan).toMatchObject({ actions: [{ source: { from: 'file', path: `/srv/airgap/${chosen}` } }] });
  });

  it('is verified with the published checksums, wherever it is downloaded', async () => {
    expect((await planned({})).plan).toMatchObject({
      actions: [{ source: { sums: { url: `${release}/sha256sum-amd64.txt`, name: 'k3s' } } }],
    });
    const vars = { binary_source: 'node', download_timeout: 60 };
    const onNode = (await planned({ nodes: { vars } })).plan;
    expect(onNode).toMatchObject({ actions: [{ deadlineMs: 60_000 }] });
    expect(scriptsIn(onNode)).toMatch(
      /sha256sum-amd64\.txt[\s\S]*\[ "\$\{got%% \*\}" = "\$sum" \][\s\S]*mv -f "\$temporary" \/usr\/local\/bin\/k3s/,
    );
  });

  describe('on a slow link', () => {
    const spreadWith = async (vars: Record<string, unknown>) => {
      const { stage } = await planned({ nodes: { vars } });
      const actions = stage.verdict === 'change' ? stage.actions : [];
      return actions.flatMap((action) => (action.kind === 'upload' ? [action.spread] : []))[0];
    };
    beforeEach(() => {
      for (const name of ['http_proxy', 'https_proxy', 'all_proxy', 'no_proxy'])
        for (const each of [name, name.toUpperCase()]) vi.stubEnv(each, '');
      return () => vi.unstubAllEnvs();
    });

    it.each([
      {},
      { binary_source: 'auto' },
      { extra_service_envs: ['HTTPS_PROXY=http://proxy:3128', 'NO_PROXY=github.com'] },
    ])('may be downloaded by a node with %j', async (vars) => {
      expect((await spreadWith(vars))?.onSlowLink?.url).toBe(`${release}/k3s`);
    });

    it.each([
      { artifact_url: 'https://me:secret@mirror.example.org/k3s' },
      { artifact_url: 'https://mirror.example.org/get?token=secret&file=' },
      { artifact_url: 'http://127.0.0.1:8000' },
      { artifact_url: 'http://[::1]:8000' },
      { extra_service_envs: ['HTTPS_PROXY=http://proxy:3128'] },
      { extra_service_envs: ['ALL_PROXY=socks5://proxy'] },
      { extra_install_envs: { https_proxy: 'proxy:3128' } },
    ])('is only passed on with %j', async (vars) => {
      expect((await spreadWith(vars))?.onSlowLink).toMatchObject({ url: undefined });
    });

    it('is only passed on if the control node needs a proxy', async () => {
      vi.stubEnv('https_proxy', 'http://proxy:3128');
      expect((await spreadWith({}))?.onSlowLink).toMatchObject({ url: undefined });
    });

    it.each([{ binary_source: 'control' }, { airgap_spread: false }])(
      'is sent to every node with %j',
      async (vars) => {
        expect(await spreadWith(vars)).toBeUndefined();
      },
    );
  });

  it('comes from a mirror if one is set', async () => {
    const { plan } = await planned({ nodes: { vars: { artifact_url: 'https://mirror.example.org/k3s/' } } });
    expect(plan).toMatchObject({
      actions: [{ source: { url: 'https://mirror.example.org/k3s/v1.33.4%2Bk3s1/k3s' } }],
    });
  });
});

describe('a binary from an airgap folder', () => {
  it.each([
    ['k3s version v1.33.4+k3s1 (abcdef12)\ngo version go1.24.5', 0],
    ['a warning of its own\nk3s version v1.33.4+k3s1', 0],
    ['.k3s.fleet-upload~ version v1.33.4+k3s1 (abcdef12)', 0],
    ['k3s version v1.33.4+k3s10 (abcdef12)', 1],
    ['something else', 1],
  ])('that says %j before it lands: status %i', async (said, status) => {
    const { plan } = await planned({
      nodes: { vars: { airgap_dir: '/srv/airgap' } },
      airgap: [file('k3s')],
    });
    const [action] = plan.verdict === 'change' ? plan.actions : [];
    const script = action?.kind === 'upload' ? action.validate?.('k3s') : undefined;
    expect(runIn('dash', sh`k3s() { echo ${said}; }\n${script ?? sh`exit 9`}`).code).toBe(status);
  });
});

describe('a staged binary', () => {
  it('is stored next to the installed one, which stays', async () => {
    const { stage, needs, view } = await planned({ version: 'v1.33.1+k3s1', data: member });
    expect(stage).toMatchObject({
      verdict: 'change',
      actions: [{ kind: 'run' }, { kind: 'upload', path: waiting, mode: '0755' }],
    });
    expect(settled(k3sStageStep, needs, view).verdict).toBe('unchanged');
  });

  const unpacked = (...versions: string[]) => versions.map((version) => ({ version, bytes: 200e6 }));
  const old = { unpacked: unpacked('v1.33.1+k3s1') };
  const withDataDisk = spaceOn(disk(100e6), { fileSystems: { programs: disk(9e9, { mountPoint: '/srv' }) } });
  const apart = (binary: ReturnType<typeof disk>) => ({
    ...old,
    fileSystems: { binary: { ...binary, device: 'usr', mountPoint: '/usr' } },
  });
  it.each<[string, Case, ReturnType<typeof spaceOn>, RegExp | undefined]>([
    ['too few bytes', {}, spaceOn(disk(136e6), old), /\/ has only 136 MB free, and s1 needs 291 MB/],
    ['no release to compare with', {}, spaceOn(disk(300e6)), /needs 371 MB/],
    ['room for each part alone', {}, spaceOn(disk(250e6), old), /the k3s binary, the unpacked k3s v1.33.4/],
    ['the binary on another disk', {}, spaceOn(disk(250e6), apart(disk(80e6))), undefined],
    [
      'that disk read-only',
      {},
      spaceOn(disk(9e9), apart(disk(9e9, { isReadOnly: true }))),
      /\/usr is read-only/,
    ],
    ['the binary staged', { staged: 'v1.33.4+k3s1' }, spaceOn(disk(250e6), old), undefined],
    ['the release unpacked', {}, spaceOn(disk(80e6), { unpacked: unpacked('v1.33.4+k3s1') }), undefined],
    [
      'a large etcd',
      {},
      spaceOn(disk(1e9), { ...old, bytesOf: { etcd: 2e9, etcdDirectory: 2e9 } }),
      /needs 2.3 GB/,
    ],
    [
      '--data-dir on another disk',
      { nodes: { vars: { extra_server_args: '--data-dir /srv' } } },
      withDataDisk,
      /\/ has only 100 MB/,
    ],
    [
      'k3s_server_location on another disk',
      { nodes: { vars: { k3s_server_location: '/srv' } } },
      withDataDisk,
      undefined,
    ],
    ['too few inodes', {}, spaceOn(disk(9e9, { freeInodes: 90 })), /only 90 free inodes/],
    ['a full disk and no upgrade', { version: 'v1.33.4+k3s1' }, spaceOn(disk(0)), undefined],
  ])('space: %s', async (_, given, space, refusal) => {
    const { needs, view } = await planned({ version: 'v1.33.1+k3s1', ...given });
    const plan = decided(k3sStageStep, { ...needs, space }, view);
    expect(plan.verdict === 'refuse' ? plan.because : undefined).toEqual(
      refusal && expect.stringMatching(refusal),
    );
  });

  it('is unpacked at once on a new host only', async () => {
    const whatOf = async (given: Case) => actionsIn((await planned(given)).stage).slice(2);
    expect(await whatOf({})).toEqual(['begin to unpack it']);
    expect(await whatOf({ version: 'v1.33.1+k3s1' })).toEqual([]);
    expect(await whatOf({ broken: 'Exec format error' })).toEqual([]);
  });

  it('is installed by a rename with a new timestamp, without a transfer', async () => {
    const { plan, stage, view } = await planned({
      version: 'v1.33.1+k3s1',
      staged: 'v1.33.4+k3s1',
      data: member,
    });
    expect(stage.verdict).toBe('unchanged');
    const [moved, ...labelled] = scriptsIn(plan).split('\n');
    expect(moved).toBe(
      `touch ${waiting} && mv -f ${waiting} /usr/local/bin/k3s && rm -rf /usr/local/bin/.k3s-staged-by-fleet || exit 1`,
    );
    // A rename keeps the SELinux label, and the folder of staged binaries has another one.
    expect(labelled.join('\n')).toBe(restoreLabels(k3sNode(view).settings).text);
  });

  it('is removed after a cancelled upgrade', async () => {
    const { stage, needs, view } = await planned({ version: 'v1.33.4+k3s1', staged: 'v1.34.1+k3s1' });
    expect(scriptsIn(stage)).toBe('rm -rf /usr/local/bin/.k3s-staged-by-fleet');
    expect(settled(k3sStageStep, needs, view).verdict).toBe('unchanged');
    expect((await planned({ version: 'v1.33.4+k3s1' })).stage.verdict).toBe('unchanged');
  });

  it('of the same version but from another source is replaced', async () => {
    const vars = { artifact_url: 'https://mirror.example/k3s' };
    const { stage } = await planned({
      nodes: { vars },
      version: 'v1.33.1+k3s1',
      staged: 'v1.33.4+k3s1',
      data: member,
    });
    expect(stage).toMatchObject({ verdict: 'change', actions: [{ kind: 'run' }, { kind: 'upload' }] });
  });

  it('of another release is replaced', async () => {
    const { plan, stage } = await planned({ version: 'v1.33.1+k3s1', staged: 'v1.33.2+k3s1', data: member });
    expect(stage).toMatchObject({ verdict: 'change', actions: [{ kind: 'run' }, { kind: 'upload' }] });
    expect(plan).toMatchObject({
      verdict: 'change',
      actions: [{ kind: 'upload', path: '/usr/local/bin/k3s' }],
    });
  });

  it('is refused before it is sent if a minor version would be skipped', async () => {
    const { stage } = await planned({ version: 'v1.31.1+k3s1', data: member });
    expect(stage).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/skip a minor version/),
    });
  });
});

describe('the summary of a change', () => {
  it.each([
    [undefined, 'installed k3s v1.33.10+k3s1'],
    ['v1.33.9+k3s1', 'replaced the binary of k3s v1.33.9+k3s1 with v1.33.10+k3s1'],
    ['v1.33.11+k3s1', 'replaced the binary of k3s v1.33.11+k3s1 with v1.33.10+k3s1'],
  ])('to the binary %s', async (version, phrase) => {
    const { plan } = await planned({ version, wanted: 'v1.33.10+k3s1' });
    expect(phraseOf(k3sBinaryStep, plan)).toBe(phrase);
  });

  it.each<[Case, string]>([
    [{}, 'copied k3s v1.33.4+k3s1 from the control node'],
    [{ nodes: { vars: { binary_source: 'node' } } }, 'downloaded k3s v1.33.4+k3s1'],
    [
      { nodes: { vars: { airgap_dir: '/srv/airgap', binary_source: 'node' } }, airgap: [file('k3s')] },
      'copied k3s v1.33.4+k3s1 from airgap_dir',
    ],
    [
      { nodes: { vars: { airgap_dir: '/srv/airgap' } }, airgap: [file('k3s')] },
      'copied k3s v1.33.4+k3s1 from airgap_dir',
    ],
    [{ version: 'v1.33.4+k3s1', staged: 'v1.34.1+k3s1' }, 'removed an unused k3s binary'],
  ])('to the staged binary with %j', async (given, phrase) => {
    expect(phraseOf(k3sStageStep, (await planned(given)).stage)).toBe(phrase);
  });
});

it('a downgrade is a danger whose subject has both versions', async () => {
  const { plan } = await planned({ version: 'v1.33.9+k3s1' });
  expect(plan.verdict === 'change' && dangersOf(plan)).toMatchObject([
    { kind: 'downgrades', subject: { type: 'k3s-downgrade', values: ['v1.33.9+k3s1', 'v1.33.4+k3s1'] } },
  ]);
});

it('a staged binary is used whether the node or the control node has downloaded it', async () => {
  const { stage } = await planned({ nodes: { vars: { binary_source: 'node' } }, staged: 'v1.33.4+k3s1' });
  expect(stage.verdict).toBe('unchanged');
});
