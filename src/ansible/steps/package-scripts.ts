import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { inEnglish } from '../facts/english.ts';
import type { PackageManager } from '../facts/package.ts';
import { heldPackageLock } from '../facts/package-lock.ts';
import { runToEnd } from './run-action.ts';

/** Each package manager ignores the options that it does not support. */
export interface PackageOptions {
  /** apt: also removes configuration files. */
  readonly purge?: boolean;
  /** Also removes dependencies that are no longer needed. */
  readonly autoremove?: boolean;
  readonly installRecommends?: boolean;
  readonly allowDowngrade?: boolean;
  readonly noGpgCheck?: boolean;
  readonly defaultRelease?: string;
  readonly enableRepo?: readonly string[];
  readonly disableRepo?: readonly string[];
  readonly extraArgs?: readonly string[];
  /** Arguments that the package manager rejects for a removal. */
  readonly installArgs?: readonly string[];
  /** apt: dpkg options without the leading dashes. By default, modified configuration files are kept. */
  readonly dpkgOptions?: readonly string[];
  /** pacman: a removal ignores dependencies, and a refresh downloads all package lists. */
  readonly force?: boolean;
  /** apt: a refresh fails if any package list cannot be downloaded. */
  readonly needsAllLists?: boolean;
  /** How long to wait for the package manager lock. Default: `defaultLockTimeoutS`. */
  readonly lockTimeoutS?: number;
}

/** A new machine can install updates for minutes after its first boot. */
export const defaultLockTimeoutS = 600;

/**
 * `patient SECONDS COMMAND…` retries a package manager while another process holds its lock. The built-in timeouts are not
 * enough: apt's does not cover the lock on the package lists, and pacman has none.
 */
const lockRetryFunction: ShellScript = lines(
  inEnglish,
  raw(`patient() {
  until=$(($(date +%s) + $1)); shift
  # A file, because services that a package starts can keep a pipe open.
  said=$(mktemp) || return
  while :; do
    "$@" 2>"$said" && code=0 || code=$?
    [ "$code" != 0 ] && [ "$(date +%s)" -lt "$until" ] &&
      grep -qE 'Could not get lock|nable to lock database|already locked by|holding the yum lock|System management is locked' "$said" || break
    sleep 2
  done
  cat "$said" >&2; rm -f "$said"
  return "$code"
}`),
);

export function withLockRetry(
  command: ShellScript,
  { lockTimeoutS = defaultLockTimeoutS }: PackageOptions = {},
): ShellScript {
  return lines(lockRetryFunction, sh`patient ${scaled(lockTimeoutS)} ${command}`);
}

/** Waits for the package manager lock, for programs such as rpm that would block forever. */
export const waitForPackageLockScript: ShellScript = sh`until=$(($(date +%s) + ${scaled(defaultLockTimeoutS)}))
while held=$( ${heldPackageLock} ); [ -n "$held" ]; do
  if [ "$(date +%s)" -ge "$until" ]; then echo "waited ${scaled(defaultLockTimeoutS)} s for another process: $held" >&2; exit 1; fi
  sleep 2
done`;

/** Runs apt-get non-interactively. Modified configuration files are kept. */
export function aptGet(options: PackageOptions, ...words: readonly string[]): ShellScript {
  const settings = [
    ...(options.dpkgOptions ?? ['force-confdef', 'force-confold']).map(
      (option) => `Dpkg::Options::=--${option}`,
    ),
    `DPkg::Lock::Timeout=${scaled(options.lockTimeoutS ?? defaultLockTimeoutS)}`,
    ...(options.installRecommends === undefined
      ? []
      : [`APT::Install-Recommends=${options.installRecommends}`]),
  ];
  const flags = [
    ...(options.allowDowngrade === true ? ['--allow-downgrades'] : []),
    ...(options.noGpgCheck === true ? ['--allow-unauthenticated'] : []),
    ...(options.defaultRelease === undefined ? [] : ['-t', options.defaultRelease]),
    ...(options.extraArgs ?? []),
  ];
  return lines(
    sh`export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1`,
    withLockRetry(
      sh`apt-get -y -q ${[...settings.flatMap((setting) => ['-o', setting]), ...flags, ...words]}`,
      options,
    ),
  );
}

/**
 * Options follow the subcommand, because dnf5 accepts most of them only there. Without `exit_on_lock`, dnf and yum wait for a
 * lock forever.
 * @see https://dnf5.readthedocs.io/en/latest/changes_from_dnf4.7.html
 */
export function dnf(
  manager: 'dnf' | 'yum',
  command: string,
  words: readonly string[] = [],
  options: PackageOptions = {},
): ShellScript {
  return withLockRetry(
    sh`${[manager, '-y', '-q', command, '--setopt=exit_on_lock=True', ...words]}`,
    options,
  );
}

/** The options that all dnf subcommands accept. */
function dnfFlags(options: PackageOptions): readonly string[] {
  return [
    ...(options.noGpgCheck === true ? ['--nogpgcheck'] : []),
    ...(options.installRecommends === false ? ['--setopt=install_weak_deps=False'] : []),
    ...(options.enableRepo ?? []).map((repo) => `--enablerepo=${repo}`),
    ...(options.disableRepo ?? []).map((repo) => `--disablerepo=${repo}`),
    ...(options.extraArgs ?? []),
  ];
}

/** dnf5 takes `--skip-broken` only for `install`. An upgrade skips packages with problems anyway. */
export function dnfUpgradeFlags(options: PackageOptions): readonly string[] {
  return [...dnfFlags(options), ...(options.installArgs ?? []).filter((flag) => flag !== '--skip-broken')];
}

/** Exit codes 102 and 103 mean success with a reboot or restart pending; 106 means that a repository was skipped. */
export function zypper(words: readonly string[], options: PackageOptions = {}): ShellScript {
  return lines(
    withLockRetry(sh`${['zypper', '--non-interactive', '-q', ...words]} && c=0 || c=$?`, options),
    sh`case $c in 0|100|101|102|103|106) ;; *) exit "$c" ;; esac`,
  );
}

/** The timeout of a package transaction, including the wait for the lock. */
export function transactionMinutes(
  { lockTimeoutS = defaultLockTimeoutS }: PackageOptions,
  minutes = 30,
): number {
  return minutes + Math.ceil(lockTimeoutS / 60);
}

/** With apt, the script prints `updated` or `unchanged`, and a timestamp. */
export function refreshLists(manager: PackageManager, options: PackageOptions): Run {
  return runToEnd(
    'download the package lists',
    refreshScript(manager, options),
    dangerSubject('package-lists'),
    transactionMinutes(options, 10),
  );
}

function refreshScript(manager: PackageManager, options: PackageOptions): ShellScript {
  switch (manager) {
    case 'apt':
      return lines(
        sh`lists=$(mktemp) && trap 'rm -f "$lists"' EXIT || exit`,
        sh`mtimes() { stat -c %y /var/lib/apt/lists /var/lib/apt/periodic/update-success-stamp 2>/dev/null; }; before=$(mtimes)`,
        sh`${aptGet({ lockTimeoutS: options.lockTimeoutS }, 'update')} >"$lists" || exit`,
        // Without a network apt-get keeps the old lists and reports success.
        sh`if grep -q '^Err' "$lists"${options.needsAllLists === true ? sh`` : sh` && ! grep -qE '^(Hit|Get)' "$lists"`}; then cat "$lists" >&2; exit 1; fi`,
        sh`if [ "$before" = "$(mtimes)" ]; then echo "unchanged $(date +%s)"; else echo "updated $(date +%s)"; fi`,
        // Debian creates this file only with update-notifier, and unchanged lists keep their old mtime.
        sh`mkdir -p /var/lib/apt/periodic && touch /var/lib/apt/periodic/update-success-stamp`,
      );
    case 'dnf':
    case 'yum':
      // dnf5 downloads nothing that has not expired, and yum 3 has no --refresh.
      return lines(
        sh`set -e`,
        dnf(manager, 'clean', [...dnfFlags(options), 'expire-cache'], options),
        dnf(manager, 'makecache', dnfFlags(options), options),
      );
    case 'zypper':
      return zypper([...(options.noGpgCheck === true ? ['--no-gpg-checks'] : []), 'refresh'], options);
    case 'pacman':
      return withLockRetry(sh`pacman ${options.force === true ? '-Syy' : '-Sy'} --noconfirm`, options);
    case 'apk':
      return withLockRetry(sh`apk update -q && touch /var/cache/apk`, options);
  }
}

/** Installs packages, or with `latest` also upgrades them. */
export function installScript(
  manager: PackageManager,
  packages: readonly string[],
  latest: boolean,
  options: PackageOptions,
): ShellScript {
  const { installRecommends, allowDowngrade, noGpgCheck, extraArgs = [], installArgs = [] } = options;
  switch (manager) {
    case 'apt': {
      const flags = options.autoremove === true ? ['--auto-remove'] : [];
      if (latest || !packages.some((spec) => spec.includes('>=')))
        return aptGet(options, ...flags, 'install', ...packages.map((spec) => spec.replace(/\s*>=.*/, '')));
      return aptGet(
        options,
        ...flags,
        'satisfy',
        ...packages.map((spec) => spec.replace(/\s*(>?=)\s*(.*)/, ' ($1 $2)')),
      );
    }
    case 'dnf':
    case 'yum': {
      const install = dnf(manager, 'install', [...dnfFlags(options), ...installArgs, ...packages], options);
      if (!latest) return install;
      return lines(
        sh`set -e`,
        install,
        dnf(manager, 'upgrade', [...dnfUpgradeFlags(options), ...packages], options),
      );
    }
    case 'zypper':
      return zypper(
        [
          ...(noGpgCheck === true ? ['--no-gpg-checks'] : []),
          'install',
          '--auto-agree-with-licenses',
          ...(installRecommends === true ? [] : ['--no-recommends']),
          // As in Ansible, a version that is named may be an older one.
          ...(allowDowngrade === true || packages.some((spec) => /^[^/]*[=<>]/.test(spec))
            ? ['--oldpackage']
            : []),
          ...installArgs,
          ...extraArgs,
          ...packages,
        ],
        options,
      );
    case 'pacman': {
      const names = packages.map((name) => name.replace(/=.*$/, ''));
      const words = ['-S', '--noconfirm', '--needed', ...extraArgs, ...names];
      return withLockRetry(sh`pacman ${words}`, options);
    }
    case 'apk':
      return withLockRetry(
        sh`apk ${['add', '-q', ...(latest ? ['-u'] : []), ...extraArgs, ...packages]}`,
        options,
      );
  }
}

export function removeScript(
  manager: PackageManager,
  packages: readonly string[],
  options: PackageOptions,
): ShellScript {
  const { autoremove = false, extraArgs = [] } = options;
  switch (manager) {
    case 'apt': {
      const verb = options.purge === true ? 'purge' : 'remove';
      return aptGet(options, ...(autoremove ? ['--auto-remove'] : []), verb, ...packages);
    }
    case 'dnf':
    case 'yum':
      // dnf5 has no `autoremove NAME`.
      return dnf(
        manager,
        'remove',
        [
          `--setopt=clean_requirements_on_remove=${autoremove ? 'True' : 'False'}`,
          ...dnfFlags(options),
          ...packages,
        ],
        options,
      );
    case 'zypper':
      return zypper(['remove', ...(autoremove ? ['--clean-deps'] : []), ...extraArgs, ...packages], options);
    case 'pacman':
      return withLockRetry(
        sh`pacman ${`-R${autoremove ? 's' : ''}${options.force === true ? 'dd' : ''}`} --noconfirm ${[...extraArgs, ...packages]}`,
        options,
      );
    case 'apk':
      return withLockRetry(sh`apk del -q ${[...extraArgs, ...packages]}`, options);
  }
}
