import { describe, expect, it } from 'vitest';
import { whyNoRestart } from '../../../src/k3s/disk/space.ts';
import { type NodeSpace, nodeSpace } from '../../../src/k3s/facts/space.ts';
import { k3sRestartableStep } from '../../../src/k3s/lifecycle/restartable.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { type EvictionConfig, evictionThreshold } from '../../../src/k3s/rules/eviction.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sStageStep } from '../../../src/k3s/upgrade/stage.ts';
import { assessed } from '../../engine/assessed.ts';
import { isIsolated } from '../../engine/run-here.ts';
import { onScratchHost, script, useBusybox } from '../node/scratch-host.ts';
import { planFor, requests } from '../restore/rules/restore-requests.ts';
import { type AnyPlan, decided, type Nodes, nodesOf } from '../rules/inventory-of.ts';
import { member, running, stopped } from '../rules/seen-of.ts';
import { disk, runningWithDefaults, spaceOn } from './space-fixtures.ts';

const [copiesLogs, copiesDatabase] = [mustParseVersion('v1.33.3+k3s1'), mustParseVersion('v1.33.10+k3s1')];

async function staged(space: NodeSpace, nodes: Nodes = {}, more: object = {}): Promise<AnyPlan> {
  const installed = { machine: 'x86_64', version: copiesLogs };
  const binary = { installed, staged: new Map(), wanted: copiesDatabase, airgap: [], data: member };
  return decided(
    k3sStageStep,
    { ...binary, ...runningWithDefaults, space, ...more },
    (await nodesOf(nodes))('s1'),
  );
}

describe('the copy of etcd at a start', () => {
  const bytesOf = { etcd: 20e6, spareLog: 64e6, etcdDirectory: 404e6 };
  const etcdOn = (free: number, release = copiesLogs): NodeSpace => spaceOn(disk(free), { bytesOf, release });

  it.each([
    [copiesLogs, undefined, 200e6, true],
    [copiesLogs, undefined, 410e6, false],
    [copiesDatabase, undefined, 200e6, false],
    [copiesDatabase, copiesLogs, 200e6, true],
  ])(
    'a restart with $0.text, while $1.text runs, and $2 bytes free: refused is $3',
    async (release, runs, free, isRefused) => {
      const node = k3sNode((await nodesOf())('s1'));
      expect(whyNoRestart(node, { space: etcdOn(free, release) }, runs)?.because).toEqual(
        isRefused ? expect.stringMatching(/needs 405 MB .*db\/etcd that k3s v1.33.3\+k3s1 makes/) : undefined,
      );
    },
  );

  it('an upgrade needs room for the version that its rollback would start', async () => {
    expect(await staged(etcdOn(600e6))).toMatchObject({ code: 'NO_SPACE' });
    expect(await staged(etcdOn(600e6, copiesDatabase))).toMatchObject({ verdict: 'change' });
  });

  it.each<[string, object, Nodes, string]>([
    ['too little room', { space: etcdOn(200e6) }, {}, 'refuse'],
    ['enough room', { space: etcdOn(410e6) }, {}, 'unchanged'],
    [
      'no room beside the snapshot of a rotation',
      { space: etcdOn(410e6) },
      { inputs: { rotate_on: 's1' } },
      'refuse',
    ],
    ['a stopped k3s', { space: etcdOn(200e6), service: stopped }, {}, 'unchanged'],
    ['a read-only disk', { space: spaceOn(disk(9e9, { isReadOnly: true }), { bytesOf }) }, {}, 'unchanged'],
    ['SQLite', { space: spaceOn(disk(0)) }, {}, 'unchanged'],
  ])('a reboot or rotation with %s', async (_, observed, nodes, verdict) => {
    const host = (await nodesOf(nodes))('s1');
    expect(decided(k3sRestartableStep, { service: running, ...observed }, host).verdict).toBe(verdict);
  });
});

describe('evictions', () => {
  const hard = (amount: unknown): EvictionConfig[] => [{ evictionHard: { 'nodefs.available': amount } }];

  it.each<[readonly string[], readonly EvictionConfig[] | undefined, readonly number[] | undefined]>([
    [[], [], [5e9, 15e9]],
    [[], [{ evictionHard: { 'memory.available': '1Gi' } }], [5e9, 15e9]],
    [[], [...hard('20%'), ...hard('1G')], [1e9, 11e9]],
    [[], hard(null), undefined],
    [[], hard('100%'), undefined],
    [['eviction-hard=imagefs.available<1%, nodefs.available<1Gi'], hard('20%'), [2 ** 30, 2 ** 30 + 10e9]],
    [['--eviction-minimum-reclaim=nodefs.available=500M'], [], [5e9, 5.5e9]],
    [['eviction-minimum-reclaim=imagefs.available=1%'], [], [5e9, 5e9]],
    [['eviction-hard=nodefs.available<0%'], [], undefined],
    [['eviction-hard=memory.available<1Gi'], [], undefined],
    [['eviction-hard+=memory.available<1Gi'], [], undefined],
    [['eviction-hard+=memory.available<1Gi'], undefined, [5e9, 15e9]],
  ])('on 100 GB with the flags %j and the files %j: %j', (flags, configs, expected) => {
    const sources = { args: [], env: new Map(), configs: [{ 'kubelet-arg': flags }] };
    const found = evictionThreshold('nodefs.available', 100e9, sources, configs);
    expect(found && [found.belowBytes, found.untilBytes]).toEqual(expected);
  });

  const card = (free: number, more = {}): NodeSpace => spaceOn(disk(free, { sizeBytes: 32e9 }), more);
  const large = disk(99e9, { mountPoint: '/var/lib/kubelet' });

  it('an upgrade that would start them is refused, with the figures', async () => {
    expect(await staged(card(1.8e9))).toMatchObject({
      code: 'EVICTION_THRESHOLD',
      because: expect.stringMatching(
        /\/ of s1 has 1.8 GB of 32.0 GB free, and about 1.4 GB with .*; below 1.6 GB \(nodefs.available<5%\) .* until 4.8 GB are free$/,
      ),
      fix: expect.stringContaining('at least 170 MB'),
    });
  });

  it.each<[string, NodeSpace, Nodes, object, 'refused' | 'warning' | 'silent']>([
    ['enough room', card(2e9), {}, {}, 'silent'],
    ['no room for its snapshot', card(2e9, { bytesOf: { etcd: 100e6 } }), {}, {}, 'refused'],
    [
      'a large copy of etcd, which is temporary',
      card(2e9, { release: copiesLogs, bytesOf: { etcd: 1, etcdDirectory: 400e6 } }),
      {},
      {},
      'silent',
    ],
    ['only the images on the card', card(1.8e9, { fileSystems: { kubelet: large } }), {}, {}, 'refused'],
    ['evictions already', card(1.5e9), {}, {}, 'warning'],
    ['a stopped node', card(1.8e9), {}, { service: stopped }, 'warning'],
    ['a rollback', card(1.65e9), { inputs: { restore_plan: planFor(requests.rollback) } }, {}, 'warning'],
    ['no kubelet', card(1.8e9), { vars: { extra_server_args: '--disable-agent' } }, {}, 'silent'],
    [
      'a threshold on the host',
      card(1.8e9),
      {},
      { parts: [{ name: '50.yaml', text: 'kubelet-arg: [eviction-hard=nodefs.available<1Gi]' }] },
      'silent',
    ],
  ])('a release with %s', async (_, space, nodes, more, expected) => {
    const plan = await staged(space, nodes, more);
    const warnings = plan.verdict === 'refuse' ? undefined : assessed(plan.impact, {});
    expect(warnings === undefined ? 'refused' : warnings.length > 0 ? 'warning' : 'silent').toBe(expected);
  });
});

it.runIf(isIsolated).each([':', useBusybox])(
  'measures sparse files by their length, and reads the kubelet: %s',
  (tools) => {
    const fact = nodeSpace('/srv', undefined, new Map([['config', '/etc/kubelet.yaml']]));
    const stdout = onScratchHost(`${tools}
printf '#!/bin/sh\\necho k3s version v1.33.3+k3s1\\n' > /usr/local/bin/k3s; chmod +x /usr/local/bin/k3s
mkdir -p /srv/server/db/etcd/member/wal /srv/server/db/etcd/member/snap /srv/agent/etc/kubelet.conf.d
cd /srv/server/db/etcd/member; truncate -s 64000000 wal/0.wal wal/0.tmp; truncate -s 5000 snap/db snap/1.snap
cd /srv/agent/etc/kubelet.conf.d
echo 'evictionHard: {nodefs.available: 9%}' | tee 00-k3s-defaults.conf > 10-cli-config.conf
printf 'evictionHard:\\n  nodefs.available: 1%%' > /etc/kubelet.yaml; echo '{' > 50.conf
echo '{"evictionMinimumReclaim": {"nodefs.available": "1Gi"}}' > 60.conf
${script(fact.sh.text)}`);
    expect(fact.parse({ stdout, stderr: '', code: 0 })).toMatchObject({
      release: copiesLogs,
      bytesOf: { etcd: 5000, spareLog: 64e6, etcdDirectory: 128_010_000 },
      kubeletConfigs: [
        { evictionHard: { 'nodefs.available': '1%' } },
        { evictionMinimumReclaim: { 'nodefs.available': '1Gi' } },
      ],
    });
  },
);
