import type { Wait } from '../../engine/action.ts';
import { messageOf } from '../facts/log-endings.ts';
import { isSame } from '../facts/start.ts';
import { causeOf } from '../rules/log-causes.ts';

/** How the fix of a failed start begins. `withInventoryPlace` names the variable instead, if it finds one. */
export const correctTheCause = 'Correct the cause';

/**
 * The error of a wait for k3s: what failed, k3s' reason once, and its likely cause. The log is quoted only if it adds to the reason.
 * @param failure `k3s failed to start`
 */
export function startFault(failure: string): NonNullable<Wait['fault']> {
  return (text, { code, message }) => {
    const [first = '', heading, ...log] = text.split('\n');
    const [, reason = first, cause] = /^(.*) \((likely: .*)\)$/.exec(first) ?? [];
    const isTimeout = code === 'WAIT_TIMED_OUT';
    const more = isTimeout || causeOf(reason)?.isInLog === true ? otherMessages(log, reason) : [];
    const logCommand = /\((.*)\)/.exec(heading ?? '')?.[1];
    return {
      code,
      message: [
        ...(isTimeout ? message.split('\n', 1) : [failure, reason, ...(cause === undefined ? [] : [cause])]),
        ...(more.length === 0 ? [] : ['the last lines of the k3s log:', ...more.map((line) => `| ${line}`)]),
      ].join('\n'),
      fix: `${correctTheCause}, then run the same command again.${logCommand === undefined ? '' : ` For the k3s log, run on the host: ${logCommand}.`}`,
    };
  };
}

/** k3s repeats its messages at each start and each retry. */
function otherMessages(log: readonly string[], reason: string): readonly string[] {
  return log
    .map(messageOf)
    .filter((one) => !reason.includes(one))
    .filter((one, index, all) => all.findLastIndex((other) => isSame(one, other)) === index);
}

/** The last line of the error `ROLLED_BACK`. */
export function rolledBackLine(paths: readonly string[], version: string): string {
  return `rolled back: ${paths.join(', ')}; k3s ${version} runs as before, and the node is Ready`;
}

/** The files that the message of `ROLLED_BACK` lists. */
export function restoredIn(message: string): readonly string[] {
  return /\nrolled back: (.*); k3s .*$/.exec(message)?.[1]?.split(', ') ?? [];
}
