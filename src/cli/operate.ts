import { Secret } from '../core/secrets/secret.ts';
import { visible } from '../core/terminal-text.ts';
import { oneLine } from '../core/wording.ts';
import { type InventoryRequirements, loadCluster } from '../k3s/load/load-cluster.ts';
import {
  type ConfirmRequest,
  Interrupted,
  isNotice,
  type OperationContext,
  type OperationEvent,
  type PlanReady,
} from '../k3s/operation/context.ts';
import {
  type InventoryOptions,
  type LoadedCluster,
  toleratedByExisting,
} from '../k3s/operation/loaded-cluster.ts';
import { type RunOutcome, succeeded } from '../k3s/operation/run.ts';
import type { UpOptions } from '../k3s/up/up.ts';
import { dangerLines } from '../ui/dangers.ts';
import { summarizePlan } from '../ui/plan-summary.ts';
import { planText } from '../ui/plan-summary-text.ts';
import type { Renderer } from '../ui/renderer.ts';
import { changeWatchOf } from './change-watch.ts';
import type { Invocation } from './command.ts';
import { writeComment } from './comment.ts';
import { type ExitCode, exitCodeOfRun } from './exit-codes.ts';
import { listenForInterrupts } from './interrupts.ts';
import { loginsOf } from './logins.ts';
import { oneOrAll } from './one-or-all.ts';
import { noticeContext, runOptions } from './options.ts';
import {
  ask,
  askSecret,
  canAsk,
  confirmChange,
  confirmContinue,
  promptVariable,
  stepByStep,
} from './prompt.ts';
import { rendererFactory } from './renderer-for.ts';

interface Presentation {
  /** Replaces the renderer that the flags choose, except for plans. */
  readonly renderer?: Renderer;
  /** Prompts for the cluster name even with `--output json`. */
  readonly asksForName?: boolean;
  /** The operation has to clean up after Ctrl-C, although it shows no run. */
  readonly listensAtOnce?: boolean;
}

/** Connects an operation to this terminal: progress, plans, prompts and Ctrl-C. */
export async function operate<Result>(
  invocation: Invocation,
  operation: (context: OperationContext) => Promise<Result>,
  presentation: Presentation = {},
): Promise<Result> {
  const { settings, flags, console } = invocation;
  const makeRenderer = await rendererFactory(settings, console);
  const notices = noticeContext(invocation);
  const watch = changeWatchOf(console);
  const abort = new AbortController();
  let renderer: Renderer | undefined;
  // Dangers that no plan has shown are printed when they start. That includes the later runs of an upgrade.
  let announces = runOptions(invocation).approved === true;
  let stopListening: (() => void) | undefined;
  // Some events are shown asynchronously. Later events and prompts wait for them.
  let shown: Promise<void> = Promise.resolve();

  const onInterrupt = (): void => {
    abort.abort();
    if (renderer?.stopping !== undefined) renderer.stopping();
    else if (settings.output === 'text')
      console.note('\nStopping after the running actions. Press Ctrl-C again to stop at once.');
  };
  const show = async (event: OperationEvent): Promise<void> => {
    if (isNotice(event)) return notices.emit(event);
    if (event.kind === 'plan-ready') {
      announces = false;
      if (event.purpose === 'confirm') watch.planShown(event.events);
      return showPlan(invocation, event);
    }
    // It belongs to no run, and the other outputs show it as a plan.
    if (event.kind === 'stages-planned' && settings.output === 'json') return makeRenderer({}).handle(event);
    if (event.kind === 'run-started') {
      stopListening ??= listenForInterrupts(onInterrupt);
      renderer =
        (event.mode === 'apply' ? presentation.renderer : undefined) ??
        makeRenderer({ planOnly: event.mode === 'plan', announces });
      announces ||= event.mode === 'apply';
      console.drawnBy(renderer);
    }
    renderer?.handle(event);
    if (event.kind !== 'run-finished') return;
    await renderer?.end();
    renderer = undefined;
    console.drawnBy(undefined);
  };
  const aside = <Answer>(question: () => Promise<Answer>): Promise<Answer> =>
    shown.then(() => console.aside(question));
  const confirmPlan = async ({
    question,
    clusterName,
    hasFailedHosts,
  }: ConfirmRequest): Promise<boolean | string> => {
    await shown;
    stopListening?.();
    stopListening = undefined;
    if (clusterName === undefined)
      return confirmChange(console, `${question}${hasFailedHosts ? ' The failed hosts are left out.' : ''}`);
    console.note(question);
    return ask(`Type the name of the cluster (${oneLine(clusterName)}) to continue`);
  };
  const promptInput = async (text: string, isPrivate: boolean): Promise<string> => {
    const question = console.redactor.mask(visible(text));
    try {
      const answer = await aside(() => (isPrivate ? askSecret(question) : ask(question)));
      if (isPrivate) console.redactor.add(new Secret(answer));
      return answer;
    } catch (thrown) {
      // While a line is read, Ctrl-C sends no signal.
      if (!(thrown instanceof Interrupted)) throw thrown;
      onInterrupt();
      return '';
    }
  };
  if (presentation.listensAtOnce) stopListening = listenForInterrupts(onInterrupt);
  try {
    return await operation({
      emit: (event) => {
        shown = shown.then(() => show(event));
      },
      logins: loginsOf(invocation),
      onChange: watch.onChange,
      signal: abort.signal,
      confirm: canAsk() && (settings.output !== 'json' || presentation.asksForName) ? confirmPlan : undefined,
      confirmPause:
        canAsk() && settings.output === 'text'
          ? (question) => aside(() => confirmContinue(oneLine(question)))
          : undefined,
      confirmTask: flags.has('step') ? stepByStep(aside) : undefined,
      promptInput: canAsk() ? promptInput : undefined,
      promptVariable: canAsk() ? promptVariable : undefined,
    });
  } finally {
    await shown;
    stopListening?.();
  }
}

/** Prints nothing with `--output json`, where the events of the plan were already streamed. */
export async function showPlan(
  invocation: Invocation,
  { events, purpose }: Omit<PlanReady, 'kind'>,
): Promise<void> {
  const { settings, console } = invocation;
  const display = { diff: settings.diff, followsChanges: changeWatchOf(console).hasChanged };
  // To stderr, like the prompt that follows.
  if (purpose === 'confirm') console.err.write(`\n${planText(events, display, console.errPalette)}\n`);
  else if (settings.output === 'markdown') await writeComment(invocation, events);
  else if (settings.output !== 'text') return;
  else if (purpose === 'result') console.maskedResult(planText(events, display, console.outPalette));
  else {
    const dangers = dangerLines(summarizePlan(events).dangers, console.errPalette);
    if (dangers !== '') console.note(dangers);
  }
}

interface ChangeCommand<Outcome> extends Presentation {
  readonly operation: (
    loaded: LoadedCluster,
    options: UpOptions,
    context: OperationContext,
  ) => Promise<Outcome>;
  readonly requirements?: InventoryRequirements;
  /** Prints the next steps after a single cluster was changed. */
  readonly onSuccess?: (outcome: Outcome) => void;
}

/** Runs an operation that changes a cluster: on one, or with `--all` on several. */
export function runChange<Outcome extends RunOutcome>(
  invocation: Invocation,
  request: ChangeCommand<Outcome>,
): Promise<ExitCode> {
  return oneOrAll(
    invocation,
    (inventory) => changeOne(invocation, inventory, request),
    (all) => {
      changeWatchOf(invocation.console).begin(invocation);
      return all.change(async ({ inventory, approval }, context) => {
        const loaded = await loadCluster(inventory, context, request.requirements);
        return request.operation(loaded, { ...runOptions(invocation), ...approval }, context);
      });
    },
  );
}

async function changeOne<Outcome extends RunOutcome>(
  invocation: Invocation,
  inventory: InventoryOptions,
  request: ChangeCommand<Outcome>,
): Promise<ExitCode> {
  const loaded = await loadCluster(inventory, noticeContext(invocation), request.requirements);
  changeWatchOf(invocation.console).begin(invocation);
  const outcome = await operate(
    invocation,
    (context) => request.operation(loaded, runOptions(invocation), context),
    request,
  );
  if (succeeded(outcome) && !invocation.settings.check) request.onSuccess?.(outcome);
  return exitCodeOfRun(outcome.status);
}

/** For commands that only stop or dismantle an existing cluster. */
export const existingCluster: InventoryRequirements = { tolerates: toleratedByExisting };
