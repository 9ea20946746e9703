import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { DifferingParameter } from '../../../src/k3s/facts/kubelet-host.ts';
import { parseReached } from '../../../src/k3s/preflight/facts/reach.ts';
import { unmetRequirements } from '../../../src/k3s/preflight/facts/requirements.ts';
import { runIn, shells } from '../../ansible/steps/here.ts';
import { plainInstallation, running, stopped } from '../rules/seen-of.ts';
import { type CheckedHost, factsOf, findingsFor, summaryFor } from './checked-host.ts';

const directory = mkdtempSync(join(tmpdir(), 'requirements-'));
afterAll(() => rmSync(directory, { recursive: true }));
const present = join(directory, "it's here.yaml");
const absent = join(directory, 'absent.yaml');
writeFileSync(present, '');
writeFileSync(join(directory, 'crun'), '', { mode: 0o755 });
symlinkSync(absent, join(directory, 'broken'));
mkdirSync(join(directory, 'data'));

const config = (text: string): CheckedHost => ({ vars: { server_config_yaml: text } });
const args = (text: string): CheckedHost => ({ vars: { extra_server_args: text } });
const has = 'it has eth0 (10.0.0.1, fd00::1)';
const noFile = (path: string, setting: string): string =>
  `file: it has no file ${path}, which ${setting} needs`;

describe('a setting that names what the host lacks', () => {
  it.each<[CheckedHost, string]>([
    [{ vars: { flannel_iface: 'ens18' } }, `error interface: it has no interface ens18; ${has}`],
    [args('--flannel-iface ens18'), `error interface: it has no interface ens18; ${has}`],
    [
      { on: 'a1', vars: { agent_config_yaml: 'flannel-iface: eth1' } },
      `error interface: its interface eth1 has no address; ${has}`,
    ],
    [
      { answers: { parts: [{ name: '50-site.yaml', text: 'flannel-iface: bond0\n' }] } },
      `error interface: it has no interface bond0; ${has}`,
    ],
    [{ vars: { node_ip: '203.0.113.9' } }, `error address: it has no address 203.0.113.9; ${has}`],
    [args('--bind-address=10.0.0.9'), `error address: it has no address 10.0.0.9; ${has}`],
    [config('kubelet-arg: [node-ip=10.0.0.9]'), `error address: it has no address 10.0.0.9; ${has}`],
    [
      config('cluster-init: true\netcd-arg: ["listen-metrics-urls=http://[fd00::9]:2381"]'),
      `error address: it has no address fd00::9; ${has}`,
    ],
    [config('advertise-address: 10.0.0.9'), `warning address: it has no address 10.0.0.9; ${has}`],
    [
      config(`kube-apiserver-arg: [audit-log-path=${absent}.log, audit-policy-file=${absent}]`),
      `error ${noFile(absent, 'audit-policy-file in kube-apiserver-arg')}`,
    ],
    [
      {
        vars: {
          k3s_server_location: `${directory}/data`,
          extra_server_args: '--kube-apiserver-arg=--oidc-ca-file=tls/dex.crt',
        },
      },
      `error ${noFile(`${directory}/data/server/tls/dex.crt`, 'oidc-ca-file in kube-apiserver-arg')}`,
    ],
    [
      { on: 'a1', vars: { extra_agent_args: `--kubelet-arg config=${absent}` } },
      `error ${noFile(absent, 'config in kubelet-arg')}`,
    ],
    [
      { vars: { extra_service_envs: [`K3S_RESOLV_CONF=${absent}`] } },
      `error ${noFile(absent, 'resolv-conf')}`,
    ],
    [
      config(`datastore-endpoint: postgres://k3s:hunter2@10.0.0.5/k3s?sslrootcert=${absent}`),
      `error ${noFile(absent, 'sslrootcert in datastore-endpoint')}`,
    ],
    [
      config(`flannel-conf: ${directory}`),
      `error file: it has no file ${directory} (that is a directory), which flannel-conf needs`,
    ],
    [
      config(`token-file: ${directory}/broken`),
      `error file: it has no file ${directory}/broken (that is a broken symlink), which token-file needs`,
    ],
    [config(`private-registry: ${absent}`), `warning ${noFile(absent, 'private-registry')}`],
    [
      { vars: { registries_config_yaml: `configs:\n  10.0.0.5: {tls: {ca_file: ${absent}}}` } },
      `warning ${noFile(absent, 'ca_file in registries_config_yaml')}`,
    ],
    [
      config(`cluster-init: true\netcd-snapshot-dir: ${directory}/none`),
      `warning file: it has no directory ${directory}/none, which etcd-snapshot-dir needs`,
    ],
    [
      config(`container-runtime-endpoint: unix://${directory}/crio.sock`),
      `error file: it has no socket ${directory}/crio.sock, which container-runtime-endpoint needs`,
    ],
    [
      config('write-kubeconfig-group: no-such-group'),
      'warning file: it has no group no-such-group, which write-kubeconfig-group needs',
    ],
    [
      { vars: { server_config_yaml: 'default-runtime: nvidia', extra_service_envs: [`PATH=${directory}`] } },
      'error program: it has no program nvidia-container-runtime, which default-runtime: nvidia needs',
    ],
    [
      {
        vars: {
          extra_server_args: '--vpn-auth=name=tailscale,joinKey=hunter2 --flannel-iface tailscale0',
          extra_service_envs: [`PATH=${directory}`],
        },
      },
      'error program: it has no program tailscale, which vpn-auth needs',
    ],
    [
      config('default-runtime: runc'),
      'error program: default-runtime is runc, which is none of the runtimes that k3s detects',
    ],
    [
      { answers: { unmet: new Map([['executable /var/lib/rancher/k3s/data', '/var']]) } },
      'error mount: /var is mounted noexec, and k3s runs programs from /var/lib/rancher/k3s/data',
    ],
    [
      { ...args('--data-dir /srv/k3s/'), answers: { unmet: new Map([['writable /srv/k3s', '/srv']]) } },
      'error mount: /srv is mounted read-only, and k3s writes to /srv/k3s',
    ],
    [
      {
        ...config('flannel-backend: wireguard-native'),
        answers: { unmet: new Map([['module wireguard', 'missing']]) },
      },
      'warning kernel: its kernel 6.1.0 has no module wireguard, which flannel-backend needs',
    ],
  ])('%j', async (host, expected) => {
    expect(await summaryFor(host)).toEqual([expected]);
  });

  it('an interface with two addresses needs node_ip, unless one is the virtual IP', async () => {
    const second = {
      interface: 'eth0',
      family: 'ipv4',
      address: '10.0.0.7',
      prefixLength: 32,
      scope: 'global',
    } as const;
    const facts = { addresses: [...factsOf('s1').addresses, second] };
    const found = (vars: object) => summaryFor({ facts, vars: { flannel_iface: 'eth0', ...vars } });
    expect(await found({})).toEqual([expect.stringMatching(/^error interface: .* 10.0.0.1 and 10.0.0.7/)]);
    expect(await found({ node_ip: '10.0.0.1' })).toEqual([]);
    expect(await found({ api_vip: '10.0.0.7' })).not.toContainEqual(expect.stringContaining('interface:'));
  });

  it('an address behind NAT is pointed to node-external-ip', async () => {
    const [found] = await findingsFor({ vars: { node_ip: '203.0.113.9' } });
    expect(found?.fix).toContain('node-external-ip');
  });
});

it.each<CheckedHost>([
  {},
  { vars: { flannel_iface: 'eth0', node_ip: '10.0.0.1' } },
  args('--bind-address fd00:0::1 --node-external-ip 203.0.113.9 --advertise-address 203.0.113.9'),
  config(
    'kube-controller-manager-arg: [bind-address=0.0.0.0]\nkube-proxy-arg: ["metrics-bind-address=127.0.0.1:10249"]',
  ),
  config('flannel-backend: none\nflannel-iface: cilium0\nnode-ip: 10.0.0.1'),
  config(
    `kube-apiserver-arg: [audit-policy-file=${absent}, "audit-policy-file=${present}", runtime-config=api/all=true]`,
  ),
  config('kube-apiserver-arg: [kubelet-certificate-authority=/var/lib/rancher/k3s/server/tls/server-ca.crt]'),
  config('kube-scheduler-arg: [kubeconfig=/etc/rancher/k3s/k3s.yaml]\nkubelet-arg: [resolv-conf=]'),
  config(`container-runtime-endpoint: /run/k3s/containerd/containerd.sock\netcd-snapshot-dir: ${absent}`),
  config('etcd-s3-endpoint-ca: LS0tLS1CRUdJTg==\nwrite-kubeconfig-group: root'),
  {
    vars: {
      server_config_yaml: 'private-registry: /etc/rancher/k3s/registries.yaml',
      registries_config_yaml: 'mirrors: {}',
    },
  },
  { vars: { server_config_yaml: 'default-runtime: crun', extra_service_envs: [`PATH=/none:${directory}`] } },
  { on: 'a1', vars: { server_config_yaml: `token-file: ${absent}` } },
  {
    vars: { flannel_iface: 'ens18' },
    answers: { parts: [{ name: '99-site.yaml', text: 'flannel-iface: eth0\n' }] },
  },
])('nothing is found for %j', async (host) => {
  expect(await summaryFor(host)).toEqual([]);
});

describe('a node that has k3s', () => {
  const installation = {
    ...plainInstallation,
    args: ['server', '--node-ip', '203.0.113.9'],
    env: new Map(),
  } as unknown as Installation;
  const severities = async (text: string, server: typeof running) =>
    (await findingsFor({ ...args(text), answers: { server, installation } })).map(({ severity }) => severity);

  it('gets a warning for a setting that it has run with', async () => {
    expect(await severities('--node-ip 203.0.113.9', running)).toEqual(['warning']);
    expect(await severities('--node-ip 203.0.113.9', stopped)).toEqual(['warning']);
  });

  it('gets an error for a new setting, and for one with which it does not start', async () => {
    expect(await severities('--node-ip 203.0.113.8', running)).toEqual(['error']);
    expect(await severities('--node-ip 203.0.113.9', { ...running, state: 'activating' })).toEqual(['error']);
  });
});

it.each(Object.keys(shells))('%s finds files, programs and the mount behind a symlink', (shell) => {
  const link = join(directory, `to-proc-${shell}`);
  symlinkSync('/proc/sys', link);
  const fact = unmetRequirements(
    [
      { kind: 'file', name: present },
      { kind: 'interface', name: 'eth0' },
      { kind: 'file', name: `${absent}\n0 $(id)` },
      { kind: 'socket', name: present },
      { kind: 'program', name: 'crun' },
      { kind: 'program', name: 'data' },
      { kind: 'writable', name: `${directory}/new/below` },
      { kind: 'executable', name: `${link}/new/below` },
    ],
    directory,
  );
  const procIsNoexec = /^\S+ \/proc proc \S*noexec/m.test(readFileSync('/proc/mounts', 'utf8'));
  expect(Object.fromEntries(fact.parse(runIn(shell, fact.sh)))).toEqual({
    [`file ${absent}\n0 $(id)`]: 'missing',
    [`socket ${present}`]: 'a file',
    'program data': 'missing',
    ...(procIsNoexec ? { [`executable ${link}/new/below`]: expect.stringMatching(/^\/proc/) } : {}),
  });
});

describe('the kubelet', () => {
  const overcommit: DifferingParameter = {
    name: 'vm.overcommit_memory',
    current: '0',
    desired: '1',
    isWritable: true,
    isOfKernel: true,
  };
  const kernelParameters = [overcommit, { ...overcommit, name: 'kernel.panic', desired: '10' }];
  const protect = config('protect-kernel-defaults: true');

  it.each([protect, args('--kubelet-arg=protect-kernel-defaults')])(
    'gets its kernel parameters from fleet: %j',
    async (host) => {
      expect(await findingsFor({ ...host, answers: { kernelParameters } })).toMatchObject([
        { check: 'kernel-parameters', isMended: true },
      ]);
    },
  );

  it('sets them itself without protect-kernel-defaults', async () => {
    expect(await summaryFor({ answers: { kernelParameters } })).toEqual([]);
  });

  it('needs them from the host of a container', async () => {
    expect(
      await summaryFor({ ...protect, facts: { container: 'lxc' }, answers: { kernelParameters } }),
    ).toEqual([
      'error kernel-parameters: with protect-kernel-defaults the kubelet needs vm.overcommit_memory=1 (it is 0), kernel.panic=10 (it is 0)',
    ]);
  });

  it('needs /dev/kmsg and a writable /proc/sys, except with the feature gate for user namespaces', async () => {
    const answers = {
      kernelParameters: [{ ...overcommit, isWritable: false }],
      inContainer: { hasKmsg: false, hasUserNamespaceGate: false },
    };
    expect(await findingsFor({ answers })).toMatchObject([
      { severity: 'error', check: 'kernel-parameters' },
      { severity: 'error', check: 'kmsg' },
    ]);
    expect(
      await summaryFor({ ...config('kubelet-arg: [feature-gates=KubeletInUserNamespace=true]'), answers }),
    ).toEqual([]);
  });
});

describe('a host name that Kubernetes refuses', () => {
  it.each([
    ['pi_one', 'pi-one'],
    ['Büro-PC', 'buro-pc'],
    ['node-', 'node'],
  ])('%s could be %s', async (hostname, valid) => {
    expect(await findingsFor({ facts: { hostname } })).toMatchObject([
      { severity: 'error', check: 'node-name', fix: expect.stringContaining(`hostname: ${valid} `) },
    ]);
  });

  it.each<CheckedHost>([
    { vars: { hostname: 'pi-one' } },
    { vars: { hostname: 'pi-one' }, answers: { server: running } },
    config('node-name: pi-one'),
    { answers: { parts: [{ name: '10.yaml', text: 'node-name: pi-one\n' }] } },
  ])('is no problem with %j', async (host) => {
    expect(await summaryFor({ ...host, facts: { hostname: 'pi_one' } })).toEqual([]);
  });
});

describe('loopback addresses', () => {
  const reached = parseReached('name k3s.lan loopback\nheard k3s.lan 127.0.1.1\n');
  const vars = { api_endpoint: 'k3s.lan' };
  const wrong = [expect.stringMatching(/^error name: it resolves k3s.lan to 127.0.1.1/)];

  it('are refused for api_endpoint on the nodes that join through it', async () => {
    expect(await summaryFor({ on: 'a1', vars, answers: { reached } })).toEqual(wrong);
    expect(await summaryFor({ on: 's2', servers: ['s1', 's2'], vars, answers: { reached } })).toEqual(wrong);
    expect(await summaryFor({ vars, answers: { reached } })).toEqual([]);
  });

  it('are accepted for a load balancer on the node', async () => {
    expect(await summaryFor({ on: 'a1', vars, answers: { reached, apiPort: 'open' } })).toEqual([]);
  });

  it.each<[string[], string[], boolean]>([
    [['127.0.0.1'], [], true],
    [['10.0.0.254', '::1'], [], true],
    [['10.0.0.254', 'fe80::1%eth0'], [], true],
    [['127.0.0.53'], ['127.0.0.1'], true],
    [['127.0.0.53'], ['10.0.0.254'], false],
  ])(
    'as DNS servers %j, with %j in systemd-resolved: k3s falls back %j',
    async (nameServers, resolvedUpstreams, warns) => {
      const host = { facts: { nameServers }, answers: { resolvedUpstreams } };
      expect(await summaryFor(host)).toEqual(
        warns ? [expect.stringMatching(/^warning dns: .*8\.8\.8\.8/)] : [],
      );
      expect(await summaryFor({ ...host, ...config(`resolv-conf: "${present}"`) })).toEqual([]);
    },
  );
});

describe('an agent whose server address is not in the inventory', () => {
  const found = (caChecksum: string, server?: CheckedHost['server']) =>
    findingsFor({
      on: 'a1',
      answers: { agent: running, caChecksum, others: { found: [], follows: 'https://10.0.0.77:6443' } },
      ...(server && { server }),
    });

  it('is not reported if it has the CA of the cluster, as after the removal of the first server', async () => {
    expect(await found('ours', { caChecksum: 'ours' })).toEqual([]);
  });

  it('is never advised to be reset', async () => {
    const fix = expect.not.stringContaining('reset');
    expect(await found('theirs', { caChecksum: 'ours' })).toMatchObject([
      { evidence: expect.stringContaining('another CA'), fix },
    ]);
    expect(await found('ours')).toMatchObject([{ check: 'other-cluster', fix }]);
  });
});
