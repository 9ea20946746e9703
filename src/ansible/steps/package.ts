import type { TProperties } from '@sinclair/typebox';
import { listed } from '../../core/words.ts';
import type { Queries } from '../../engine/fact.ts';
import { type AnyStep, defineStep, type Plan, refuse } from '../../engine/step.ts';
import { type PackageManager, packageManagers } from '../facts/package.ts';
import { aptStep } from './apt.ts';
import { type ArgumentSchema, argumentsOf, choice, flag, isIgnored, list, whole } from './arguments.ts';
import { apkStep, pacmanStep, zypperStep } from './community-packages.ts';
import { unknownManager } from './package-change.ts';
import { type ObservedPackage, packageQueries, stateArgument } from './package-step.ts';
import { dnfStep, yumStep } from './rpm.ts';

const stepOf: Readonly<Record<PackageManager, AnyStep>> = {
  apt: aptStep,
  dnf: dnfStep,
  yum: yumStep,
  zypper: zypperStep,
  pacman: pacmanStep,
  apk: apkStep,
};

const commonArguments = {
  name: list(
    "Packages, by their names in the distribution of the host. `name=version` for a version, '*' with state: latest for all packages.",
    { aliases: ['pkg', 'package'] },
  ),
  state: stateArgument,
  use: choice(['auto', ...packageManagers], 'The package manager. Default: detected on the host.'),
  update_cache: flag('Downloads the package lists first.', {
    aliases: ['update-cache', 'expire-cache', 'refresh'],
  }),
  cache_valid_time: whole('Downloads the package lists only if they are older than this, in seconds.', {
    minimum: 0,
  }),
};

function propertiesOf(manager: PackageManager): Readonly<Record<string, ArgumentSchema>> {
  return stepOf[manager].args.properties;
}

function managersWith(argument: string): readonly PackageManager[] {
  return packageManagers.filter((manager) => Object.hasOwn(propertiesOf(manager), argument));
}

function descriptionOf(argument: string): string {
  const managers = managersWith(argument);
  const [first, ...others] = new Set(managers.map((manager) => propertiesOf(manager)[argument]?.description));
  return others.length === 0 ? `${first} For ${listed(managers)}.` : `As in the steps ${listed(managers)}.`;
}

function isIgnoredByAll(argument: string): boolean {
  return managersWith(argument).every((manager) => propertiesOf(manager)[argument]?.[isIgnored] === true);
}

/** The other arguments of all package managers. If several have one, the first defines its type. */
function managerArguments(): TProperties {
  const properties: TProperties = {};
  for (const manager of packageManagers)
    for (const [name, schema] of Object.entries(propertiesOf(manager)))
      if (!Object.hasOwn(commonArguments, name))
        properties[name] ??= {
          ...schema,
          description: descriptionOf(name),
          [isIgnored]: isIgnoredByAll(name),
        };
  return properties;
}

const args = argumentsOf([], { ...commonArguments, ...managerArguments() } as typeof commonArguments);

export const packageStep = defineStep<typeof args, ObservedPackage>({
  name: 'package',
  summary: 'Installs, upgrades or removes packages with the package manager of the host.',
  args,
  freeForm: 'name',
  examples: [
    `- package: name=curl,open-iscsi state=present`,
    `- package:\n    name: [nfs-common]\n    update_cache: true`,
    `- package:\n    name: htop\n    enablerepo: epel\n  when: ansible_os_family == 'RedHat'`,
  ],
  // The package manager is not known yet, so the queries of all are sent.
  look: (args, host): Queries<ObservedPackage> => ({
    ...aptStep.look(args, host),
    ...packageQueries(withUpgradeFlag(args), args.use === 'auto' ? undefined : args.use),
  }),
  plan(observed, args, host): Plan<ObservedPackage> {
    const { manager } = observed.packages;
    if (manager === undefined) return unknownManager;
    const foreign = Object.keys(args).find(
      (name) => !Object.hasOwn(commonArguments, name) && !managersWith(name).includes(manager),
    );
    if (foreign !== undefined)
      return refuse(
        `${foreign} is an argument for ${listed(managersWith(foreign))}, but the host uses ${manager}`,
        'Remove the argument, or limit the task with `when: ansible_pkg_mgr == …`.',
      );
    return stepOf[manager].plan(observed, manager === 'apt' ? args : withUpgradeFlag(args), host);
  },
});

/** `upgrade` is a word for apt, and a boolean for pacman and apk. */
function withUpgradeFlag<Args extends object>(args: Args): Args & { readonly upgrade?: boolean } {
  return { ...args, upgrade: 'upgrade' in args && args.upgrade !== 'no' };
}
