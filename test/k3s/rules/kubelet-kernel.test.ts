import { expect, it } from 'vitest';
import { noContent, noFile, sha256Of } from '../../../src/ansible/facts/file.ts';
import { k3sKubeletKernelStep, kubeletSysctlFile } from '../../../src/k3s/host/kubelet-kernel.ts';
import { kubeletKernelParameters } from '../../../src/k3s/rules/kubelet-kernel.ts';
import { type AnyPlan, actionsIn, decided, nodesOf, writtenBy } from './inventory-of.ts';

const directory = { type: 'directory', mode: '0755', owner: 'root', group: 'root' };
const file = { type: 'file', mode: '0644', owner: 'root', group: 'root' };
const overcommit = {
  name: 'vm.overcommit_memory',
  current: '0',
  desired: '1',
  isWritable: true,
  isOfKernel: true,
};
const protect = { server_config_yaml: 'protect-kernel-defaults: true' };

/** A sysctl file that sets all parameters: to the kubelet's values, except for those given. */
function siteFile(name: string, values: Readonly<Record<string, string>> = {}): object {
  const path = `/etc/sysctl.d/${name}`;
  return {
    files: [{ path, target: path }],
    ...Object.fromEntries(
      kubeletKernelParameters.map((one) => [
        `lines:${one.name}`,
        [{ path, value: values[one.name] ?? one.value }],
      ]),
    ),
  };
}

async function planned(vars: Record<string, unknown>, more: object = {}): Promise<AnyPlan> {
  const observed = {
    config: noContent,
    parts: [],
    written: new Map(),
    file: noFile,
    content: noContent,
    parent: { self: directory, followed: directory },
    me: { user: 'root', group: 'root', uid: 0, home: '/root' },
    facts: { container: '' },
    differing: [],
    files: [],
    ...Object.fromEntries(kubeletKernelParameters.map(({ name }) => [`lines:${name}`, []])),
    ...more,
  };
  return decided(k3sKubeletKernelStep, observed, (await nodesOf({ vars }))('s1'));
}

it('sets the parameters now and for the next boot', async () => {
  const plan = await planned(protect, { differing: [overcommit] });
  expect(actionsIn(plan).at(-1)).toBe('set vm.overcommit_memory to 1');
  expect(writtenBy(plan, kubeletSysctlFile).text).toContain(
    'vm.overcommit_memory=1\nvm.panic_on_oom=0\nkernel.panic=10\nkernel.panic_on_oops=1\n',
  );
});

it('writes the file if only a running kubelet has set the values, also for a setting in a file of the host', async () => {
  const plan = await planned(
    {},
    { parts: [{ name: '10-cis.yaml', text: 'protect-kernel-defaults: true\n' }] },
  );
  expect(actionsIn(plan)).toEqual([expect.stringContaining(kubeletSysctlFile)]);
});

it.each<[string, Record<string, unknown>, object]>([
  ['without protect-kernel-defaults', {}, { differing: [overcommit] }],
  ['where a file of the site sets them', protect, siteFile('90-kubelet.conf')],
  [
    'in the kernel of the host of a container',
    protect,
    { facts: { container: 'lxc' }, differing: [overcommit] },
  ],
  ['in a container whose host has set them', protect, { facts: { container: 'lxc' } }],
])('changes nothing %s', async (_where, vars, more) => {
  expect((await planned(vars, more)).verdict).toBe('unchanged');
});

it('warns of a later file with another value', async () => {
  expect(await planned(protect, siteFile('zzz.conf', { 'kernel.panic': '5' }))).toMatchObject({
    warning: { message: expect.stringContaining('/etc/sysctl.d/zzz.conf then sets kernel.panic to 5') },
  });
});

it('removes the file when the setting has left the inventory', async () => {
  const plan = await planned(
    {},
    { file: { self: file, followed: file }, content: { text: 'x', sha256: sha256Of('x') } },
  );
  expect(actionsIn(plan)).toEqual([`remove ${kubeletSysctlFile}`]);
});
