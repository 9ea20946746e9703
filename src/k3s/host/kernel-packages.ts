import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { type KernelModuleState, kernelModule } from '../../ansible/facts/kernel-module.ts';
import { type PackageState, packages, packagesWhere } from '../../ansible/facts/package.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import { type InstalledKernels, installedKernels } from './facts/installed-kernels.ts';
import { kernelRemedy } from './kernel-remedy.ts';
import { rebootDeadlineMs, rebootTimeout } from './reboot-timeout.ts';
import { planRequiredPackages } from './required-packages.ts';

const args = argumentsOf([], {
  allow_reboot: flag(
    'Reboots a host without k3s if only another kernel can have the modules. Default false.',
  ),
  reboot_timeout: rebootTimeout,
});

const installPackages = 'install the kernel module packages';

interface Observed {
  readonly facts: HostFacts;
  readonly bridge: KernelModuleState;
  readonly vxlan: KernelModuleState;
  readonly kernels: InstalledKernels;
  readonly packages: PackageState;
  readonly service: InUse;
}

/**
 * Some systems have kernel modules that k3s needs in separate packages: br_netfilter on RHEL 10 and its derivatives
 * (another package for Oracle's kernel), vxlan on Ubuntu 21.10 to 23.10 for the Raspberry Pi.
 * @see https://docs.k3s.io/installation/requirements#operating-systems
 */
export const k3sKernelPackagesStep = k3sStep<typeof args, Observed>({
  name: 'k3s_kernel_packages',
  nodeEffect: 'reboot',
  summary:
    'If the system has the kernel modules for k3s in a separate package, that package is installed, also for the kernel of the next boot. If a reboot is pending, or the package of the running kernel is gone, the host can be rebooted into a newer kernel.',
  does: installPackages,
  args,
  examples: ['- k3s_kernel_packages:\n', '- k3s_kernel_packages: allow_reboot=true\n'],
  alters: ['bridge', 'vxlan', 'kernels'],
  look(_args, host) {
    const isOffline = k3sNode(host).settings.airgapDir !== undefined;
    const manager = packages([], undefined, false);
    return {
      facts: askStable(hostFacts),
      bridge: ask(kernelModule('br_netfilter')),
      vxlan: ask(kernelModule('vxlan')),
      kernels: ask(installedKernels(isOffline)),
      // Without a network no package is installed.
      packages: askStable(isOffline ? packagesWhere(sh`false`, manager) : manager),
      service: askService(k3sNode(host)),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const remedy = kernelRemedy(observed, {
      allowReboot: args.allow_reboot === true,
      isNode: observed.service !== undefined && observed.service.state !== 'absent',
      isOffline: k3sNode(host).settings.airgapDir !== undefined,
    });
    if (remedy === undefined) return unchanged('the kernel needs no package');
    const { because } = remedy;
    if ('fix' in remedy) return remedy.isFatal ? refuse(because, remedy.fix) : unchanged(because);
    const reboot: Action = {
      kind: 'reboot',
      because: 'the kernel that runs is no longer the installed one',
      deadlineMs: rebootDeadlineMs(args.reboot_timeout),
    };
    if (remedy.install.length === 0)
      return change(because, [reboot], { does: ['reboot into the new kernel'], touches: 'everything' });
    const plan = planRequiredPackages(observed.packages, remedy.install);
    if (plan.verdict !== 'change') return plan;
    return change(`${because}: ${plan.because}`, remedy.reboots ? [...plan.actions, reboot] : plan.actions, {
      does: remedy.reboots ? [installPackages, 'reboot'] : undefined,
      touches: remedy.reboots ? 'everything' : ['kernel-module:*'],
    });
  },
});
