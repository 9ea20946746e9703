import { expect, test } from 'vitest';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

async function found(version: string, variable: string): Promise<readonly string[]> {
  const { errors, warnings } = validateFleet(
    await loadYaml(`k3s_cluster:
  children: {server: {hosts: {s1: }}, agent: {hosts: {a1: }}}
  vars:
    k3s_version: ${/^\d+$/.test(version) ? `v1.${version}.5+k3s1` : version}
    ${variable}\n`),
  );
  return Object.entries({ error: errors, warning: warnings }).flatMap(([kind, problems]) =>
    problems
      .filter(({ code }) => code === 'K3S_SETTING')
      .map(({ where, message }) => `${kind} ${where?.line}:${where?.column} ${message}`),
  );
}

const gone = 'feature-gates=UserNamespacesPodSecurityStandards=true';

test.each([
  'kube-apiserver',
  'kube-controller-manager',
  'kube-controller',
  'kube-cloud-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kube-proxy',
])('a removed gate in %s-arg is an error at its position', async (component) => {
  const variable = `extra_server_args: --debug --${component}-arg=${gone}`;
  expect(await found('35', variable)).toEqual([
    expect.stringMatching(/^error 5:32 .*UserNamespacesPodSecurityStandards.*v1\.35/),
  ]);
  expect(await found('34', variable)).toEqual([]);
});

test.each<[string, string, readonly RegExp[]]>([
  ['v1.35', `--kubelet-arg=${gone}`, [/^error/]],
  ['stable', `--kubelet-arg=${gone}`, []],
  ['40', `--kubelet-arg=${gone}`, [/^error/]],
  ['36', '--kubelet-arg=feature-gates=NotYetInvented=true,AllAlpha=false', []],
  ['36', `--kubelet-arg=${gone},MemoryManager=false`, [/UserNamespaces/, /MemoryManager, which is removed/]],
  [
    '36',
    '--kube-apiserver-arg=--feature-gates+=kube:MemoryManager=true',
    [/MemoryManager, which is removed/],
  ],
  ['33', '--kubelet-arg=feature-gates=SidecarContainers=false', [/^error.*locked to true/]],
  ['32', '--kubelet-arg=feature-gates=SidecarContainers=false', []],
  ['33', '--kubelet-arg=feature-gates=SidecarContainers=True', []],
  ['33', '--kubelet-arg=feature-gates=SidecarContainers=false,SidecarContainers=true', []],
  [
    '33',
    '--kube-apiserver-arg=feature-gates=SidecarContainers=false --kube-apiserver-arg=emulated-version=1.32',
    [],
  ],
  ['35', `--kube-proxy-arg=${gone} --disable-kube-proxy`, []],
  ['37', '--kubelet-arg=feature-gates=SidecarContainers=true', [/^error.*removed from Kubernetes v1\.37/]],
  ['37', '--kubelet-arg=containerd=/run/c.sock', [/^error.*flag containerd,/]],
  ['37', '--etcd-arg=experimental-initial-corrupt-check=true', [/^warning.*etcd would ignore it/]],
  ['36', '--etcd-arg=experimental-initial-corrupt-check=true', []],
  ['37', '--etcd-arg=warning-apply-duration=1s', []],
  ['35', '--kubelet-arg=pod-infra-container-image=pause', [/^error.*flag pod-infra-container-image,/]],
  ['33', '--kube-apiserver-arg=cloud-provider=external', [/^error.*flag cloud-provider,/]],
  ['33', '--kubelet-arg=cloud-provider=external', []],
  ['30', '--kube-controller-manager-arg=pod-eviction-timeout=1m', [/^error/]],
  [
    '30',
    '--kube-apiserver-arg=enable-admission-plugins=NodeRestriction,SecurityContextDeny',
    [/plugin SecurityContextDeny/],
  ],
])('%s with %s', async (version, args, expected) => {
  expect(await found(version, `extra_server_args: ${args}`)).toEqual(
    expected.map((text) => expect.stringMatching(text)),
  );
});

test('the config of an agent is checked too, whose kube-proxy may be off', async () => {
  expect(
    await found('35', `agent_config_yaml: |\n      kubelet-arg+: [${gone}]\n      kube-proxy-arg: ${gone}`),
  ).toEqual([expect.stringMatching(/^error 6:7/), expect.stringMatching(/^warning 7:7/)]);
});
