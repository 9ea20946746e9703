import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { parseHostFacts } from '../../../src/ansible/facts/host.ts';
import type { KernelModuleState } from '../../../src/ansible/facts/kernel-module.ts';
import { type InstalledKernels, installedKernels } from '../../../src/k3s/host/facts/installed-kernels.ts';
import { k3sKernelPackagesStep } from '../../../src/k3s/host/kernel-packages.ts';
import { kernelModulesCheck } from '../../../src/k3s/preflight/kernel-findings.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const [old, newer, newest] = ['55.9.1.el10_0', '55.12.1.el10_0', '124.8.1.el10_1'].map(
  (release) => `6.12.0-${release}.x86_64`,
) as [string, string, string];
const extra = (version: string): string => `kernel-modules-extra-${version}`;
const facts = parseHostFacts({
  stdout: `===os\nID=rocky\nID_LIKE="rhel fedora"\n===uname\nx86_64\n${old}\n#1\nn\n`,
  stderr: '',
  code: 0,
});
const next = { release: newer, missing: ['br_netfilter'] };
const all = [old, newer, newest].map(extra);
const laterOnly = [newest, newer].map(extra);

interface Case extends InstalledKernels {
  readonly bridge?: 'loaded';
  readonly allowReboot?: true;
  readonly isNode?: true;
  readonly isOffline?: true;
}

test.each<[string, Case, string | RegExp, string]>([
  ['the package is there', { available: all }, `install ${extra(old)}`, 'fixed'],
  ['dnf does not answer', {}, `install ${extra(old)}`, 'fixed'],
  ['it is gone', { available: laterOnly }, /do not have .*allow_reboot: true/, 'error'],
  [
    'it is gone, with allow_reboot',
    { available: laterOnly, allowReboot: true },
    `install kernel-${newest} ${extra(newest)}; reboot`,
    'fixed',
  ],
  [
    'it is gone on a node',
    { available: laterOnly, allowReboot: true, isNode: true },
    /reboot it\.$/,
    'error',
  ],
  ['no repository has it', { available: [], allowReboot: true }, /Enable the repository/, 'error'],
  ['offline', { isOffline: true, allowReboot: true }, /airgap_dir.*Install kernel-modules-extra-6/, 'error'],
  ['a new kernel waits', { next, available: all }, `install ${extra(old)} ${extra(newer)}`, 'fixed'],
  [
    'a new kernel waits, with allow_reboot',
    { next, available: laterOnly, allowReboot: true },
    `install ${extra(newer)}; reboot`,
    'fixed',
  ],
  [
    'a new kernel with the module waits, offline',
    { next: { ...next, missing: [] }, allowReboot: true, isOffline: true },
    'reboot',
    'fixed',
  ],
  [
    'only the next kernel lacks it',
    { bridge: 'loaded', next, isNode: true },
    `install ${extra(newer)}`,
    'fixed',
  ],
  ['the same offline', { bridge: 'loaded', next, isOffline: true }, 'unchanged', 'warning'],
])(
  '%s',
  async (_, { bridge = 'missing', allowReboot, isNode, isOffline, ...kernels }, expected, severity) => {
    const host = (await nodesOf({ vars: isOffline ? { airgap_dir: '/srv/k3s' } : {} }))('s1');
    const service = {
      state: isNode ? 'active' : 'absent',
      enabled: false,
      invocation: '',
      newerThanStart: [],
    } as const;
    const observed = {
      facts,
      bridge: bridge as KernelModuleState,
      vxlan: 'available',
      kernels,
      service,
    } as const;
    const packages = { manager: 'dnf', installed: new Map(), upgrades: new Map(), listsAgeS: 60 } as const;
    const plan = k3sKernelPackagesStep.plan({ ...observed, packages }, { allow_reboot: allowReboot }, host);
    const outcome =
      plan.verdict === 'change'
        ? plan.actions.map((action) => (action.kind === 'run' ? action.what : action.kind)).join('; ')
        : plan.verdict === 'refuse'
          ? `${plan.because} ${plan.fix}`
          : plan.verdict;
    expect(outcome).toEqual(typeof expected === 'string' ? expected : expect.stringMatching(expected));
    const vars = { allow_reboot: allowReboot, airgap_dir: isOffline ? '/srv/k3s' : undefined };
    // While k3s runs, an error would be a warning.
    const answers = { ...observed, service: { state: isNode ? 'inactive' : 'absent' } };
    const found = await findingsOf(kernelModulesCheck, [{ name: 's1', answers }], vars);
    expect(found.map((one) => (one.isMended ? 'fixed' : one.severity))).toEqual([severity]);
  },
);

test.each<[string, readonly string[], string, boolean, InstalledKernels]>([
  ['all have the module', [old, newer, newest], '', false, {}],
  [
    'the highest version boots next',
    [old],
    '',
    false,
    { next: { ...next, release: newest }, available: ['asked'] },
  ],
  ['grubby names another', [old], newer, true, { next }],
  ['only a kernel that does not boot lacks it', [old], old, false, {}],
])('the kernels on the disk: %s', (_, complete, chosen, isOffline, expected) => {
  const root = emptyFolder();
  const put = (path: string, text = ''): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  };
  for (const kernel of [old, newer, newest]) {
    put(`modules/${kernel}/modules.builtin`);
    put(`modules/${kernel}/kernel/drivers/net/vxlan/vxlan.ko.xz`);
  }
  for (const kernel of complete) put(`modules/${kernel}/kernel/net/bridge/br_netfilter.ko.xz`);
  const outputs = { uname: old, grubby: chosen && `/boot/vmlinuz-${chosen}`, dnf: 'available asked' };
  for (const [name, output] of Object.entries(outputs)) put(`bin/${name}`, `#!/bin/sh\necho ${output}`);
  const fact = installedKernels(isOffline, join(root, 'modules'));
  const env = { PATH: `${root}/bin:${process.env.PATH}` };
  const { stdout, stderr } = spawnSync('sh', ['-c', fact.sh.text], { env, encoding: 'utf8' });
  expect(fact.parse({ stdout, stderr, code: 0 })).toEqual(expected);
});
