import { kernelModule } from '../../ansible/facts/kernel-module.ts';
import { installedKernels } from '../host/facts/installed-kernels.ts';
import { kernelRemedy } from '../host/kernel-remedy.ts';
import { isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { missingPrograms } from './facts/missing-programs.ts';
import { autoFixed, error, warning } from './finding.ts';

/** Kernel modules that k3s needs, now and after the next boot. */
export const kernelModulesCheck = defineCheck({
  name: 'kernel-modules',
  seen: 'The running kernel or the kernel of the next boot lacks br_netfilter (on a Raspberry Pi with Ubuntu: vxlan). An error if fleet cannot get the module for the running kernel.',
  why: 'Without br_netfilter, pods cannot reach Services on their own node. RHEL 10 has it in kernel-modules-extra, which cloud images lack, and a new minor release takes older kernels out of the repositories of Rocky and Alma.',
  fix: '`fleet up` installs the package, except with `airgap_dir`. If it is gone for the running kernel, set `allow_reboot: true`: a host without k3s then gets the newest kernel.',
  onRunningNode: 'warning',
  queries: {
    bridge: kernelModule('br_netfilter'),
    vxlan: kernelModule('vxlan'),
    kernels: ({ settings }) => installedKernels(settings.airgapDir !== undefined),
    missingPrograms,
  },
  judge(observed) {
    const { host, facts, bridge, vxlan, kernels, preparation } = observed;
    if (bridge === undefined || vxlan === undefined) return [];
    if (bridge === 'missing' && observed.missingPrograms?.includes('modprobe'))
      return [error(host, 'it has no modprobe to load br_netfilter', 'Install the package kmod.')];
    const remedy = kernelRemedy(
      { facts, bridge, vxlan, kernels },
      {
        allowReboot: preparation.allowReboot,
        isNode: !isFresh(observed),
        isOffline: observed.node.settings.airgapDir !== undefined,
      },
    );
    if (remedy === undefined) return [];
    if ('fix' in remedy) {
      // The upgrade comes first, and may bring another kernel.
      const isError = remedy.isFatal && preparation.systemUpgrade !== true;
      return [(isError ? error : warning)(host, remedy.because, remedy.fix)];
    }
    const steps = [
      ...(remedy.install.length > 0 ? [`installs ${remedy.install.join(', ')}`] : []),
      ...(remedy.reboots ? ['reboots the host (allow_reboot)'] : []),
    ];
    return [autoFixed(host, remedy.because, `it ${steps.join(' and ')}`)];
  },
});
