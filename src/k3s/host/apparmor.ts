import { Type } from '@sinclair/typebox';
import { type AppArmor, appArmor, lacksAppArmorParser } from '../../ansible/facts/apparmor.ts';
import {
  type PackageManager,
  type PackageState,
  packages,
  packagesWhere,
} from '../../ansible/facts/package.ts';
import { askStable } from '../../engine/fact.ts';
import { type Plan, refuse, unchanged } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { planRequiredPackages } from './required-packages.ts';

/** The package that contains `apparmor_parser`. The RHEL family has none, because it uses SELinux. */
const parserPackages: Readonly<Partial<Record<PackageManager, string>>> = {
  apt: 'apparmor',
  zypper: 'apparmor-parser',
  pacman: 'apparmor',
  apk: 'apparmor',
};

interface Observed {
  readonly appArmor: AppArmor;
  readonly packages: PackageState;
}

/** Debian 11 and SUSE enable AppArmor in the kernel without installing the parser: containers then fail to start. */
export const k3sAppArmorStep = k3sStep<ReturnType<typeof Type.Object>, Observed>({
  name: 'k3s_apparmor',
  nodeEffect: 'live',
  summary: 'If AppArmor is enabled in the kernel, the parser that containers need is installed.',
  does: 'install the AppArmor parser',
  args: Type.Object({}, { additionalProperties: false }),
  examples: ['- k3s_apparmor:\n'],
  look: () => ({
    appArmor: askStable(appArmor),
    packages: askStable(
      packagesWhere(lacksAppArmorParser, packages(['apparmor', 'apparmor-parser'], undefined, false)),
    ),
  }),
  plan(observed): Plan<Observed> {
    if (!observed.appArmor.enabled)
      return unchanged('AppArmor is disabled, or managed by the container host');
    if (observed.appArmor.parser) return unchanged('apparmor_parser is installed');
    const { manager } = observed.packages;
    const name = manager === undefined ? undefined : parserPackages[manager];
    if (name === undefined) {
      return refuse(
        'AppArmor is enabled in the kernel, but apparmor_parser is missing',
        'Install the package that contains apparmor_parser, or boot with apparmor=0.',
      );
    }
    const plan = planRequiredPackages(observed.packages, [name]);
    if (plan.verdict !== 'change') {
      return plan.verdict === 'refuse'
        ? plan
        : refuse(`${name} is installed, but apparmor_parser is missing`, `Reinstall ${name} on the host.`);
    }
    return {
      ...plan,
      because: `AppArmor is enabled and its parser is missing: ${plan.because}`,
      after: { ...plan.after, appArmor: { enabled: true, parser: true } },
    };
  },
});
