import { describe, expect, it } from 'vitest';
import { formatPlace } from '../../../src/core/errors.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

const cluster = `k3s_cluster:
  children:
    server: {hosts: {s1: }}
    agent: {hosts: {a1: }}
  vars:
    k3s_version: v1.35.6+k3s1
`;

/** What `fleet validate` says of variables from line 7 on, as `line:column message | fix`; warnings begin with `warning`. */
async function said(vars: string, release = 'v1.35.6+k3s1'): Promise<readonly string[]> {
  const { errors, warnings } = validateFleet(
    await loadYaml(`${cluster.replace('v1.35.6+k3s1', release)}${vars}`),
  );
  const line = (mark: string) => (problem: (typeof errors)[number]) =>
    `${mark}${problem.where === undefined ? '' : formatPlace(problem.where).replace('/inv/hosts.yml:', '')} ${problem.message} | ${problem.fix}`;
  return [...errors.map(line('')), ...warnings.map(line('warning '))];
}

describe('a wrong setting of k3s is found with its place', () => {
  it.each<[string, string, string, RegExp]>([
    [
      'a word after which k3s reads no flags',
      '    extra_server_args: --disable traefik servicelb --flannel-backend=host-gw\n',
      '7:42',
      /servicelb .*ignores it and all that follows: --flannel-backend=host-gw \| Repeat the flag: --disable servicelb/,
    ],
    [
      'a flag in the middle of a folded text',
      '    extra_server_args: >-\n      --disable traefik\n      --flannel-backend wireguard\n',
      '9:7',
      /removed in v1\.26 \| Write wireguard-native/,
    ],
    [
      'an item of a list',
      '    extra_agent_args:\n      - --node-label a=b\n      - --node-taint a=b:noschedule\n',
      '9:9',
      /Did you mean a=b:NoSchedule/,
    ],
    [
      'a repeated key',
      '    agent_config_yaml: |\n      kubelet-arg: root-dir=/a\n      kubelet-arg: max-pods=500\n',
      '9:7',
      /kubelet-arg is set twice/,
    ],
    [
      'a mapping in place of texts',
      '    server_config_yaml: |\n      # pods\n      kubelet-arg:\n        max-pods: 200\n',
      '9:7',
      /Write kubelet-arg: \[max-pods=200\]/,
    ],
    [
      'registries without a colon',
      '    registries_config_yaml: |\n      mirrors:\n        r.example.com"\n          - https://r.example.com/v2\n',
      '9:9',
      /mirrors must be a mapping/,
    ],
    [
      'a text with quotes around it',
      `    server_config_yaml: "flannel-backend: vxlan\\nselinux: 'yes'"\n`,
      '7:50',
      /selinux: yes must be true or false/,
    ],
    [
      'a long dash',
      '    extra_server_args: —disable traefik\n',
      '7:24',
      /typographic dash \(—, U\+2014\).* \| Write --disable/,
    ],
  ])('%s', async (_what, vars, place, message) => {
    const [first = '', ...more] = await said(vars);
    expect(first.split(' ')[0]).toBe(place);
    expect(first).toMatch(message);
    expect(more).toEqual([]);
  });

  it('in a template, at the variable', async () => {
    const vars = '    backend: ipsec\n    server_config_yaml: "flannel-backend: {{ backend }}"\n';
    expect(await said(vars)).toEqual([expect.stringMatching(/^8:5 .*ipsec was removed in v1\.27/)]);
  });

  it('for a channel too, as far as no release can have it', async () => {
    const vars = '    extra_server_args: --disble traefik --some-new-flag=1 --flannel-backend=ipsec\n';
    expect(await said(vars, 'stable')).toEqual([
      expect.stringMatching(/^7:24 .*not a setting of a k3s server v1\.37 .*Did you mean `disable`/),
      expect.stringMatching(/^7:59 .*ipsec/),
    ]);
  });

  it('and never shows a secret', async () => {
    const vars = `    extra_server_args: --token hunter2-9LbT4hRz hunter3 --agent-token=hunter4
    registries_config_yaml: "configs: {r: {auth: [hunter5]}}"
    server_config_yaml: "datastore-endpoint: {postgres: hunter6}"
`;
    const all = await said(vars);
    expect(all).toHaveLength(3);
    expect(all.join('\n')).not.toContain('hunter');
  });
});

it('what k3s reads as it is meant is valid', async () => {
  const vars = `    extra_server_args: --disable=traefik,servicelb -d /mnt/k3s --kubelet-arg --max-pods=9 --secrets-encryption --node-label room=1
    server_config_yaml: |
      cluster-init: yes
      write-kubeconfig-mode: 644
      tls-san: [a.example.org]
      tls-san+: b.example.org
      kube-apiserver-arg:
        - feature-gates=SomeGate=true
        - profiling
    registries_config_yaml: |
      mirrors:
        docker.io: {endpoint: [https://mirror.example.org], rewrite: {"^a": b}}
        "*":
      configs:
        mirror.example.org: {auth: {username: 12, password: x}, tls: {insecure_skip_verify: yes}}
`;
  expect(await said(vars)).toEqual([]);
});
