import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { userName } from '../../core/local-system.ts';

/** How a lock names a run of this process. Earlier releases read and write the same line. */
export function ownerOf(runId: string): string {
  return `${userName()}@${hostname()}, process ${process.pid} of ${machine()}, run ${runId}`;
}

export function isOfThisProcess(owner: string): boolean {
  return owner === ownerOf(runIdOf(owner));
}

/** Names this boot of this machine and its process namespace: a PID is meaningless outside them. */
export function machine(): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    return createHash('sha256')
      .update(`${boot} ${readlinkSync('/proc/self/ns/pid')}`)
      .digest('hex')
      .slice(0, 12);
  } catch {
    return 'this machine';
  }
}

/** The machine and process that a lock's owner names. */
export function lockOwnerOf(
  owner: string,
): { readonly machine: string; readonly process: number } | undefined {
  const match = /process (\d+) of ([0-9a-f]{12}),/.exec(owner);
  return match?.[2] === undefined ? undefined : { machine: match[2], process: Number(match[1]) };
}

export function runIdOf(owner: string): string {
  return /, run (\S+)$/.exec(owner)?.[1] ?? '';
}

/** Whether a lock's owner was a process of this machine that has ended. Its lock is taken over at once. */
export function isDead(owner: string): boolean {
  const run = lockOwnerOf(owner);
  if (run === undefined || run.machine !== machine()) return false;
  try {
    process.kill(run.process, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
