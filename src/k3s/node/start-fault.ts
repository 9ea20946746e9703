import type { Wait } from '../../engine/action.ts';
import { waitHopeless, waitTimedOut } from '../../engine/error-codes.ts';
import type { Fact } from '../../engine/fact.ts';
import { messageOf } from '../facts/log-endings.ts';
import { isSame, lastLogLines } from '../facts/start.ts';
import type { Role } from '../rules/paths.ts';
import { type LogExcerpt, startFailed, startTimedOut } from './error-codes.ts';
import { failureReason, type StartFailure, type StartStage } from './start-failure.ts';

/**
 * The parts of a wait for k3s that end it and make its error: what failed, k3s' reason once, and its likely cause. The log is quoted only
 * if it adds to the reason.
 * @param failureIn gets the latest and the first result of the wait
 */
export function failsWithK3s<Value>(
  role: Role,
  stage: StartStage,
  failureIn: (now: Value, first: Value) => StartFailure | undefined,
): Pick<Wait, 'evidence' | 'fault'> & {
  readonly hopeless: (now: Value, first: Value) => string | undefined;
} {
  let failure: StartFailure | undefined;
  return {
    hopeless: (now, first) => {
      failure = failureIn(now, first);
      return failure && failureReason(failure);
    },
    evidence: logOutput(role),
    fault: (_reason, standard) => {
      const timeout = waitTimedOut.detailsOf(standard);
      if (timeout !== undefined)
        return startTimedOut({ ...timeout, log: excerptOf(timeout.evidence, timeout.reason) });
      if (failure === undefined) return standard;
      const log = excerptOf(waitHopeless.detailsOf(standard)?.evidence ?? '', failure.logged);
      return startFailed({
        stage,
        failure,
        log: failure.cause?.isInLog === true ? log : { ...log, messages: [] },
      });
    },
  };
}

/** The command that shows the k3s log, and below it the last lines of the log. */
function logOutput(role: Role): Fact<string> {
  return { ...lastLogLines(role), key: `k3s:log-output:${role}`, parse: ({ stdout }) => stdout.trimEnd() };
}

/** Drops duplicates: k3s repeats its messages at each start and each retry, and the error already has those in `shown`. */
function excerptOf(output: string, shown: string): LogExcerpt {
  const [command, ...lines] = output.split('\n');
  const messages = lines
    .map(messageOf)
    .filter((one) => !shown.includes(one))
    .filter((one, index, all) => all.findLastIndex((other) => isSame(one, other)) === index);
  return { command: command || undefined, messages };
}
