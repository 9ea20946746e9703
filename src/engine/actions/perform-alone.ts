import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action, Upload } from '../action.ts';
import { controlNode } from '../facts/action-clock.ts';
import type { Known } from '../facts/fact-store.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { reportIfSlow } from '../hosts/slow-script.ts';
import { fetchText, fetchVerified, sumIn } from '../http/download.ts';
import { retryPatienceMs } from '../http/web-retry.ts';
import type { RunContext } from '../run-context.ts';
import type { Decider } from '../tasks/decide.ts';
import type { ReadyTask } from '../tasks/prepare.ts';
import type { TaskReport } from '../tasks/report.ts';
import { type LocalFile, localFile } from '../transfer/local-file.ts';
import { uploadFile } from '../transfer/upload.ts';
import { type ScriptedAction, scriptOf } from './action-script.ts';
import { commandFailed } from './action-text.ts';
import { collectFile } from './collect.ts';
import { rebootHost } from './reboot.ts';
import { saveFile } from './save.ts';
import { keepAnswer, pause, waitUntilHolds } from './wait.ts';

export interface Performing {
  readonly context: RunContext;
  readonly session: HostSession;
  /** The hosts whose facts an action outdates. The first is the host whose tasks these are. */
  readonly hosts: readonly [string, ...string[]];
  readonly decider: Decider;
  readonly report: TaskReport;
}

/**
 * Performs an action that is more than a script on the step's own host, in a round trip of its own.
 * @param observed takes the facts that the action has found out on the way
 */
export async function performAlone(
  action: Exclude<Action, ScriptedAction>,
  ready: ReadyTask,
  deadlineMs: number,
  { context, session, report, hosts }: Performing,
  observed: Map<string, Known>,
): Promise<void> {
  const { signal } = context;
  const sessionOf = (host: string | undefined): HostSession =>
    host === undefined ? session : context.sessionOf(host, ready.task.become);
  /** A failed action may have changed something too. */
  const acting = <Result>(work: Promise<Result>, ...more: readonly string[]): Promise<Result> =>
    work.finally(() =>
      context.clock.acted(
        [...hosts, ...more],
        action.kind === 'upload' && ready.task.step.onlyFiles === true,
      ),
    );
  switch (action.kind) {
    case 'upload': {
      const file = await sourceFile(
        action,
        (text, done, total) => report.progress(ready, text, done, total),
        (reason) => report.waiting(ready, 'a download', reason, retryPatienceMs),
      );
      await acting(
        uploadFile(session, action, file, deadlineMs, (sent) =>
          report.progress(ready, `sending ${action.path}`, sent, file.size),
        ),
      );
      const sum = { stdout: `${file.sha256}  -\n`, stderr: '', code: 0 };
      for (const fact of action.summedFor ?? []) observed.set(fact.key, session.learn(fact, sum));
      return;
    }
    case 'wait': {
      const asked = sessionOf(action.host);
      const known = await acting(
        waitUntilHolds(action, asked, signal, (reason) =>
          report.waiting(ready, action.what, reason, scaled(action.deadlineMs)),
        ),
      );
      const told = keepAnswer(action, known, asked);
      if (told !== undefined && asked === session) observed.set(...told);
      return;
    }
    case 'reboot':
      report.waiting(
        ready,
        'the host to come back from its reboot',
        action.because,
        scaled(action.deadlineMs),
      );
      await acting(rebootHost(session, action, signal));
      return context.afterReboot(session.host);
    case 'save':
      return acting(saveFile(action), controlNode);
    case 'collect':
      return acting(
        collectFile(session, action, deadlineMs, (arrived) =>
          report.progress(ready, `fetching ${action.source}`, arrived, action.sizeBytes),
        ),
        controlNode,
      );
    case 'pause':
      report.waiting(ready, 'the pause to end', `it lasts ${action.durationMs / 1000} s`, action.durationMs);
      return acting(pause(action.durationMs, signal));
    case 'run': {
      const runDeadlineMs = action.deadlineMs ?? deadlineMs;
      const ended = reportIfSlow(report, ready, action, runDeadlineMs);
      const other = sessionOf(action.host);
      const [answer] = await acting(
        other.batch([{ script: scriptOf(action, {}, '') }], { deadlineMs: runDeadlineMs }).finally(ended),
        other.host,
      );
      if (answer?.code !== 0 && action.anyExit !== true)
        throw commandFailed(action, answer ?? { stdout: '', stderr: 'it gave no answer', code: 1 });
    }
  }
}

async function sourceFile(
  { source }: Upload,
  onProgress: (text: string, done: number, total: number) => void,
  onRetry: (reason: string) => void,
): Promise<LocalFile> {
  if (source.from === 'release') {
    const { url, name } = source.sums;
    const sha256 = sumIn(await fetchText(url, onRetry), name, url);
    return localFile(
      await fetchVerified(
        source.url,
        sha256,
        (done, total) => onProgress(`fetching ${source.url}`, done, total ?? done),
        onRetry,
      ),
    );
  }
  const file = await localFile(source.path);
  if (source.sha256 === undefined || file.sha256 === source.sha256) return file;
  throw new FleetError({
    code: 'FILE_CHANGED',
    message: `${source.path} has sha256 ${file.sha256}, planned was ${source.sha256}`,
    fix: 'The file changed while fleet ran, or is damaged: run again.',
  });
}
