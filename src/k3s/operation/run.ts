import type { Invocation } from '../../cli/command.ts';
import { writeComment } from '../../cli/comment.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { listenForInterrupts } from '../../cli/interrupts.ts';
import { canAsk, confirm } from '../../cli/prompt.ts';
import { rendererFor } from '../../cli/renderer-for.ts';
import { usageError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { Approval } from '../../engine/approval/approval.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { type Journal, openJournal } from '../../engine/journal.ts';
import { countPlan } from '../../engine/plan-counts.ts';
import { openRun, type Run, type RunOptions, type RunResult } from '../../engine/run.ts';
import { dangerLines } from '../../ui/dangers.ts';
import { summarizePlan } from '../../ui/plan-summary.ts';
import { planText } from '../../ui/plan-summary-text.ts';
import type { Renderer } from '../../ui/renderer.ts';
import { journalFolder } from './journals.ts';

/** The part of a run that the command decides. The driver adds the renderer, the journal and the handling of Ctrl-C. */
export type Wanted = Omit<RunOptions, 'emit' | 'redactor' | 'signal'>;

/** Keeps or judges a plan. What it throws ends the command. */
type OnPlanned = (planned: readonly StampedEvent[], result: RunResult) => void;

/** Shows the plan and changes nothing: `fleet plan`, `--check`. */
export async function drivePlan(
  invocation: Invocation,
  wanted: Wanted,
  onPlanned?: OnPlanned,
): Promise<ExitCode> {
  return withDriver(invocation, wanted, async (driver) => {
    const result = await driver.plan();
    if (result.status === 'interrupted') return exit.interrupted;
    await showPlan(invocation, driver.planned);
    onPlanned?.(driver.planned, result);
    if (result.failed.size > 0) return exit.failed;
    return result.status === 'unchanged' ? exit.ok : exit.changes;
  });
}

/** Prints a plan as `--output` wants it. JSON was printed while it was made. */
export async function showPlan(invocation: Invocation, planned: readonly StampedEvent[]): Promise<void> {
  const { settings, console } = invocation;
  if (settings.output === 'markdown') await writeComment(invocation, planned);
  else if (settings.output === 'text') console.asIs(planText(planned, settings, console.outPalette));
}

/** Plans, and applies without asking unless `judge` throws because it is not the plan that was approved. */
export async function driveApproved(
  invocation: Invocation,
  wanted: Wanted,
  judge: OnPlanned,
): Promise<ExitCode> {
  return withDriver(invocation, wanted, async (driver) => {
    const planned = await driver.plan();
    if (planned.status === 'interrupted') return exit.interrupted;
    judge(driver.planned, planned);
    if (planned.status === 'unchanged') {
      invocation.console.note('Nothing to change.');
      return exit.ok;
    }
    if (invocation.settings.check) return exit.changes;
    const { settings, console, within } = invocation;
    const dangers = dangerLines(summarizePlan(driver.planned).dangers, console.errPalette);
    if (dangers !== '' && within === undefined && settings.output === 'text') console.note(dangers);
    return exitOf(await driver.apply({ approval: new Approval(driver.planned) }));
  });
}

/** The events of a plan that is not shown; `undefined` if it failed for a host. */
export async function quietPlan(
  invocation: Invocation,
  wanted: Wanted,
): Promise<readonly StampedEvent[] | undefined> {
  const events: StampedEvent[] = [];
  const run = openRun({
    ...wanted,
    emit: (event) => void events.push(event),
    redactor: invocation.console.redactor,
    signal: new AbortController().signal,
  });
  try {
    await run.plan();
    return events.some(({ kind }) => kind === 'run-failed' || kind === 'host-failed') ? undefined : events;
  } finally {
    await run.close();
  }
}

/** Applies without asking: with `--yes`, and for commands that never ask, such as `play`. With `--check` it only shows the plan. */
export async function driveApply(
  invocation: Invocation,
  wanted: Wanted,
  renderer?: Renderer,
): Promise<ExitCode> {
  if (invocation.settings.check) return drivePlan(invocation, wanted);
  const approval = invocation.within?.approval;
  return withDriver(invocation, wanted, async (driver) => exitOf(await driver.apply({ renderer, approval })));
}

/** Shows the plan, asks, and applies it; with `--yes` it applies without asking. */
export async function driveAsking(
  invocation: Invocation,
  wanted: Wanted,
  question = 'Do it?',
): Promise<ExitCode> {
  const { settings } = invocation;
  if (settings.yes || settings.check) return driveApply(invocation, wanted);
  if (!canAsk() || settings.output === 'json') {
    throw usageError({
      code: 'NOBODY_TO_ASK',
      message: `fleet ${wanted.command} asks before it acts, and there is no terminal to ask on`,
      fix: `Add --yes to act, or run \`fleet ${wanted.command} --check\` to see what would change.`,
    });
  }
  return driveAfterQuestion(invocation, wanted, (hint) => confirm(`\n${question}${hint}`));
}

/**
 * Shows the plan, and applies it if `ask` agrees. The run stops before a danger that the plan did not name.
 * @param ask gets a sentence for the question, or an empty string
 */
export async function driveAfterQuestion(
  invocation: Invocation,
  wanted: Wanted,
  ask: (hint: string) => Promise<boolean>,
): Promise<ExitCode> {
  const { settings, console } = invocation;
  return withDriver(invocation, wanted, async (driver) => {
    const planned = await driver.plan();
    if (planned.status === 'interrupted') return exit.interrupted;
    // To stderr, like the question that follows.
    console.err.write(`\n${planText(driver.planned, settings, console.errPalette)}\n`);
    const { toChange, undecided } = countPlan(driver.planned);
    if (toChange + undecided === 0) return planned.failed.size > 0 ? exit.failed : exit.ok;
    const hint = planned.failed.size > 0 ? ' The failed hosts are left out.' : '';
    driver.stopListening();
    if (!(await ask(hint))) {
      console.note('Nothing was changed.');
      return exit.ok;
    }
    driver.listen();
    return exitOf(await driver.apply({ approval: new Approval(driver.planned) }));
  });
}

function exitOf(result: RunResult): ExitCode {
  if (result.status === 'interrupted') return exit.interrupted;
  return result.failed.size > 0 ? exit.failed : exit.ok;
}

async function withDriver(
  invocation: Invocation,
  wanted: Wanted,
  act: (driver: Driver) => Promise<ExitCode>,
): Promise<ExitCode> {
  const driver = new Driver(invocation, wanted);
  try {
    return await act(driver);
  } finally {
    await driver.close();
  }
}

/** One run with its renderer, its journal and the handling of Ctrl-C. */
class Driver {
  readonly #run: Run;
  readonly #events: StampedEvent[] = [];
  readonly #abort = new AbortController();
  #endListening: (() => void) | undefined;
  #renderer: Renderer | undefined;
  #journal: Journal | undefined;

  constructor(
    private readonly invocation: Invocation,
    wanted: Wanted,
  ) {
    this.#run = openRun({
      ...wanted,
      emit: (event) => this.#take(event),
      redactor: invocation.console.redactor,
      signal: invocation.within?.signal ?? this.#abort.signal,
    });
    this.listen();
  }

  /** The events of the plan. */
  get planned(): readonly StampedEvent[] {
    return this.#events;
  }

  async plan(): Promise<RunResult> {
    return this.#draw(true, () => this.#run.plan());
  }

  async apply({
    renderer,
    approval,
  }: {
    readonly renderer?: Renderer | undefined;
    readonly approval?: Approval | undefined;
  }): Promise<RunResult> {
    this.#openJournal();
    return this.#draw(false, () => this.#run.apply(approval), renderer);
  }

  /** From now on Ctrl-C stops the run gracefully. */
  listen(): void {
    if (this.invocation.within !== undefined) return;
    this.#endListening ??= listenForInterrupts(() => {
      this.#abort.abort('graceful');
      if (this.#renderer?.stopping !== undefined) this.#renderer.stopping();
      else if (this.invocation.settings.output === 'text') {
        this.invocation.console.note(
          '\nStopping after the running actions. Press Ctrl-C again to stop at once.',
        );
      }
    });
  }

  stopListening(): void {
    this.#endListening?.();
    this.#endListening = undefined;
  }

  async close(): Promise<void> {
    await this.#run.close();
    await this.#journal?.close();
    this.stopListening();
  }

  async #draw(planOnly: boolean, act: () => Promise<RunResult>, renderer?: Renderer): Promise<RunResult> {
    const { settings, console, within } = this.invocation;
    this.#renderer = renderer ?? within?.renderer ?? (await rendererFor(settings, console, { planOnly }));
    console.drawnBy(this.#renderer);
    try {
      return await act();
    } finally {
      await this.#renderer.end();
      this.#renderer = undefined;
      console.drawnBy(undefined);
    }
  }

  #take(event: StampedEvent): void {
    if (this.#journal === undefined) this.#events.push(event);
    this.#journal?.append(event);
    this.#renderer?.handle(event);
  }

  /** A plan leaves no journal. A run that changes hosts writes one, which begins with the events of its plan. */
  #openJournal(): void {
    const without = (error: unknown): void =>
      this.invocation.console.warn({
        code: 'NO_JOURNAL',
        message: `the journal of this run is incomplete: ${whyFailed(error)}`,
        fix: `Run fleet where it may write ${journalFolder}.`,
      });
    try {
      this.#journal = openJournal(journalFolder, this.#run.id, without);
    } catch (error) {
      without(error);
      return;
    }
    for (const event of this.#events) this.#journal.append(event);
  }
}
