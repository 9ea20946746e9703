import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../fact.ts';
import { staleAfterSeconds } from './lease-duration.ts';
import { lastOwnerFile, lockDirectory } from './lock-files.ts';
import { isDead } from './owner.ts';
import { listWorkScript } from './running-work.ts';

/** Who has the lock of a host, who had it, and what they have left running. */
export interface LockState {
  /** Absent if the lock is free. */
  readonly holder?: {
    /** Empty while the lock is being taken. */
    readonly owner: string;
    readonly beat: string;
    /** The lock has expired, or its process has ended. */
    readonly isAbandoned: boolean;
  };
  /** Empty if no run has released the lock since the host booted. */
  readonly lastOwner: string;
  /** PIDs. */
  readonly jobs: readonly string[];
  /** PIDs. Only those of other runs. */
  readonly actions: readonly string[];
}

/** Prints the lock, and sets `lock`, `held` (its owner), `beat` and `stale`. A lock that is just being made has no heartbeat: its age counts. */
export const readLock: ShellScript = sh`lock=${lockDirectory}; held=; beat=; stale=; last=
{ read -r held < "$lock/owner"; read -r beat < "$lock/beat"; read -r last < ${lastOwnerFile}; } 2>/dev/null
printf 'last %s\\n' "$last"
if [ -d "$lock" ]; then
  case $beat in '' | *[!0-9]*) beat=$(stat -c %Y "$lock" 2>/dev/null || date +%s) ;; esac
  [ $(($(date +%s) - beat)) -le ${staleAfterSeconds} ] || { stale=1; echo stale; }
  printf 'owner %s\\nbeat %s\\n' "$held" "$beat"
fi`;

export function parseLockState(stdout: string): LockState {
  const valuesOf = (word: string): string[] => stdout.match(new RegExp(`(?<=^${word} ).*`, 'gm')) ?? [];
  const [owner] = valuesOf('owner');
  const [beat = ''] = valuesOf('beat');
  return {
    holder:
      owner === undefined
        ? undefined
        : { owner, beat, isAbandoned: /^stale$/m.test(stdout) || isDead(owner) },
    lastOwner: valuesOf('last')[0] ?? '',
    jobs: valuesOf('job'),
    actions: valuesOf('action'),
  };
}

export function lockState(runId: string): Fact<LockState> {
  return {
    key: 'fleet:lock',
    sh: lines(readLock, listWorkScript(runId)),
    parse: ({ stdout }) => parseLockState(stdout),
    volatile: true,
  };
}

/** The owner of a run that may have changed a host between two readings of its lock. */
export function ownerBetween(before: LockState, now: LockState): string | undefined {
  if (now.lastOwner !== '' && now.lastOwner !== before.lastOwner) return now.lastOwner;
  const was = before.holder;
  const wasIdle =
    was?.isAbandoned === true && was.owner === now.holder?.owner && was.beat === now.holder.beat;
  return wasIdle ? undefined : now.holder?.owner;
}
