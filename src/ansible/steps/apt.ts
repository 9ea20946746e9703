import { posix } from 'node:path';
import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import { commaParts } from '../../core/words.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { inEnglish } from '../facts/english.ts';
import { sha256Of } from '../facts/file.ts';
import { type DebFile, debFile } from '../facts/package.ts';
import { parseUpgrades, throwIfFailed, upgradesOf } from '../facts/package-upgrades.ts';
import { marksQuery, type ObservedMarks, withManualMarks } from './apt-marks.ts';
import { anything, argumentsOf, choice, flag, ignored, list, path, text, whole } from './arguments.ts';
import { downloadScript, fileNameInUrl } from './download.ts';
import { aptCleanupIgnored } from './error-codes.ts';
import { transactionResult } from './package-change.ts';
import { needsRefresh, withRefresh } from './package-refresh.ts';
import { aptGet, type PackageOptions, transactionMinutes } from './package-scripts.ts';
import {
  autoremoveArgument,
  isEverything,
  lockTimeoutArgument,
  type ObservedPackage,
  packageStates,
  packagesQuery,
  planPackageStep,
} from './package-step.ts';
import { planUnpredictable } from './package-unpredictable.ts';
import { waitForPackages } from './package-wait.ts';
import { run, runToEnd } from './run-action.ts';
import { isUrl } from './small-file.ts';
import { allUpToDate, upgradeAction, upgradeChange } from './upgrade-all.ts';

const args = argumentsOf(
  [],
  {
    name: list(
      "Packages. `name=version` or `name>=version` for a version, `name=1.2*` for a pattern, '*' with state: latest for all packages.",
      { aliases: ['package', 'pkg'] },
    ),
    state: choice(
      [...packageStates, 'fixed'],
      'Installed (`present`, the default, and `fixed`), the latest version, or removed.',
    ),
    deb: path('A package file to install instead of name, or its URL.'),
    update_cache: flag('Downloads the package lists first.', {
      aliases: ['update-cache'],
    }),
    cache_valid_time: whole('Downloads the package lists only if they are older than this, in seconds.', {
      minimum: 0,
    }),
    upgrade: choice(
      ['no', 'yes', 'safe', 'full', 'dist'],
      'Upgrades all installed packages. `dist` and `full` may remove some.',
    ),
    purge: flag('Also removes configuration files.'),
    autoremove: autoremoveArgument,
    autoclean: flag('Without a name: deletes downloaded package files that are no longer in any repository.'),
    default_release: text('The release to prefer, for instance bookworm-backports.', {
      aliases: ['default-release'],
    }),
    install_recommends: flag(
      'Whether to also install recommended packages. Default: see apt.conf; false with deb.',
      {
        aliases: ['install-recommends'],
      },
    ),
    allow_downgrade: flag('Lets an older version replace a newer one.', {
      aliases: ['allow-downgrade', 'allow_downgrades', 'allow-downgrades'],
    }),
    allow_unauthenticated: flag('Installs packages without a valid signature. Importing the key is safer.', {
      aliases: ['allow-unauthenticated'],
    }),
    allow_change_held_packages: flag('Also changes packages that are on hold.'),
    fail_on_autoremove: flag('Fails if packages would be removed.'),
    force: flag('Allows unsigned, older and held packages, and removing essential ones.'),
    clean: flag('Deletes downloaded package files first.'),
    update_cache_retries: ignored(anything('Ignored: use retries and until.')),
    update_cache_retry_max_delay: ignored(anything('Ignored: use retries and until.')),
    force_apt_get: ignored(flag('Ignored: fleet always uses apt-get, never aptitude.')),
    lock_timeout: lockTimeoutArgument,
    only_upgrade: flag('Upgrades installed packages and installs no new ones.'),
    dpkg_options: text('Comma-separated dpkg options. Default force-confdef,force-confold.'),
  },
  {
    names: ['policy_rc_d', 'state: build-dep'],
    text: 'Not supported: `policy_rc_d` (create /usr/sbin/policy-rc.d before this step and remove it after it) and `state: build-dep` (use `command`).',
  },
);

type AptArgs = Static<typeof args>;

interface Observed extends ObservedPackage, ObservedMarks {
  readonly deb?: DebFile;
  /** The packages that an upgrade would change, as `apt-get -s` prints them. */
  readonly pending?: readonly string[];
  readonly unneeded?: readonly string[];
}

export const aptStep = defineStep<typeof args, Observed>({
  name: 'apt',
  summary: 'Installs, upgrades or removes Debian packages.',
  args,
  freeForm: 'name',
  aliases: ['apt_get'],
  examples: [
    `- apt:
    name: [curl, nfs-common]
    update_cache: true
    install_recommends: false`,
    `- apt: upgrade=dist update_cache=yes`,
  ],
  look: (args) => ({
    packages: packagesQuery({ name: args.name, state: args.state }, 'apt'),
    ...(args.deb === undefined || isUrl(args.deb) ? {} : { deb: ask(debFile(args.deb)) }),
    ...(upgradesAll(args) ? { pending: ask(pendingUpgrades(upgradeWords(args))) } : marksQuery(args)),
    ...(args.autoremove === true && (args.name ?? []).length === 0
      ? { unneeded: ask(unneededPackages) }
      : {}),
  }),
  plan(observed, args): Plan<Observed> {
    const { name = [], upgrade = 'no', deb } = args;
    const targets = [name.length > 0, upgrade !== 'no', deb !== undefined].filter(
      (isGiven) => isGiven,
    ).length;
    if (targets > 1)
      return refuse('name, deb and upgrade are mutually exclusive', 'Use a separate task for each.');
    if (isEverything({ name, state: args.state }) && name.length > 1)
      return refuse(
        "name combines '*' with other packages",
        'Use one task to upgrade all packages, and one to install.',
      );
    if (targets === 0 && args.clean === true)
      return change('clean is requested', [clean], {
        imperative: true,
        after: {},
        result: transactionResult,
      });
    const plan = targets === 0 ? planMaintenance(observed, args) : planTarget(observed, args);
    if (args.clean !== true || plan.verdict === 'refuse') return plan;
    if (plan.verdict === 'change')
      return {
        ...plan,
        actions: [clean, ...plan.actions],
        result: (answers) => ({ ...plan.result?.(answers.slice(1)) }),
      };
    return change(plan.because, [clean], {
      imperative: true,
      changesNothing: true,
      after: {},
      result: () => ({ ...plan.result }),
    });
  },
});

const clean = run('delete downloaded package files', sh`apt-get clean`);

function planTarget(observed: Observed, args: AptArgs): Plan<Observed> {
  const options = optionsOf(args);
  if (args.deb === undefined && !upgradesAll(args))
    return withManualMarks(planPackageStep(observed, args, options, args.only_upgrade), observed);
  if (args.deb !== undefined && !['present', 'installed'].includes(args.state ?? 'present'))
    return refuse(`deb needs state: present, not ${args.state}`, 'Use name for other states.');
  const plan =
    args.deb === undefined
      ? planUpgrade(observed, args, options)
      : planDeb(observed, args.deb, { ...options, installRecommends: args.install_recommends === true });
  return withRefresh(plan, observed.packages, args, options);
}

/** A task without packages. As in Ansible, only one operation runs: `update_cache`, else `autoclean`, else `autoremove`. */
function planMaintenance(observed: Observed, args: AptArgs): Plan<Observed> {
  const options = optionsOf(args);
  const cleans = args.autoclean === true || args.autoremove === true;
  if (!cleans) return planPackageStep(observed, args, options);
  if (args.update_cache === true || (args.cache_valid_time ?? 0) > 0) {
    const plan = planPackageStep<Observed>(observed, args, options);
    const warning = aptCleanupIgnored({ argument: args.autoclean === true ? 'autoclean' : 'autoremove' });
    return plan.verdict === 'refuse' ? plan : { ...plan, warning };
  }
  if (args.autoclean === true) {
    return change(
      'apt decides which package files are obsolete',
      [run('delete obsolete package files', aptGet(options, 'autoclean'), dangerSubject('apt-autoclean'))],
      {
        imperative: true,
        result: (answers) => ({
          ...transactionResult(answers),
          changed: answers[0]?.stdout.includes('Del ') === true,
        }),
      },
    );
  }
  const { unneeded = [] } = observed;
  if (unneeded.length === 0) return unchanged('no unused packages to remove', noTransaction);
  const script = aptGet(options, ...(args.purge === true ? ['--purge'] : []), 'autoremove');
  const removal = runToEnd(
    `remove ${unneeded.join(' ')}`,
    script,
    dangerSubject('package-removal', ...unneeded),
    transactionMinutes(options),
  );
  return planUnpredictable(
    observed.packages,
    options,
    `${count(unneeded.length, 'package')} no longer needed`,
    removal,
  );
}

/** The result when no transaction is needed. Playbooks search it for apt's summary line. */
const noTransaction = transactionResult([
  { code: 0, stdout: '0 upgraded, 0 newly installed, 0 to remove\n', stderr: '' },
]);

function optionsOf(args: AptArgs): PackageOptions {
  const force = args.force === true;
  return {
    purge: args.purge,
    autoremove: args.autoremove,
    installRecommends: args.install_recommends,
    allowDowngrade: args.allow_downgrade === true || force,
    noGpgCheck: args.allow_unauthenticated === true || force,
    extraArgs: [
      ...(args.allow_change_held_packages === true || force ? ['--allow-change-held-packages'] : []),
      ...(force ? ['--allow-remove-essential'] : []),
      ...(args.fail_on_autoremove === true ? ['--no-remove'] : []),
      ...(args.state === 'fixed' ? ['--fix-broken'] : []),
    ],
    dpkgOptions: args.dpkg_options === undefined ? undefined : commaParts(args.dpkg_options),
    defaultRelease: args.default_release,
    lockTimeoutS: args.lock_timeout,
  };
}

/** Source: apt-get -s autoremove. */
const unneededPackages: Fact<readonly string[]> = {
  key: 'package:unneeded',
  sh: sh`${inEnglish}\napt-get -s -q -o Debug::NoLocking=true autoremove`,
  parse: ({ stdout }) => [...stdout.matchAll(/^Remv (\S+)/gm)].map(([, name = '']) => name),
};

function upgradesAll({ name, state, upgrade = 'no' }: AptArgs): boolean {
  return upgrade !== 'no' || isEverything({ name, state });
}

function upgradeWords({ upgrade, default_release }: AptArgs): readonly string[] {
  return [
    ...(upgrade === 'dist' || upgrade === 'full' ? ['dist-upgrade'] : ['upgrade', '--with-new-pkgs']),
    ...(default_release === undefined ? [] : ['-t', default_release]),
  ];
}

function pendingUpgrades(words: readonly string[]): Fact<readonly string[]> {
  return {
    key: `package:pending ${words.join(' ')}`,
    // `package` sends this query to hosts of all distributions.
    sh: sh`${inEnglish}\nm=apt-get\nif command -v "$m" >/dev/null; then\n${upgradesOf([], words)}\nfi`,
    parse: ({ stdout }) => {
      throwIfFailed(stdout, 'apt-get');
      return parseUpgrades(stdout).map(({ name, version }) => `${name} ${version}`);
    },
  };
}

function planUpgrade(observed: Observed, args: AptArgs, options: PackageOptions): Plan<Observed> {
  const { pending = [], unneeded = [], packages } = observed;
  const words = [...upgradeWords(args), ...(args.autoremove === true ? ['--auto-remove'] : [])];
  const script = aptGet({ ...options, defaultRelease: undefined }, ...words);
  if (needsRefresh(packages, args))
    return planUnpredictable(
      packages,
      options,
      'the new package lists may have newer versions',
      upgradeAction(script),
    );
  if (pending.length > 0) return upgradeChange(pending, script, packages.lock, options);
  if (unneeded.length === 0) return { ...allUpToDate, result: noTransaction };
  return planUnpredictable(
    packages,
    options,
    `${count(unneeded.length, 'package')} no longer needed`,
    upgradeAction(script),
  );
}

function planDeb({ deb, packages }: Observed, file: string, options: PackageOptions): Plan<Observed> {
  if (isUrl(file))
    return planUnpredictable(
      packages,
      options,
      'only the download shows the version',
      installFromUrl(file, options),
    );
  if (deb === undefined)
    return refuse(`${file} is not a Debian package`, 'Put a .deb file on the host with copy or get_url.');
  const { name, version, installedVersion } = deb;
  if (installedVersion === version)
    return unchanged(
      `${name} ${version} is installed`,
      transactionResult([{ code: 0, stdout: '', stderr: '' }]),
    );
  const script = aptGet(options, 'install', file);
  const fileName = posix.basename(file);
  const install = runToEnd(
    `install ${fileName}`,
    script,
    dangerSubject('package-install', fileName),
    transactionMinutes(options),
  );
  return change(
    installedVersion === undefined ? `${name} is not installed` : `${name} is ${installedVersion}`,
    [...waitForPackages(packages.lock, options), install],
    {
      touches: 'everything',
      result: transactionResult,
      diff: [{ subject: `package ${name}`, before: installedVersion, after: version }],
    },
  );
}

function installFromUrl(url: string, options: PackageOptions): Run {
  const target = `/var/cache/apt/archives/fleet-${sha256Of(url).slice(0, 16)}.deb`;
  const script = sh`file=${target}; trap 'rm -f "$file"' EXIT
(
${downloadScript({ url, target, insecure: false, mode: '0644', owner: 'root', group: 'root' })}
)
[ -f "$file" ] && name=$(dpkg-deb -f "$file" Package) || exit
[ "$(dpkg-query -W -f '\${db:Status-Status} \${Version}' "$name" 2>/dev/null)" != "installed $(dpkg-deb -f "$file" Version)" ] || exit 0
${aptGet(options, 'install', target)}`;
  const fileName = fileNameInUrl(url);
  return runToEnd(
    `install ${fileName}`,
    script,
    dangerSubject('package-install', fileName),
    transactionMinutes(options),
  );
}
