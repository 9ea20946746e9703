import { createHash } from 'node:crypto';
import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Remove, Run, Write } from '../action.ts';
import { leaseFile, lockDirectory, runsDirectory, runtimeDirectory } from './lock-files.ts';
import { runIdOf } from './owner.ts';
import { endOverdueScript, registerScript } from './running-work.ts';

/** What the next run does with an action that is still running. */
export type Handover =
  /** Waits for it until this deadline, counted from the action's start, and then ends it. */
  | { readonly deadlineMs: number }
  /** Ends it at once. So does the same run, when it sends an action with this name again after a lost connection. */
  | { readonly restartsAs: string };

/** A job must not be interrupted, so it has no deadline here. */
export function handoverOf(action: Run | Write | Remove, host: string, deadlineMs: number): Handover {
  if (action.kind !== 'run') return { deadlineMs };
  if (action.restartable === true) return { restartsAs: `${host} ${action.what}` };
  return { deadlineMs: action.survives === true ? Number.MAX_SAFE_INTEGER : deadlineMs };
}

/**
 * Makes a host refuse the actions of a run that does not hold its lock.
 * @see https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html
 */
export interface Fence {
  /** Exits unless the run holds the lock, and has renewed it lately. It starts no process. */
  readonly check: ShellScript;
  /** An action behind the check, which the next run can find while it runs. */
  around(action: ShellScript, handover: Handover): ShellScript;
  /** For a script that goes on acting as long as it gets input: it is also ended with the lease, or by a takeover. */
  during(script: ShellScript, name: string): ShellScript;
}

/** Sends a script behind the fence of its host, and sends it again if the host has refused a run that still holds its locks. */
export type SendFenced = (send: (fence: Fence) => Promise<Answer>) => Promise<Answer>;

/** For a host that the run has not locked. */
export const noFence: Fence = { check: raw(':'), around: (action) => action, during: (script) => script };

/** EX_NOPERM in sysexits.h. Any command may exit with it, so the last line of stderr counts too. */
const refusedExit = 77;
const refusedLine = 'fleet-lock-not-held';

export function isRefusal({ code, stderr }: Answer): boolean {
  return code === refusedExit && stderr.endsWith(`${refusedLine}\n`);
}

export function fenceOf(owner: string): Fence {
  const runId = runIdOf(owner);
  const isOwner = sh`read -r fleet_owner < ${lockDirectory}/owner && [ "$fleet_owner" = ${owner} ]`;
  const readClocks = sh`read -r fleet_until < ${leaseFile(runId)} && IFS='. ' read -r fleet_s fleet_cs _ < /proc/uptime`;
  const mayAct = sh`{ ${isOwner} && ${readClocks} && [ "$fleet_s$fleet_cs" -lt "$fleet_until" ]; } 2>/dev/null`;
  // A task that hardens /run may shut out users other than root. The run's heartbeats still notice a takeover.
  const cannotCheck = sh`{ [ -d ${runtimeDirectory} ] && [ ! -x ${runtimeDirectory} ]; }`;
  const check = sh`${mayAct} || ${cannotCheck} || { echo ${refusedLine} >&2; exit ${refusedExit}; }`;
  const fileOf = (name: string | ShellScript): ShellScript =>
    sh`${`${runsDirectory}/${runId}`}.${name}.action`;
  // Registered before the check: a run that takes the lock in between either finds the action, or has it refused.
  const around: Fence['around'] = (action, handover) => {
    if ('deadlineMs' in handover) {
      const register = registerScript(fileOf(raw('$$')), Math.ceil(scaled(handover.deadlineMs) / 1000));
      // On one line, so that the shell's errors have the line numbers of the user's script.
      return sh`${register}; ${check}; ${action}`;
    }
    const file = fileOf(createHash('sha256').update(handover.restartsAs).digest('hex').slice(0, 16));
    return lines(sh`[ ! -e ${file} ] || ${endOverdueScript(file)}`, registerScript(file, 0), check, action);
  };
  // The next run can take the lock only a third of the lease later, which is at least a second.
  const watchdog = sh`( (while kill -0 $$; do ${check}; sleep 0.2 || sleep 1; done) || kill $$ ) < /dev/null > /dev/null 2>&1 &`;
  return { check, around, during: (script, name) => around(lines(watchdog, script), { restartsAs: name }) };
}
