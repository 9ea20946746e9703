import { type ShellScript, sh } from '../../core/shell.ts';
import { staleAfterSeconds } from './lease-duration.ts';
import { jobsDirectory, lastOwnerFile, leaseFile, runsDirectory, runtimeDirectory } from './lock-files.ts';
import { type LockState, readLock } from './lock-state.ts';
import { runIdOf } from './owner.ts';
import { actionsOf, endOverdueScript, listWorkScript, selectFinished } from './running-work.ts';

/** The exit statuses of these scripts, besides 0. Each script prints the lock as it has found it. */
export const lockExits = { notHeld: 75, rebooted: 76, notRoot: 77 } as const;

export interface LeaseTerms {
  readonly owner: string;
  readonly leaseSeconds: number;
}

/** `flock` keeps a heartbeat from landing in the middle of a takeover. Without it, `mkdir` still decides who has the lock. */
function opening(owner: string): ShellScript {
  return sh`umask 022; owner=${owner}; lease=${leaseFile(runIdOf(owner))}
if [ -d ${runtimeDirectory} ]; then exec 9< ${runtimeDirectory}; flock 9 2>/dev/null; fi
${readLock}`;
}

/** The lease file is outside the lock, so that only a reboot, or a run that leaves its name, removes it. */
const exitNotHeld = sh`if [ -e "$lease" ]; then exit ${lockExits.notHeld}; else exit ${lockExits.rebooted}; fi`;

const readUptime = sh`IFS='. ' read -r seconds hundredths _ < /proc/uptime; now=$((seconds * 100 + 1$hundredths - 100))`;

/**
 * The lock expires a third of the lease after the run must stop acting, so an agent's does not outlast the servers'. For that the
 * heartbeat is dated back, which every release of fleet honours. It is renamed, because readers take no flock.
 */
function writeBeat({ leaseSeconds }: LeaseTerms, validMs: number): ShellScript {
  const ageSeconds = staleAfterSeconds - Math.round(validMs / 1000 + leaseSeconds / 3);
  return sh`echo $(($(date +%s) - ${ageSeconds})) > "$lock/beat.$$" && mv -f "$lock/beat.$$" "$lock/beat"`;
}

function writeLease(validMs: number): ShellScript {
  return sh`echo $((now + ${Math.floor(validMs / 10)})) > "$lease.$$" && mv -f "$lease.$$" "$lease"`;
}

/**
 * Users other than root cannot write the lock, and work without one. A stale lock is moved aside first, so that only one of two runs
 * takes it over. Also prints the work that other runs have left running.
 * @param validMs for how long the run may begin actions without a heartbeat
 * @param dead the owner whose lock may be taken over although its heartbeat is recent; empty for none
 */
export function takeScript(terms: LeaseTerms, validMs: number, dead: string): ShellScript {
  return sh`[ -O /run ] || [ "$(id -u)" = 0 ] || exit ${lockExits.notRoot}
(umask 077; mkdir -p ${runtimeDirectory}) && chmod 711 ${runtimeDirectory} || exit 1
${opening(terms.owner)}
if [ "$held" != "$owner" ]; then
  if [ -n "$stale" ] || { [ -n "$held" ] && [ "$held" = ${dead} ]; }; then
    aside="$lock.stale.$$"
    if mv "$lock" "$aside" 2>/dev/null; then
      if [ "$(cat "$aside/owner" 2>/dev/null)" = "$held" ]; then rm -rf "$aside"; else mv "$aside" "$lock"; fi
    fi
  fi
  said=$(LC_ALL=C mkdir "$lock" 2>&1) || case $said in *'No space'*|*Read-only*) echo "$said" >&2; exit 1 ;; *) exit ${lockExits.notHeld} ;; esac
  printf '%s\\n' "$owner" > "$lock/owner" || { rm -rf "$lock"; exit 1; }
fi
${readUptime}
mkdir -p ${runsDirectory} && ${writeBeat(terms, validMs)} && ${writeLease(validMs)} || { [ "$held" = "$owner" ] || rm -rf "$lock" "$lease.$$"; exit 1; }
${listWorkScript(runIdOf(terms.owner))}`;
}

/** @param revives whether a lease that has run out is extended. A heartbeat must not: it may have been on its way for minutes */
export function renewScript(terms: LeaseTerms, validMs: number, revives: boolean): ShellScript {
  return sh`${opening(terms.owner)}
[ "$held" = "$owner" ] || ${exitNotHeld}
${writeBeat(terms, validMs)} || exit 1
${readUptime}
${revives ? sh`mkdir -p ${runsDirectory}` : sh`read -r until < "$lease" && [ "$now" -lt "$until" ] || exit 0`}
${writeLease(validMs)}`;
}

/** Renamed first, so that no other run sees half a lock. */
const removeLock = sh`mv "$lock" "$lock.released.$$" && set -- "$@" "$lock.released.$$"`;

/** Releases the lock of a run that has acted. */
export function releaseScript(owner: string): ShellScript {
  return leaving(
    owner,
    sh`printf '%s\\n' "$owner" > ${lastOwnerFile}; set -- ${runsDirectory}/*.lease; ${removeLock}`,
  );
}

/** Leaves the lock as a run that has not acted has found it, so that the previous holder loses nothing. */
export function giveBackScript(owner: string, previous: LockState['holder']): ShellScript {
  return leaving(
    owner,
    previous === undefined
      ? removeLock
      : sh`printf '%s\\n' ${previous.owner} > "$lock/owner"; echo ${previous.beat} > "$lock/beat"`,
  );
}

/** Also ends a drain or an upload that the run has lost the connection to. @param unlock adds the files to remove to `"$@"` */
function leaving(owner: string, unlock: ShellScript): ShellScript {
  return sh`${opening(owner)}
set -- "$lease"; code=0
if [ "$held" = "$owner" ]; then ${unlock}; else (${exitNotHeld}); code=$?; fi
${endOverdueScript(actionsOf(runIdOf(owner)))}
# The files of another run change at any moment.
if [ -z "$held" ] || [ "$held" = "$owner" ]; then
  ${selectFinished}
  rm -rf "$@"; rmdir ${runsDirectory} ${jobsDirectory} 2>/dev/null
else rm -f "$lease"; fi
exit "$code"`;
}
