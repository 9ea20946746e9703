import { awakeMs } from '../../core/awake-clock.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type Delay, type Wait, waitUntil } from '../../engine/action.ts';
import type { AnyFact } from '../../engine/fact.ts';
import type { ApiWrites, WriteResult } from '../../kubernetes/api-write.ts';

export interface Poll<Reading> {
  readonly reading: Reading;
  /** Since the first poll. */
  readonly elapsedS: number;
  /** Of the last decision's writes. One that is missing was not sent. */
  readonly results?: readonly WriteResult[] | undefined;
  /** While there is one, a pod that does not start is no evidence. */
  readonly delay?: Delay | undefined;
}

/** Without `waitsFor` and `failure`, the wait has ended well. */
export interface Decision<State> {
  readonly state: State;
  readonly waitsFor?: string | undefined;
  /** Sent before the next poll. */
  readonly writes?: ApiWrites | undefined;
  /** The deadline starts again whenever this number grows. */
  readonly progress?: number;
  readonly nextPollInMs?: number;
  readonly failure?: DeclaredProblem;
  readonly warning?: DeclaredProblem | undefined;
}

interface Controller<State, Reading>
  extends Pick<
    Wait,
    'what' | 'host' | 'actsOn' | 'deadlineMs' | 'undo' | 'beforeUndo' | 'isOptional' | 'delay'
  > {
  readonly fact: AnyFact<Reading>;
  /** The host that its errors name: the server that is polled is not their cause. */
  readonly about: string;
  readonly initial: State;
  /** A pure function. */
  readonly decide: (state: State, poll: Poll<Reading>) => Decision<State>;
  readonly timedOut: (waited: string) => DeclaredProblem;
}

/** The wait that polls for a controller, keeps its state, and carries out its decisions. */
export function controlledWait<State, Reading>({
  about,
  initial,
  decide,
  timedOut,
  ...wait
}: Controller<State, Reading>): Wait {
  let last: Decision<State> = { state: initial };
  let results: readonly WriteResult[] | undefined;
  let startedAtMs: number | undefined;
  return waitUntil({
    ...wait,
    isPreparation: true,
    holds: (reading) => {
      startedAtMs ??= awakeMs();
      const elapsedS = (awakeMs() - startedAtMs) / 1000;
      last = decide(last.state, { reading, results, elapsedS, delay: wait.delay?.current });
      results = undefined;
      return last.failure?.message ?? last.waitsFor ?? true;
    },
    hopeless: () => last.failure?.message,
    retry: () => last.writes,
    written: (sent) => {
      results = sent;
    },
    progress: () => last.progress ?? 0,
    nextPollInMs: () => last.nextPollInMs,
    warnings: () => (last.warning === undefined ? [] : [last.warning]),
    fault: (_reason, { message }) => ({ ...(last.failure ?? timedOut(message)), host: about }),
  });
}
