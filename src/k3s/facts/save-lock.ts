import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { staleAfterSeconds } from '../../engine/locks/lease-duration.ts';
import { runtimeDirectory } from '../../engine/locks/lock-files.ts';
import { isDead } from '../../engine/locks/owner.ts';

/**
 * The lock of `fleet backup save` on a server. It is not the lock of a run, because a save takes hours and must not hold up a repair. Its
 * file has a heartbeat in Unix time, and the owner. A release sets the heartbeat to 0, so that a save that has slept finds its successor.
 */

const path = `${runtimeDirectory}/backup-lock`;

export interface SaveLockState {
  /** Empty if no save has run since the boot. */
  readonly owner: string;
  readonly isHeld: boolean;
}

const read = sh`beat=0; held=; live=
{ read -r beat held < ${path}; } 2> /dev/null
[ $(($(date +%s) - \${beat:-0})) -gt ${staleAfterSeconds} ] || live=1`;

const print = sh`printf '%s\\n' "\${live:-0} $held"`;

export function parseSaveLock({ stdout }: { readonly stdout: string }): SaveLockState {
  const owner = stdout.slice(2).trimEnd();
  return { owner, isHeld: stdout.startsWith('1') && !isDead(owner) };
}

export const saveLock: Fact<SaveLockState> = {
  key: 'k3s:save-lock',
  sh: sh`${read}\n${print}`,
  parse: parseSaveLock,
  volatile: true,
};

/**
 * Writes the lock if its owner is `expected` or `owner`, or if a reboot has cleared it. Prints it as it is afterwards.
 * @param isRelease ends the heartbeat
 */
export function writeSaveLock(owner: string, expected: string, isRelease = false): ShellScript {
  return sh`(umask 077; mkdir -p ${runtimeDirectory}) && chmod 711 ${runtimeDirectory} || exit 1
exec 9< ${runtimeDirectory}; flock 9 2> /dev/null
${read}
case $held in '' | ${owner} | ${expected})
  printf '%s %s\\n' ${isRelease ? sh`0` : sh`"$(date +%s)"`} ${owner} > ${path}.$$ && mv -f ${path}.$$ ${path} || exit 1
  held=${owner}; live=1 ;;
esac
${print}`;
}
