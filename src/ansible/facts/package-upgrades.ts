import { FleetError } from '../../core/errors.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled, slowHostAdvice } from '../../core/timeout-factor.ts';
import { linesOf } from './answer-lines.ts';
import { packagesUnreadable } from './error-codes.ts';
import { parsePackageLock } from './package-lock.ts';

/** A newer version of an installed package. */
export interface Upgrade {
  readonly name: string;
  readonly version: string;
}

/**
 * Prints each upgradable package as `upgrade NAME VERSION`, according to the package lists. `$m` is the package manager's
 * executable. dnf, yum and zypper may first refresh expired lists. On failure, the last lines of output follow as `failed …`;
 * skipped repositories follow as `skipped …`. Versions: docs/reference/other-programs.md.
 * @param names only these packages, if the manager supports a filter. Default: all
 * @param aptWords the apt-get command to simulate; `upgrade` never removes packages
 */
export function upgradesOf(
  names: readonly string[] = [],
  aptWords: readonly string[] = ['full-upgrade'],
): ShellScript {
  return sh`set -- ${names}
# The engine waits for two minutes.
ask() { out=$(timeout ${scaled(100)} "$@" 2>&1); code=$?; [ "$code" != 124 ] || out="$out
it did not answer within ${scaled(100)} s. "${slowHostAdvice}; }
say() { printf '%s\\n' "$out"; }
failed() { say | sed 's/<[^>]*>//g' | grep -v '^[[:space:]]*$' | tail -n 5 | sed 's/^/failed /'; }
# yum 3 is a program of its own; newer ones are links to dnf. It continues long rows on the next line.
[ "$m" != yum ] || [ -L "$(command -v yum)" ] || m=yum3
case $m in
  apt-get)
    if [ $# = 0 ]; then
      ask apt-get -s -q -o Debug::NoLocking=true ${aptWords}
      say | sed -n 's/^Inst \\([^ ]*\\) [^(]*(\\([^ ]*\\) .*/upgrade \\1 \\2/p'
    else
      ask apt-cache policy "$@"
      say | awk '/^[^ ].*:$/ { n = substr($0, 1, length($0) - 1) } /^  Candidate: / { print "upgrade", n, $2 }'
    fi
    [ "$code" = 0 ] || failed ;;
  dnf|yum)
    ask "$m" repoquery --upgrades --latest-limit=1 --queryformat='%{name} %{epoch}:%{version}-%{release}\\n' "$@"
    say | awk 'NF == 2 && $2 ~ /^[0-9]+:[^ ]*-/ { sub(/^0:/, "", $2); print "upgrade", $1, $2 }'
    say | sed -n 's/^Ignoring repositories: /skipped /p'
    [ "$code" = 0 ] || failed ;;
  yum3)
    ask yum -q list updates "$@"
    say | awk 'function row(n) { n = split(all, f); if (n == 3 && sub(/\\.[^.]*$/, "", f[1])) print "upgrade", f[1], f[2] }
      /^[ \\t]/ { all = all $0; next } { row(); all = $0 } END { row() }'
    case $code,$out in 0,*|*'No matching Packages'*) ;; *) failed ;; esac ;;
  zypper)
    ZYPP_LOCK_TIMEOUT=${scaled(90)}; export ZYPP_LOCK_TIMEOUT
    ask zypper --non-interactive -q --xmlout list-updates
    say | sed -n 's/.*<update [^>]*name="\\([^"]*\\)"[^>]* edition="\\([^"]*\\)".*/upgrade \\1 \\2/p'
    case $code in 0|10[0-3]) ;; 106) say | sed -n 's/<message type="warning">Skipping repository &apos;\\(.*\\)&apos; .*/skipped \\1/p' ;; *) failed ;; esac ;;
  pacman)
    # It also exits with 1 if there is nothing to upgrade.
    ask pacman -Qu
    say | awk '$3 == "->" && $5 == "" { print "upgrade", $1, $4 }'
    case $code,$out in 0,*|1,) ;; *error:*) failed ;; esac ;;
  apk)
    ask apk list -u "$@"
    say | awk '/ \\[upgradable from: / { v = n = $1; sub(/-[0-9][^-]*-r[0-9]+$/, "", n); print "upgrade", n, substr(v, length(n) + 2) }'
    [ "$code" = 0 ] || failed ;;
esac`;
}

/** Repositories that the package manager skipped because of errors. They may contain more upgrades. */
export function skippedRepositories(stdout: string): readonly string[] | undefined {
  const skipped = linesOf(stdout, 'skipped');
  return skipped.length > 0 ? skipped : undefined;
}

export function parseUpgrades(stdout: string): readonly Upgrade[] {
  return linesOf(stdout, 'upgrade').map((line) => {
    const [name = '', version = ''] = line.split(' ');
    return { name, version };
  });
}

/**
 * @param stdout contains `failed …` lines if the package manager failed
 * @throws FleetError PACKAGES_UNREADABLE
 */
export function throwIfFailed(stdout: string, manager: string): void {
  const failed = linesOf(stdout, 'failed');
  if (failed.length === 0) return;
  throw new FleetError(packagesUnreadable({ manager, output: failed, lock: parsePackageLock(stdout) }));
}
