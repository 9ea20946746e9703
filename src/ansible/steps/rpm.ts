import type { Static } from '@sinclair/typebox';
import { defineStep } from '../../engine/step.ts';
import { anything, argumentsOf, flag, ignored, list, notSupported, path, text } from './arguments.ts';
import {
  autoremoveArgument,
  downgradeArgument,
  lockTimeoutArgument,
  packageQueries,
  planPackageStep,
  stateArgument,
  unsignedArgument,
} from './package-step.ts';

const args = argumentsOf(
  [],
  {
    name: list(
      "Packages, or paths or URLs of package files. `name-version` or `name=version` for a version, '*' with state: latest for all packages.",
      { aliases: ['pkg'] },
    ),
    state: stateArgument,
    update_cache: flag('Downloads the package lists first.', {
      aliases: ['expire-cache'],
    }),
    update_only: flag('Upgrades installed packages and installs no new ones.'),
    enablerepo: list('Disabled repositories to use for this step.'),
    disablerepo: list('Repositories not to use for this step.'),
    exclude: list('Packages that must not change.'),
    disable_excludes: text(
      'Ignores excludes in the configuration: `all`, `main`, or the name of a repository.',
    ),
    allowerasing: flag('Removes installed packages that conflict.'),
    nobest: flag('Installs an older version if the newest cannot be installed.'),
    skip_broken: flag('Skips packages that cannot be installed.'),
    cacheonly: flag('Downloads nothing: uses only cached lists and packages.'),
    releasever: text('Uses the packages of this release of the distribution.'),
    conf_file: path('An alternative configuration file.'),
    enable_plugin: list('Plugins to use for this step.'),
    disable_plugin: list('Plugins not to use for this step.'),
    sslverify: flag('Whether certificates of repositories must be valid. Default true.'),
    validate_certs: ignored(anything('Ignored: the package manager itself downloads package files.')),
    disable_gpg_check: unsignedArgument,
    install_weak_deps: flag('Whether to also install weak dependencies.'),
    autoremove: autoremoveArgument,
    allow_downgrade: downgradeArgument,
    lock_timeout: lockTimeoutArgument,
    use_backend: ignored(anything('Ignored: the name of the step, dnf or yum, chooses the program.')),
    install_repoquery: ignored(anything('Ignored, as in Ansible.')),
  },
  notSupported(['security', 'bugfix', 'download_only', 'installroot', 'list'], 'use `command`'),
);

function rpmStep(name: 'dnf' | 'yum', aliases?: readonly string[]) {
  return defineStep({
    name,
    aliases,
    summary: `Installs, upgrades or removes RPM packages with ${name}.`,
    args,
    freeForm: 'name',
    examples: [`- ${name}: name=iscsi-initiator-utils,nfs-utils state=present`],
    look: (args) => packageQueries(args, name),
    plan: (observed, args) =>
      planPackageStep(
        observed,
        args,
        {
          enableRepo: args.enablerepo,
          disableRepo: args.disablerepo,
          noGpgCheck: args.disable_gpg_check,
          installRecommends: args.install_weak_deps,
          autoremove: args.autoremove,
          allowDowngrade: args.allow_downgrade,
          extraArgs: optionsOf(args),
          installArgs: [
            ...(args.allowerasing === true ? ['--allowerasing'] : []),
            ...(args.skip_broken === true ? ['--skip-broken'] : []),
          ],
          lockTimeoutS: args.lock_timeout,
        },
        args.update_only,
      ),
  });
}

function optionsOf(given: Static<typeof args>): readonly string[] {
  return [
    ...(given.exclude === undefined ? [] : [`--exclude=${given.exclude.join(',')}`]),
    ...(given.disable_excludes === undefined ? [] : disableExcludes(given.disable_excludes)),
    ...(given.nobest === true ? ['--nobest'] : []),
    ...(given.cacheonly === true ? ['--cacheonly'] : []),
    ...(given.releasever === undefined ? [] : [`--releasever=${given.releasever}`]),
    ...(given.conf_file === undefined ? [] : [`--config=${given.conf_file}`]),
    ...(given.enable_plugin ?? []).map((plugin) => `--enableplugin=${plugin}`),
    ...(given.disable_plugin ?? []).map((plugin) => `--disableplugin=${plugin}`),
    ...(given.sslverify === false ? ['--setopt=sslverify=0'] : []),
  ];
}

/** dnf5 has only the `--setopt` form, and uses `*` for all repositories. */
function disableExcludes(which: string): readonly string[] {
  return [`--setopt=disable_excludes=${which === 'all' ? 'all,*' : which}`];
}

export const dnfStep = rpmStep('dnf', ['dnf5']);

export const yumStep = rpmStep('yum');
