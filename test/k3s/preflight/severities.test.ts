import { expect, it } from 'vitest';
import { disk, spaceOn, withFreeKiB } from '../disk/space-fixtures.ts';
import { type CheckedHost, findingsFor } from './checked-host.ts';

const proxy = (list: string) => ({
  extra_service_envs: ['HTTPS_PROXY=http://proxy:3128', `NO_PROXY=${list}`],
});
const second = { on: 's2', servers: ['s1', 's2'], server: {} };
const behind = (seconds: number) => ({ ...second, answers: { clock: { fromS: -seconds, toS: -seconds } } });
const config = (text: string) => ({ server_config_yaml: text });
const tunnel = { mtus: new Map([['eth0', 1280]]) };
const dualStack = { cluster_cidr: '10.42.0.0/16,fd42::/56', service_cidr: '10.43.0.0/16,fd43::/112' };
const nftables = 'kube-proxy-arg: [proxy-mode=nftables]';
const unresolved = {
  reached: { isNew: true, ways: new Map([['name api.lan', 'refused']]), paths: new Map() },
};
const oldKernel = { kernel: '5.4.0' };

it.each<[string, string, CheckedHost, string?]>([
  ['proxy', 'only the network of the nodes', { ...second, vars: proxy('10.0.0.0/24') }],
  ['proxy', 'the same on an agent behind NAT', { on: 'a1', vars: proxy('10.0.0.0/24') }],
  ['proxy', 'a single server', { vars: proxy('.lan') }, 'warning'],
  ['proxy', 'a member of etcd', { ...second, vars: proxy('.lan') }, 'error'],
  ['clock', 'seconds', behind(30), 'warning'],
  ['clock', 'minutes', behind(90), 'error'],
  ['disk', 'a small disk', { answers: { space: withFreeKiB(1_500_000) } }, 'warning'],
  [
    'disk',
    '4% of a large disk',
    { answers: { space: spaceOn(disk(20e9, { sizeBytes: 500e9 })) } },
    'warning',
  ],
  ['disk', '6% of it', { answers: { space: spaceOn(disk(30e9, { sizeBytes: 500e9 })) } }],
  ['disk', 'a full disk', { answers: { space: withFreeKiB(500_000) } }, 'error'],
  ['mtu', 'IPv4', { facts: tunnel }, 'warning'],
  ['mtu', 'IPv6', { facts: tunnel, vars: dualStack }, 'error'],
  [
    'mtu',
    'IPv6 without a tunnel',
    { facts: tunnel, vars: { ...dualStack, ...config('flannel-backend: host-gw') } },
    'warning',
  ],
  ['other-kubernetes', 'only files', { answers: { others: { found: [], unused: ['rke2'] } } }, 'warning'],
  ['cgroup-memory', 'no kubelet', { facts: { cgroupMemory: false }, vars: config('disable-agent: true') }],
  ['kernel', 'nftables', { facts: oldKernel, vars: config(nftables) }, 'error'],
  ['kernel', 'no kube-proxy', { facts: oldKernel, vars: config(`${nftables}\ndisable-kube-proxy: true`) }],
  [
    'kernel',
    'backports',
    {
      facts: oldKernel,
      vars: { ...config(nftables), extra_service_envs: ['KUBE_PROXY_NFTABLES_SKIP_KERNEL_VERSION_CHECK=1'] },
    },
  ],
  ['name', 'a single server', { answers: unresolved, vars: { api_endpoint: 'api.lan' } }, 'warning'],
  [
    'name',
    'a server that joins',
    { ...second, answers: unresolved, vars: { api_endpoint: 'api.lan' } },
    'error',
  ],
  ['file', 'no flannel', { vars: config('flannel-conf: /nowhere\nflannel-backend: none') }, 'warning'],
])('%s is an error only if k3s would break: %s', async (name, _what, host, expected) => {
  expect((await findingsFor(host)).find(({ check }) => check === name)?.severity).toBe(expected);
});
