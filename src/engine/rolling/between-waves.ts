import type { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Remove, Request, Run, Wait, Write } from '../action.ts';
import { scriptOf } from '../actions/action-script.ts';
import { commandFailed } from '../actions/action-text.ts';
import { requestError, sendWrites } from '../actions/requests.ts';
import type { AnyFact } from '../fact.ts';
import { storeWaitResult, waitUntilHolds } from '../facts/wait.ts';
import { valueIn } from '../hosts/fact-store.ts';
import { asHostError, isUnreachable } from '../hosts/host-error.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { asRoot } from '../hosts/sessions.ts';
import type { Play } from '../play.ts';
import type { Notice } from '../step.ts';
import { askInRun } from '../tasks/ask-in-run.ts';
import type { RunContext } from '../tasks/run-context.ts';
import type { RolloutRun, WaveGate } from '../waves.ts';

const actionDeadlineMs = 60_000;

/** The hosts of one plan or apply, for work between waves that belongs to no task. */
export class BetweenWaves implements RolloutRun {
  /** The latest wave, as events describe it. */
  wave: { readonly play: string; readonly number: number };

  /** @param warned shared by a plan and its apply */
  constructor(
    private readonly context: RunContext,
    readonly plays: readonly Play[],
    private readonly warned: Set<string>,
  ) {
    const play = plays.find(({ strategy }) => strategy === 'rolling') ?? plays[0];
    this.wave = { play: play?.name ?? '', number: 1 };
  }

  get isPlan(): boolean {
    return this.context.mode === 'plan';
  }

  get signal(): AbortSignal {
    return this.context.signal;
  }

  failureOf(host: string): FleetError | undefined {
    return this.context.knownStateOf(host)?.failed;
  }

  warn(notice: Notice, key: string = notice.code): void {
    if (!this.warned.has(key)) this.context.emit({ kind: 'warning', ...notice });
    this.warned.add(key);
  }

  async ask<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined> {
    if (this.#whyUnreachable(host) !== undefined) return undefined;
    return valueIn((await this.context.sessionOf(host, asRoot).ask([fact])).get(fact.key));
  }

  askAgain<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined> {
    this.context.sessionOf(host, asRoot).facts.forget([fact.key]);
    return this.ask(host, fact);
  }

  lock(): Promise<void> {
    return this.context.locks.acquireLeaders();
  }

  async perform(
    host: string,
    actions: readonly (Run | Write | Remove | Request)[],
  ): Promise<FleetError | undefined> {
    const unreachable = this.#whyUnreachable(host);
    if (unreachable !== undefined) return unreachable;
    const session = this.context.sessionOf(host, asRoot);
    try {
      await this.context.beforeChange(session);
      const scripted = actions.filter((action) => action.kind !== 'request');
      const answers = await this.#send(session, scripted);
      const errors = scripted.map((action, index) => {
        const answer = answers[index];
        return answer === undefined || answer.code === 0 ? undefined : commandFailed(action, answer);
      });
      for (const { what, writes, kubeconfig } of actions.filter((action) => action.kind === 'request'))
        errors.push(requestError(what, await sendWrites(this.context.locks, session, writes, kubeconfig)));
      return errors.find((error) => error !== undefined);
    } catch (thrown) {
      return asHostError(thrown, host);
    } finally {
      this.context.clock.acted([host]);
    }
  }

  /** After a refusal by the fence all actions are sent again, in their order. */
  async #send(
    session: HostSession,
    actions: readonly (Run | Write | Remove)[],
  ): Promise<readonly (Answer | undefined)[]> {
    if (actions.length === 0) return [];
    const { locks } = this.context;
    const fence = await locks.fenceOn(session);
    const items = actions.map((action) => ({
      script: fence.around(scriptOf(action, {}, ''), { deadlineMs: actionDeadlineMs }),
    }));
    const answers = await session.batch(items, { deadlineMs: actionDeadlineMs * actions.length });
    const isRefused = answers.some((answer) => answer !== undefined && locks.wasRefused(session, answer));
    return isRefused ? this.#send(session, actions) : answers;
  }

  async wait({ host, wait, askedOn }: WaveGate, onClosed?: () => void): Promise<void> {
    const session = this.context.sessionOf(askedOn, asRoot);
    let reportEnd = (): void => {};
    const onReason = (reason: string): void => {
      onClosed?.();
      reportEnd = this.announceWait({ host, what: wait.what, deadlineMs: wait.deadlineMs }, reason);
    };
    const ask = askInRun(this.context, asRoot);
    const opened = await waitUntilHolds(wait, session, this.signal, onReason, undefined, ask).finally(() =>
      reportEnd(),
    );
    storeWaitResult(wait, opened, session);
  }

  announceWait(
    { host, what, deadlineMs }: Pick<WaveGate, 'host'> & Pick<Wait, 'what' | 'deadlineMs'>,
    reason: string,
  ): () => void {
    const { emit } = this.context;
    emit({ kind: 'wave-waiting', ...this.wave, host, what, reason, deadlineMs: scaled(deadlineMs) });
    return () => emit({ kind: 'wait-ended', play: this.wave.play, host, what });
  }

  /** A host that could not be reached is not tried a second time. */
  #whyUnreachable(host: string): FleetError | undefined {
    const failure = this.failureOf(host);
    return failure !== undefined && isUnreachable(failure, host) ? failure : undefined;
  }
}
