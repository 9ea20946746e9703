import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Action, Run, Upload } from '../action.ts';
import { isShellFact } from '../fact.ts';
import { storeWaitResult, waitUntilHolds } from '../facts/wait.ts';
import { controlNode } from '../hosts/action-clock.ts';
import { type Known, valueIn } from '../hosts/fact-store.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { interrupted, pause } from '../hosts/interruption.ts';
import { checksumIn, fetchText, fetchVerified, releaseAlternative } from '../http/download.ts';
import { retryTimeoutMs } from '../http/web-retry.ts';
import { handoverOf } from '../locks/fence.ts';
import { deliverFile } from '../transfer/delivery.ts';
import { type LocalFile, localFile } from '../transfer/local-file.ts';
import { type ScriptedAction, scriptOf } from './action-script.ts';
import { commandFailed } from './action-text.ts';
import { collectFile } from './collect.ts';
import { fileChanged, promptSkipped } from './error-codes.ts';
import type { ActingTask, ActionReport, PerformContext } from './perform-context.ts';
import { pipeBetween, pipeDeadlineMs } from './pipe.ts';
import { rebootHost } from './reboot.ts';
import { requestError, sendWrites } from './requests.ts';
import { saveFile } from './save.ts';

/**
 * Performs an action that needs a separate round trip: anything but a script on the step's host.
 * @param observed receives the facts that the action learns as a side effect
 * @param onAnswer receives the answer to a prompt
 */
export async function performAlone(
  action: Exclude<Action, ScriptedAction>,
  task: ActingTask,
  context: PerformContext,
  observed: Map<string, Known>,
  onAnswer: (answer: Answer | undefined) => void,
): Promise<void> {
  const { session, hosts, signal, locks } = context;
  const { report, deadlineMs } = task;
  const sessionOf = (host: string | undefined): HostSession =>
    host === undefined ? session : task.sessionOf(host);
  /** A failed action may have changed something too. */
  const acting = <Result>(work: Promise<Result>, ...more: readonly string[]): Promise<Result> =>
    work.finally(() => {
      session.clock.acted([...hosts, ...more], action.kind === 'upload' && task.onlyFiles);
      report.actionEnded();
    });
  switch (action.kind) {
    case 'upload': {
      const file = await sourceFile(
        action,
        (text, done, total) => report.progress(text, done, total),
        (reason) => report.waiting('a download', reason, retryTimeoutMs),
      );
      const origin = await acting(
        deliverFile(session, action, file, deadlineMs, report, (send) => locks.fenced(session, send)),
      );
      const phrase = action.spread?.onSlowLink?.did?.(origin);
      if (phrase !== undefined) report.did(phrase);
      const sum = { stdout: `${file.sha256}  -\n`, stderr: '', code: 0 };
      for (const fact of action.summedFor ?? []) observed.set(fact.key, session.learn(fact, sum));
      return;
    }
    case 'wait': {
      const target = sessionOf(action.host);
      const actor = sessionOf(action.actsOn ?? action.host);
      const login =
        action.actsOn !== undefined || isShellFact(action.fact) ? undefined : action.fact.kubeconfig;
      const known = await acting(
        waitUntilHolds(
          action,
          target,
          signal,
          (reason) => report.waiting(action.what, reason, scaled(action.deadlineMs)),
          {
            run: (script) => context.beforeChange(actor).then(() => locks.act(actor, script)),
            write: (writes) =>
              context.beforeChange(actor).then(() => sendWrites(locks, actor, writes, login)),
          },
          task.askInRun,
        ),
      );
      for (const warning of action.warnings?.() ?? []) report.warning(warning);
      const derived = storeWaitResult(action, known, target);
      if (derived !== undefined && target === session) observed.set(...derived);
      return;
    }
    case 'reboot':
      report.waiting('the host to come back from its reboot', action.because, scaled(action.deadlineMs));
      await acting(rebootHost(session, action, context));
      return locks.afterReboot(session.host);
    case 'save':
      return acting(saveFile(action), controlNode);
    case 'collect':
      return acting(
        collectFile(session, action, deadlineMs, (arrived) =>
          report.progress(`fetching ${action.source}`, arrived, action.sizeBytes),
        ),
        controlNode,
      );
    case 'pipe': {
      const to = sessionOf(action.to.host);
      if ('host' in action.from) await locks.acquire(sessionOf(action.from.host));
      await locks.acquire(to);
      const ended = action.showsProgress
        ? () => {}
        : reportIfSlow(report, action, pipeDeadlineMs(action, deadlineMs));
      const piped = pipeBetween(action, {
        sessionOf,
        to,
        deadlineMs,
        signal,
        fencedOn: (host) => (send) => locks.fenced(sessionOf(host), send),
        onProgress: (done) => report.progress(action.what, done, action.sizeBytes),
      });
      return acting(piped.finally(ended), to.host);
    }
    case 'pause':
      if (action.prompt !== undefined)
        return onAnswer(await acting(promptedAnswer(action.prompt, report, context)));
      report.waiting('the pause to end', `it lasts ${action.durationMs / 1000} s`, action.durationMs);
      return acting(pause(action.durationMs, signal));
    case 'request': {
      const server = sessionOf(action.host);
      if (locks.hasBegun) await locks.acquire(server);
      const ended = reportIfSlow(report, action, deadlineMs);
      const sent = sendWrites(locks, server, action.writes, action.kubeconfig).finally(ended);
      const error = requestError(action.what, await acting(sent, server.host));
      if (error !== undefined) throw error;
      return;
    }
    case 'run': {
      const runDeadlineMs = action.deadlineMs ?? deadlineMs;
      const other = sessionOf(action.host);
      // A server that was down when the run locked the others.
      if (locks.hasBegun) await locks.acquire(other);
      const ended = reportIfSlow(report, action, runDeadlineMs);
      const handover = handoverOf(action, other.host, runDeadlineMs);
      const answer = await acting(
        locks.act(other, scriptOf(action, {}, ''), runDeadlineMs, handover).finally(ended),
        other.host,
      );
      if (answer.code === 0 || action.anyExit === true) return;
      throw commandFailed(action, { ...answer, stderr: await explained(action, answer, other) });
    }
  }
}

async function explained({ onFailure }: Run, answer: Answer, session: HostSession): Promise<string> {
  if (onFailure === undefined) return answer.stderr;
  const { evidence, explain } = onFailure;
  return explain(answer, valueIn<readonly string[]>((await session.ask([evidence])).get(evidence.key)) ?? []);
}

/** The action without the fields that only save a query or a transfer. */
export function withoutShortcuts(action: Exclude<Action, ScriptedAction>): Exclude<Action, ScriptedAction> {
  if (action.kind === 'upload') return { ...action, summedFor: undefined, spread: undefined };
  return action.kind === 'wait' ? { ...action, tells: undefined, glance: undefined } : action;
}

async function sourceFile(
  { source }: Upload,
  onProgress: (text: string, done: number, total: number | undefined) => void,
  onRetry: (reason: string) => void,
): Promise<LocalFile> {
  if (source.from === 'stream') return source;
  if (source.from === 'release') {
    const { url, name } = source.sums;
    const sha256 = checksumIn(await fetchText(url, { onRetry, fix: releaseAlternative(url) }), name, url);
    return localFile(
      await fetchVerified(
        source.url,
        sha256,
        (done, total) => onProgress(`fetching ${source.url}`, done, total),
        onRetry,
      ),
    );
  }
  const file = await localFile(source.path);
  if (source.sha256 === undefined || file.sha256 === source.sha256) return file;
  throw new FleetError(fileChanged({ path: source.path, expected: source.sha256, got: file.sha256 }));
}

/** The line that the user types; `undefined` without a terminal, where the run continues as in Ansible. */
async function promptedAnswer(
  { text, isPrivate }: NonNullable<Extract<Action, { kind: 'pause' }>['prompt']>,
  report: ActionReport,
  context: Pick<PerformContext, 'promptInput' | 'signal'>,
): Promise<Answer | undefined> {
  if (context.promptInput === undefined) {
    report.warning(promptSkipped());
    return undefined;
  }
  const stdout = await context.promptInput(text, isPrivate);
  if (context.signal.aborted) throw interrupted();
  return { stdout, stderr: '', code: 0 };
}

/** A script that runs longer is reported, so that a run never waits without output. */
const slowAfterMs = 5_000;

/** Reports a script as a wait if it has not ended after some seconds. @returns a function to call when the script has ended */
export function reportIfSlow(report: ActionReport, run: Pick<Run, 'what'>, deadlineMs: number): () => void {
  const timer = setTimeout(() => report.slow(run.what, scaled(deadlineMs)), slowAfterMs);
  return () => {
    clearTimeout(timer);
    report.actionEnded();
  };
}
