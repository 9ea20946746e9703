import { setMaxListeners } from 'node:events';
import type { ClusterRow } from '../clusters/cluster-row.ts';
import type { ClustersContext, Pass, PassObserver } from '../clusters/context.ts';
import { membersOf } from '../clusters/load-clusters.ts';
import type { Problem } from '../core/errors.ts';
import type { Redactor } from '../core/secrets/secret.ts';
import { indent, oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Comparison } from '../gitops/since/since.ts';
import { isUrgent } from '../k3s/status/urgent-warnings.ts';
import { ClustersJson } from '../ui/clusters-json.ts';
import { ClustersLines } from '../ui/clusters-lines.ts';
import { wavesText } from '../ui/clusters-order.ts';
import { clustersTable } from '../ui/clusters-table.ts';
import type { ClustersView } from '../ui/clusters-view.ts';
import { comparisonText } from '../ui/comparison-text.ts';
import { versionChanges } from '../ui/plan-summary.ts';
import { briefPlanText, planText } from '../ui/plan-summary-text.ts';
import { problemView } from '../ui/problem-view.ts';
import { changeWatchOf } from './change-watch.ts';
import type { Invocation } from './command.ts';
import { writePlansComment } from './comment.ts';
import { listenForInterrupts } from './interrupts.ts';
import { loginsOf } from './logins.ts';
import { noticeContext } from './options.ts';
import { canAsk, confirmChange, confirmContinue } from './prompt.ts';
import { isInteractive } from './renderer-for.ts';

/** Connects an operation on several clusters to this terminal: progress, prompts and Ctrl-C. */
export function clustersContext(invocation: Invocation, comparison?: Comparison): ClustersContext {
  const { settings, console } = invocation;
  const [stopStarting, stopRunning] = [new AbortController(), new AbortController()];
  setMaxListeners(0, stopRunning.signal);
  const isShown = (warning: Problem): boolean =>
    console.showsAllWarnings ? warning.code !== 'CONNECT_RETRIED' : isUrgent(warning);
  const observe = async (pass: Pass): Promise<PassObserver> => {
    // `--since` has already reported that no cluster is left.
    const isEmpty = settings.output === 'text' && comparison !== undefined && pass.batches.length === 0;
    const view = isEmpty ? undefined : await viewFor(invocation, pass);
    const plans = pass.kind === 'plan' && !isEmpty ? planPrinter(invocation, pass, comparison) : undefined;
    const running = new Map<string, Redactor>();
    const onFirstInterrupt = (): void => {
      stopStarting.abort();
      view?.stopping();
      // The live view has a line of its own for this.
      if (running.size > 0 && view?.aside === undefined)
        console.note(
          'Press Ctrl-C again to stop after the running actions, and a third time to stop at once.',
        );
    };
    // A read-only pass needs no graceful stop: the first Ctrl-C exits.
    const stopListening = listenForInterrupts(
      ...(pass.kind === 'change' ? [onFirstInterrupt, () => stopRunning.abort()] : []),
    );
    const { onChange } = changeWatchOf(console);
    // What workers change is not known here.
    if (pass.kind === 'change' && settings.queue !== undefined) onChange();
    console.drawnBy(view);
    view?.begin(membersOf(pass).map(({ name }) => name));
    return {
      started: (name, redactor) => {
        running.set(name, redactor);
        console.redactorsInWork.add(redactor);
        view?.working(name);
      },
      onChange,
      event: (name, event) => view?.event(name, event),
      ended: ({ row }, { plan, notices, exception }) => {
        if (settings.debug && exception !== undefined) console.note(console.stack(exception));
        view?.ended(row);
        if (settings.verbose && !settings.quiet && notices.length > 0) {
          const lines = notices.map((one) =>
            one.kind === 'note'
              ? one.message
              : problemView(console.withoutSecrets(one.warning), console.errPalette, 'warning'),
          );
          console.note(`${oneLine(row.name)} reported:\n${indent(lines.join('\n'), '  ')}`);
        } else
          for (const one of notices)
            if (one.kind === 'notice' && isShown(one.warning))
              console.warn({ ...one.warning, message: `${oneLine(row.name)}: ${one.warning.message}` }, true);
        plans?.add(row, plan);
        const redactor = running.get(row.name);
        if (redactor !== undefined) console.redactorsInWork.delete(redactor);
        running.delete(row.name);
      },
      paused: (after, until) => view?.paused(after, until),
      stopped: (rule) => view?.stopped(rule),
      end: async () => {
        await view?.end();
        console.drawnBy(undefined);
        stopListening();
        await plans?.end();
      },
    };
  };
  return {
    emit: noticeContext(invocation).emit,
    logins: loginsOf(invocation),
    observe,
    confirm:
      canAsk() && settings.output !== 'json' ? (question) => confirmChange(console, question) : undefined,
    confirmPause:
      canAsk() && settings.output === 'text'
        ? (question) => console.aside(() => confirmContinue(question))
        : undefined,
    signal: stopStarting.signal,
    stopRunning: stopRunning.signal,
  };
}

/** `undefined` if the output is one JSON document. */
async function viewFor(
  { settings, console }: Invocation,
  { kind, command }: Pass,
): Promise<ClustersView | undefined> {
  if (settings.output === 'json')
    return kind === 'query' ? undefined : new ClustersJson({ out: console.out, command });
  const planOnly = kind !== 'change';
  const options = { command, planOnly, palette: console.errPalette };
  if (isInteractive(console) && !settings.quiet) {
    const { ClustersTerminal } = await import('../ui/clusters-terminal.ts');
    return new ClustersTerminal({ ...options, screen: process.stderr });
  }
  return new ClustersLines({ ...options, out: console.err, quiet: settings.quiet });
}

/** Prints the rollout order, each plan when it is ready, and a table; with `--output markdown`, one comment instead. */
function planPrinter(
  invocation: Invocation,
  pass: Pass,
  comparison: Comparison | undefined,
): { add(row: ClusterRow, plan: readonly StampedEvent[]): void; end(): Promise<void> } | undefined {
  const { settings, console } = invocation;
  if (settings.output === 'json') return undefined;
  const isComment = settings.output === 'markdown';
  const palette = console.outPalette;
  const ended = new Map<string, { readonly row: ClusterRow; readonly events: readonly StampedEvent[] }>();
  if (!isComment) console.result(`${wavesText(pass.batches, pass.waves)}\n`);
  return {
    add: (row, plan) => {
      const events = !isComment
        ? []
        : row.state === 'well'
          ? plan.filter(({ kind }) => kind === 'warning')
          : plan;
      ended.set(row.name, { row: { ...row, versions: versionChanges(plan) }, events });
      if (isComment || plan.length === 0) return;
      const text = settings.diff ? planText(plan, settings, palette) : briefPlanText(plan, palette);
      if (text === '') return;
      // stdout shares the screen with the live view.
      void console.aside(async () =>
        console.maskedResult(`${palette.bold(`${oneLine(row.name)}:`)}\n${text}\n`),
      );
    },
    end: async () => {
      const all = membersOf(pass).flatMap(({ name }) => ended.get(name) ?? []);
      if (!isComment)
        return console.maskedTable(
          clustersTable(
            all.map(({ row }) => row),
            'plan',
          ),
        );
      const plans = all.map(({ row: { name, fault }, events }) => ({ name, events, fault }));
      await writePlansComment(
        invocation,
        plans,
        comparison === undefined ? [] : comparisonText(comparison).split('\n'),
      );
    },
  };
}
