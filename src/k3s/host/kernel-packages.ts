import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { type KernelModuleState, kernelModule } from '../../ansible/facts/kernel-module.ts';
import { type PackageState, packages } from '../../ansible/facts/package.ts';
import { argumentsOf, flag, whole } from '../../ansible/steps/arguments.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { k3sNode } from '../node/node.ts';
import { askService } from '../node/queries.ts';
import { planRequiredPackages } from './required-packages.ts';

const args = argumentsOf([], {
  allow_reboot: flag(
    'Reboots a host without k3s if an upgrade has removed the modules of the running kernel. Default false.',
  ),
  reboot_timeout: whole('Seconds that the reboot may take. Default 600.', { minimum: 1 }),
});

interface Observed {
  readonly facts: HostFacts;
  readonly bridge: KernelModuleState;
  readonly vxlan: KernelModuleState;
  readonly packages: PackageState;
  readonly service: InUse;
}

/**
 * Some systems have kernel modules that k3s needs in separate packages: br_netfilter on RHEL 10 and its derivatives
 * (another package for Oracle's kernel), vxlan on Ubuntu 21.10 to 23.10 for the Raspberry Pi.
 * @see https://docs.k3s.io/installation/requirements#operating-systems
 */
export const k3sKernelPackagesStep = defineStep<typeof args, Observed>({
  name: 'k3s_kernel_packages',
  summary:
    'If the system has the kernel modules for k3s in a separate package, that package is installed. If a reboot into a new kernel is pending, the host can be rebooted first.',
  args,
  examples: ['- k3s_kernel_packages:\n', '- k3s_kernel_packages: allow_reboot=true\n'],
  alters: ['bridge', 'vxlan'],
  look: (_args, host) => ({
    facts: askStable(hostFacts),
    bridge: ask(kernelModule('br_netfilter')),
    vxlan: ask(kernelModule('vxlan')),
    packages: askStable(packages([], undefined, false)),
    service: askService(k3sNode(host)),
  }),
  plan(observed, args): Plan<Observed> {
    const missing = [
      ...(observed.bridge === 'missing' ? ['br_netfilter'] : []),
      ...(observed.vxlan === 'missing' ? ['vxlan'] : []),
    ];
    const isNode = observed.service !== undefined && observed.service.state !== 'absent';
    if (missing.length > 0 && observed.facts.rebootPending && args.allow_reboot === true && !isNode)
      return change(
        `the kernel has no ${missing.join(', ')}, and a reboot is pending`,
        [
          {
            kind: 'reboot',
            because: 'the kernel that runs is no longer the installed one',
            deadlineMs: (args.reboot_timeout ?? 600) * 1000,
          },
        ],
        { touches: 'everything' },
      );
    const name = packageWith(observed.facts, missing);
    if (name === undefined)
      return unchanged(
        missing.length === 0
          ? 'the kernel has all modules'
          : 'fleet knows no package with the missing modules',
      );
    const plan = planRequiredPackages(observed.packages, [name]);
    if (plan.verdict !== 'change') {
      return plan.verdict === 'refuse'
        ? plan
        : refuse(
            `${name} is installed, but the running kernel has no ${missing.join(', ')}`,
            'The package is for another kernel: reboot the host into the newest one.',
          );
    }
    return {
      ...plan,
      because: `the kernel has no ${missing.join(', ')}: ${plan.because}`,
      touches: ['kernel-module:*'],
    };
  },
});

/** The package with the missing modules for the running kernel, if there is one. */
export function packageWith(facts: HostFacts, missing: readonly string[]): string | undefined {
  const family = [facts.os.id, ...facts.os.like];
  const is = (...names: readonly string[]) => names.some((name) => family.includes(name));
  if (missing.includes('br_netfilter') && is('rhel', 'fedora', 'centos')) {
    const kind = /uek/.test(facts.kernel) ? 'kernel-uek-modules-extra' : 'kernel-modules-extra';
    return `${kind}-${facts.kernel}`;
  }
  const isPiKernel = facts.kernel.endsWith('-raspi');
  return missing.includes('vxlan') && isPiKernel && is('ubuntu')
    ? `linux-modules-extra-${facts.kernel}`
    : undefined;
}
