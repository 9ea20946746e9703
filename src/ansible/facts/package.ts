import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { linesOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { heldPackageLock, type PackageLock, parsePackageLock } from './package-lock.ts';
import { parseUpgrades, skippedRepositories, throwIfFailed, upgradesOf } from './package-upgrades.ts';
import {
  detectNextBootInstaller,
  type NextBootInstaller,
  parseNextBootInstaller,
} from './read-only-system.ts';

export const packageManagers = ['apt', 'dnf', 'yum', 'zypper', 'pacman', 'apk'] as const;
export type PackageManager = (typeof packageManagers)[number];

/** Maps the name of an executable to its package manager. */
export function managerOf(program: string): PackageManager | undefined {
  return program === 'apt-get' ? 'apt' : packageManagers.find((name) => name === program);
}

export interface PackageState {
  /** `undefined` if the host has no supported package manager. */
  readonly manager: PackageManager | undefined;
  /** The installed version by name, for rpm `[epoch:]version-release`. Packages that are not installed are absent. */
  readonly installed: ReadonlyMap<string, string>;
  /** The newer version that an upgrade would install, by name. Empty unless requested. */
  readonly upgrades: ReadonlyMap<string, string>;
  /** The age of the package lists in seconds, rounded down to minutes; `undefined` if the host has none. */
  readonly listsAgeS: number | undefined;
  /** When the package lists were downloaded, in seconds since 1970. */
  readonly listsUpdatedAt?: number;
  /** apt: the packages that match the names or globs, and are installed or have leftover configuration files. */
  readonly debs?: readonly { readonly name: string; readonly isInstalled: boolean }[];
  /** pacman: the names in `installed` that only another package provides, as iptables-nft provides iptables. */
  readonly provided?: readonly string[];
  /** Set if another process holds the package manager lock. */
  readonly lock?: PackageLock;
  /** Repositories that were skipped because of errors, so `upgrades` may be incomplete. */
  readonly skipped?: readonly string[];
  /** /usr is read-only, so the package manager cannot install anything. */
  readonly nextBootInstaller?: NextBootInstaller;
}

/** Sets `$m` to the package manager. os-release decides first, because Debian, for instance, can have dnf installed too. */
export const detectPackageManager: ShellScript = sh`m=
f=$( . /etc/os-release 2>/dev/null; echo " $ID $ID_LIKE " )
case $f in
  *\\ debian\\ *|*\\ ubuntu\\ *) c='apt-get' ;;
  *\\ rhel\\ *|*\\ fedora\\ *|*\\ centos\\ *|*\\ rocky\\ *|*\\ almalinux\\ *|*\\ amzn\\ *|*\\ ol\\ *) c='dnf yum' ;;
  *suse*|*\\ sles\\ *|*\\ sle-micro\\ *) c='zypper' ;;
  *\\ arch\\ *|*\\ archarm\\ *) c='pacman' ;;
  *\\ alpine\\ *) c='apk' ;;
  *) c= ;;
esac
for t in $c apt-get dnf yum zypper pacman apk; do
  if command -v "$t" >/dev/null 2>&1; then m=$t; break; fi
done`;

/**
 * The installed versions of some packages. `upgrades` also queries the package lists for newer versions, which is slower, so
 * use it only for `state: latest`. Source: dpkg-query, rpm, apk, pacman.
 */
export function packages(
  names: readonly string[],
  manager: PackageManager | undefined,
  upgrades: boolean,
): Fact<PackageState> {
  const requested = [...names].sort();
  const choose =
    manager === undefined ? detectPackageManager : sh`m=${manager === 'apt' ? 'apt-get' : manager}`;
  const newer = upgrades && requested.length > 0 ? upgradesOf(requested) : sh``;
  return {
    key: `package:${manager ?? 'any'}${upgrades ? '+' : ''} ${requested.join(' ')}`,
    sh: sh`${inEnglish}
${choose}
echo "$m"
case $m in apt-get) s=/var/lib/apt/lists ;; apk) s=/var/cache/apk ;; pacman) s=/var/lib/pacman/sync ;; *) s=/nonexistent ;; esac
case $m in
  apt-get)
    set -- /var/lib/apt/lists/*Packages*
    if [ ! -e "$1" ]; then s=/nonexistent
    elif [ -e /var/lib/apt/periodic/update-success-stamp ]; then s=/var/lib/apt/periodic/update-success-stamp; fi ;;
  pacman) set -- "$s"/*.db; [ -e "$1" ] || s=/nonexistent ;;
esac
if [ -e "$s" ]; then t=$(stat -c %Y "$s"); echo "$((t + ($(date +%s) - t) / 60 * 60)) $t"; else echo -; fi
${requested.length === 0 ? sh`true` : installedOf(requested)}
echo =
${newer}
${detectNextBootInstaller}
[ -z "$m" ] || ${heldPackageLock}
true`,
    parse: (answer) => parsePackages(answer, requested),
  };
}

/**
 * Runs the query only if a shell condition holds, because package databases are slow. Otherwise it reports no package manager.
 */
export function packagesWhere(condition: ShellScript, fact: Fact<PackageState>): Fact<PackageState> {
  return {
    ...fact,
    key: `${fact.key} where ${condition.text}`,
    sh: sh`if ${condition}; then\n${fact.sh}\nfi`,
  };
}

// biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query's own placeholders.
const DPKG_FORMAT = '${db:Status-Status}\t${Package}\t${Version}\t${Architecture}\t${Provides}\n';

function installedOf(names: readonly string[]): ShellScript {
  return sh`set -- ${names}
case $m in
  apt-get)
    nl='
'
    o=$(dpkg-query -W -f ${DPKG_FORMAT} "$@" 2>&1)
    printf '%s\\n' "$o" | sed 's/^dpkg-query: error:/failed &/'
    # Names that are not installed may be provided by another package.
    c=$#
    for n; do case $nl$o in *"$nl"installed"	$n	"*) ;; *) set -- "$@" -e "$n" ;; esac; done
    shift "$c"
    if [ $# -gt 0 ]; then dpkg-query -W -f ${DPKG_FORMAT} 2>/dev/null | grep -F "$@"; fi ;;
  dnf|yum|zypper)
    for n; do
      case $n in *.rpm)
        # A package file, or its address.
        if timeout ${scaled(60)} rpm -U --test --nodeps "$n" 2>&1 | grep -q 'already installed'; then printf 'installed\\t%s\\tof this file or newer\\n' "$n"; fi
        continue ;;
      esac
      v=$(rpm -q --qf '%{EPOCH}:%{VERSION}-%{RELEASE}\\n' "$n" 2>&1) ||
        v=$(rpm -q --whatprovides --qf '%{EPOCH}:%{VERSION}-%{RELEASE}\\n' "$n" 2>&1) ||
        { case $v in *'error: cannot open'*|*'error: rpmdb'*) printf '%s\\n' "$v" | sed 's/^/failed /' ;; esac; continue; }
      printf 'installed\\t%s\\t%s\\n' "$n" "$(printf '%s\\n' "$v" | tail -n 1)"
    done ;;
  pacman)
    for n; do
      v=$(pacman -Q "$n" 2>/dev/null) || continue
      printf 'installed\\t%s\\t%s\\n' "$n" "$(printf '%s' "$v" | head -n 1 | cut -d ' ' -f 2)"
      case $v in "$n "*) ;; *) echo "provided $n" ;; esac
    done ;;
  apk)
    for n; do v=$(apk info -e -v "$n" 2>/dev/null | head -n 1); [ -n "$v" ] && printf 'installed\\t%s\\t%s\\n' "$n" "$v"; done ;;
esac`;
}

export function parsePackages(answer: Answer, requested: readonly string[]): PackageState {
  const [first = '', stamp = '', ...rest] = answer.stdout.split('\n');
  const manager = managerOf(first);
  throwIfFailed(answer.stdout, first);
  const end = rest.indexOf('=');
  const installed = new Map<string, string>();
  const debs = new Map<string, boolean>();
  for (const line of rest.slice(0, end)) {
    // installed	mawk	1.3.4.20200120-3.1	amd64	awk
    const [status, name = '', version = '', architecture, provides = ''] = line.split('\t');
    if (manager === 'apt' && architecture !== undefined && status !== 'not-installed')
      debs.set(name, status === 'installed');
    if (status !== 'installed') continue;
    const provided = provides.split(',').map((entry) => entry.trim().split(' ')[0] ?? '');
    for (const desired of requested) {
      const isExactMatch = desired === name || desired === `${name}:${architecture}`;
      if (isExactMatch || (provided.includes(desired) && !installed.has(desired)))
        installed.set(desired, plainVersion(desired, version));
    }
  }
  const details = rest.slice(end + 1).join('\n');
  const upgrades = new Map(
    parseUpgrades(details)
      .filter(({ name, version }) => (installed.get(name) ?? version) !== version && version !== '(none)')
      .map(({ name, version }) => [name, version]),
  );
  const [now, changed] = stamp.split(' ').map(Number);
  const listsAgeS =
    now === undefined || changed === undefined || Number.isNaN(now) ? undefined : Math.max(0, now - changed);
  return {
    ...{ manager, installed, upgrades, listsAgeS, lock: parsePackageLock(details) },
    listsUpdatedAt: listsAgeS === undefined ? undefined : changed,
    debs: manager === 'apt' ? [...debs].map(([name, isInstalled]) => ({ name, isInstalled })) : undefined,
    provided: manager === 'pacman' ? linesOf(answer.stdout, 'provided') : undefined,
    skipped: skippedRepositories(details),
    nextBootInstaller: parseNextBootInstaller(details),
  };
}

/** Without an epoch rpm prints `(none):1.2-3`. apk prints the name too: `curl-8.5.0-r0`. */
function plainVersion(name: string, version: string): string {
  const plain = version.replace(/^\(none\):/, '');
  return plain.startsWith(`${name}-`) ? plain.slice(name.length + 1) : plain;
}

/**
 * The facts that a package transaction can change. Distribution packages do not touch /usr/local, /root, /home, /etc/rancher
 * or /var/lib/rancher, so a plan can still predict later steps there.
 */
export const packageEffects: readonly string[] = [
  ...['package:*', 'service:*', 'port:*', 'account:*', 'kernel-module:*', 'sysctl:*', 'swap:*', 'mount:*'],
  ...['firewall:*', 'selinux:*', 'host:*', 'command:*', 'clock:*', 'tree:*', 'find:*'],
  ...systemPaths().flatMap((path) => [`file:${path}*`, `content:${path}*`, `digest:${path}*`]),
];

function systemPaths(): readonly string[] {
  const letters = [...'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-'];
  // Patterns match only prefixes, so list every prefix except `ra`.
  const notRancher = [
    ...letters.filter((letter) => letter !== 'r'),
    ...letters.filter((letter) => letter !== 'a').map((letter) => `r${letter}`),
  ];
  return [
    ...['/bin', '/sbin', '/lib', '/boot', '/opt', '/run', '/srv'],
    ...['/usr/bin', '/usr/sbin', '/usr/lib', '/usr/share'],
    ...['/var/cache', '/var/log', '/var/spool', '/var/www'],
    ...notRancher.flatMap((start) => [`/etc/${start}`, `/var/lib/${start}`]),
  ];
}

// biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query's own placeholders.
const DEB_FORMAT = '${db:Status-Status} ${Version}\n';

export interface DebFile {
  readonly name: string;
  readonly version: string;
  /** The installed version of the same package. */
  readonly installedVersion: string | undefined;
}

/** A package file; `undefined` if the path does not exist or is not a package. Source: dpkg-deb, dpkg-query. */
export function debFile(path: string): Fact<DebFile | undefined> {
  return {
    key: `package:deb ${path}`,
    sh: sh`p=${path}
if n=$(dpkg-deb -f "$p" Package 2>/dev/null) && [ -n "$n" ]; then
  echo "$n"; dpkg-deb -f "$p" Version
  dpkg-query -W -f ${DEB_FORMAT} "$n" 2>/dev/null | sed -n 's/^installed //p'
fi`,
    parse: (answer) => {
      const [name = '', version = '', installed = ''] = answer.stdout.split('\n');
      if (name === '') return undefined;
      return { name, version, installedVersion: installed === '' ? undefined : installed };
    },
  };
}
