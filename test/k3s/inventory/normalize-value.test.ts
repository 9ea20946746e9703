import { describe, expect, it } from 'vitest';
import type { Secret } from '../../../src/core/secrets/secret.ts';
import { normalizeValue } from '../../../src/k3s/inventory/normalize-value.ts';
import { type NodeSettings, settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { exampleOf } from '../../../src/k3s/inventory/variable-check.ts';
import { allVariables } from '../../../src/k3s/inventory/variables.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

async function inventory(vars: string) {
  const version = vars.startsWith('k3s_version') ? '' : 'k3s_version: v1.35.6+k3s1, ';
  const text = `k3s_cluster:
  children: {server: {hosts: {s1: }}, agent: {hosts: {a1: }}}
  vars: {${version}${vars}}
`;
  const fleet = await loadYaml(text, { normalizeValue });
  const { errors } = validateFleet(fleet);
  return { errors: errors.map(({ message, fix }) => `${message} | ${fix}`), host: fleet.hosts.get('s1') };
}

describe('a value in another spelling is read as it is meant', () => {
  it.each<[string, Partial<NodeSettings>]>([
    ['api_port: " 6443 "', { apiPort: 6443 }],
    ['swap: Limited', { swapLimited: true }],
    ['user_kubectl: "No "', { userKubectl: false }],
    ['embedded_registry: "Y"', { embeddedRegistry: true }],
    ['manage_firewall: Check', { manageFirewall: 'check' }],
    ['binary_source: Node', { binarySource: 'node' }],
    ['drain_timeout: "5 m"', { drainTimeoutS: 300 }],
    ['reboot_timeout: 1h30m', { rebootTimeoutS: 5400 }],
    ['agent_batch: "25 %"', { agentBatch: '25%' }],
    ['upload_rate: 10 MB/s', { uploadRate: 10_000_000 }],
    [
      'opt_tls_san: "a.example.org; b.example.org c.example.org"',
      { optTlsSan: ['a', 'b', 'c'].map((name) => `${name}.example.org`) },
    ],
    ['node_ip: ["10.0.0.1, fd00::1"]', { nodeIp: '10.0.0.1,fd00::1' }],
    [
      'extra_service_envs: {NO_PROXY: "10.0.0.0/8,.svc", GOGC: 50}',
      { extraServiceEnvs: ['NO_PROXY=10.0.0.0/8,.svc', 'GOGC=50'] },
    ],
    [
      'extra_service_envs: "NO_PROXY=10.0.0.0/8,.svc, GOGC=50"',
      { extraServiceEnvs: ['NO_PROXY=10.0.0.0/8,.svc', 'GOGC=50'] },
    ],
    [
      'extra_server_args: "--etcd-expose-metrics true --disable traefik --secrets-encryption true"',
      {
        extraServerArgs: '--etcd-expose-metrics=true --disable traefik --secrets-encryption true',
      },
    ],
    [
      'extra_server_args: "--no-deploy traefik --no-deploy=servicelb"',
      { extraServerArgs: '  --disable traefik   --disable=servicelb' },
    ],
    [
      'extra_install_envs: [INSTALL_K3S_SKIP_SELINUX_RPM=true]',
      { extraInstallEnvs: { INSTALL_K3S_SKIP_SELINUX_RPM: 'true' } },
    ],
  ])('%s', async (vars, expected) => {
    const { errors, host } = await inventory(vars);
    expect(errors).toEqual([]);
    expect(host && settingsOf(host)).toMatchObject(expected);
  });

  it('also in templates, but not the variables of plays, which only share a name', async () => {
    const { host } = await inventory('drain_timeout: 5m, text: "{{ drain_timeout }}"');
    expect(host?.vars.get('text')).toBe(300);
    expect(host?.vars.with({ drain_timeout: '5m' }).get('drain_timeout')).toBe('5m');
  });

  it('and a secret stays one', async () => {
    const { host } = await inventory('extra_service_envs: {DB_PASSWORD: hunter2, GOGC: 50}');
    const items = host?.vars.get('extra_service_envs');
    const [first, second] = [items].flat();
    expect([String(first), second]).toEqual(['DB_PASSWORD=[secret]', 'GOGC=50']);
    expect((first as Secret).reveal()).toBe('DB_PASSWORD=hunter2');
  });
});

describe('a doubtful value is an error with a form that works', () => {
  it.each([
    ['swap: 512', '"swap" must be yes, no, keep or limited, not 512 | Write for example "swap: keep"'],
    [
      'api_port: "70000"',
      'must be a whole number from 1 to 65535, not "70000" | Write for example "api_port: 6443"',
    ],
    ['agent_batch: 0.25', 'or a percentage, not 0.25 | Write for example "agent_batch: 1"'],
    [
      'pause_after: 10m',
      'must be a dict, not "10m" | Write for example "pause_after: {canary: 10m, servers: ask}"',
    ],
    ['upload_rate: 10 Mbit', 'upload_rate is "10 Mbit"'],
    ['extra_service_envs: [hunter2]', 'item 1 is not NAME=value'],
    ['token: "$ANSIBLE_VAULT;1.1;AES256\\n6162"', '"token" is encrypted but has no !vault tag'],
    ['k3s_version: v1.35.6-k3s1', 'perhaps v1.35.6+k3s1'],
  ])('%s', async (vars, expected) => {
    const { errors } = await inventory(vars);
    expect(errors).toEqual([expect.stringContaining(expected)]);
    expect(errors.join()).not.toContain('hunter2');
  });

  it('and every example is accepted', async () => {
    const examples = allVariables().flatMap(({ name }) => exampleOf(name) ?? []);
    expect(examples.length).toBeGreaterThan(50);
    const unfit =
      /^(?:ansible_connection|ansible_host|k3s_version|pause_after|canary|server_group|agent_group|.*(?:_cidr|_ip|_manifests))\b/;
    const vars = examples.filter((example) => !unfit.test(example)).join(', ');
    expect((await inventory(vars)).errors).toEqual([]);
  });
});
