import type { TProperties } from '@sinclair/typebox';
import { defineStep } from '../../engine/step.ts';
import { argumentsOf, flag, list, notSupported } from './arguments.ts';
import {
  autoremoveArgument,
  downgradeArgument,
  packageQueries,
  planPackageStep,
  stateArgument,
  unsignedArgument,
} from './package-step.ts';

/** The arguments common to the community.general package modules, plus `more`. */
function packageArguments<Properties extends TProperties>(more: Properties, unsupported: readonly string[]) {
  const shared = {
    name: list("Packages. '*' with state: latest for all packages.", { aliases: ['pkg', 'package'] }),
    state: stateArgument,
    update_cache: flag('Downloads the package lists first.', {
      aliases: ['update-cache', 'refresh'],
    }),
    extra_args: list('Extra arguments for the package manager.'),
  };
  return argumentsOf([], { ...shared, ...more }, notSupported(unsupported, 'use `command`'));
}

const upgrade = flag('Upgrades all packages.');

const apkArgs = packageArguments(
  {
    upgrade,
    repository: list('Repositories to use in addition to those in /etc/apk/repositories.'),
    no_cache: flag('Does not cache package lists or packages.'),
  },
  ['available', 'world'],
);

const pacmanArgs = packageArguments(
  {
    upgrade,
    force: flag(
      'Removes a package even if others depend on it. With update_cache, downloads package lists that are up to date too.',
    ),
  },
  ['reason', 'executable'],
);

const zypperArgs = packageArguments(
  {
    disable_recommends: flag('Whether to skip recommended packages. Default true.'),
    disable_gpg_check: unsignedArgument,
    oldpackage: downgradeArgument,
    force: flag(
      'Allows a downgrade, or a change of vendor or architecture. With state: latest, reinstalls the package.',
    ),
    force_resolution: flag('Removes packages that conflict.'),
    allow_vendor_change: flag('Lets a package of another vendor replace the installed one.'),
    replacefiles: flag('Replaces files of other packages.'),
    clean_deps: autoremoveArgument,
  },
  ['type: pattern', 'state: dist-upgrade'],
);

export const apkStep = defineStep({
  name: 'apk',
  summary: 'Installs, upgrades or removes Alpine packages.',
  args: apkArgs,
  freeForm: 'name',
  examples: ['- apk: name=curl state=present'],
  look: (args) => packageQueries(args, 'apk'),
  plan: (observed, args) =>
    planPackageStep(observed, args, {
      extraArgs: [
        ...(args.no_cache === true ? ['--no-cache'] : []),
        ...(args.repository ?? []).flatMap((one) => ['--repository', one]),
        ...(args.extra_args ?? []),
      ],
    }),
});

export const pacmanStep = defineStep({
  name: 'pacman',
  summary: 'Installs, upgrades or removes Arch Linux packages.',
  args: pacmanArgs,
  freeForm: 'name',
  examples: ['- pacman: name=curl state=present'],
  look: (args) => packageQueries(args, 'pacman'),
  plan: (observed, args) =>
    planPackageStep(observed, args, { extraArgs: args.extra_args, force: args.force }),
});

export const zypperStep = defineStep({
  name: 'zypper',
  summary: 'Installs, upgrades or removes openSUSE and SLES packages.',
  args: zypperArgs,
  freeForm: 'name',
  examples: ['- zypper: name=curl state=present'],
  look: (args) => packageQueries(args, 'zypper'),
  plan: (observed, args) =>
    planPackageStep(observed, args, {
      installRecommends: args.disable_recommends === false,
      noGpgCheck: args.disable_gpg_check,
      allowDowngrade: args.oldpackage,
      autoremove: args.clean_deps,
      extraArgs: args.extra_args,
      installArgs: [
        ...(args.force === true ? ['--force'] : []),
        ...(args.force_resolution === true ? ['--force-resolution'] : []),
        ...(args.allow_vendor_change === true ? ['--allow-vendor-change'] : []),
        ...(args.replacefiles === true ? ['--replacefiles'] : []),
      ],
    }),
});
