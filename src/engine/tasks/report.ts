import type { FleetError } from '../../core/errors.ts';
import { maskSecretArguments } from '../../core/secrets/given-secrets.ts';
import { type Origin, withHiddenParts } from '../../core/secrets/secret.ts';
import { dataDeletedBy } from '../action.ts';
import { describeAction } from '../actions/action-text.ts';
import { changeDigests } from '../approval/change-digest.ts';
import { dangersOf, isAllDanger, possibleDangers } from '../approval/detect-dangers.ts';
import type { ChangeSummary } from '../change-summary.ts';
import type { Danger } from '../danger.ts';
import type { TaskStatus } from '../event.ts';
import { textOf } from '../event-parts.ts';
import type { AssessedImpact } from '../impact.ts';
import type { DynamicInclude, Play } from '../play.ts';
import type { AnyChange, Diff, Notice, ShortDiff } from '../step.ts';
import { localFilesOf } from './local-files.ts';
import type { NamedTask } from './prepare.ts';
import type { HostState, RunContext } from './run-context.ts';

/** The best guess for a task that check mode cannot decide yet. */
export interface Presumption {
  /** The change that the task would make on the current facts. */
  readonly change: AnyChange | undefined;
  readonly impact: AssessedImpact;
}

/** The fields of a `task-finished` event besides its status. */
export interface Ending {
  readonly change?: AnyChange;
  readonly error?: FleetError;
  readonly knownAfterApply?: true;
  /** Only with `knownAfterApply`. */
  readonly presumed?: Presumption | undefined;
  readonly output?: string;
  readonly rescued?: true;
}

const counters = {
  unchanged: 'unchanged',
  changed: 'changed',
  'would-change': 'changed',
  skipped: 'skipped',
  failed: 'failed',
  'failed-ignored': 'ignored',
} as const;

/** The names of Ansible's implicit localhost. */
const localNames: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/** Placeholder for text that `no_log` hides. */
export const hiddenText = 'hidden by no_log';

/** Sends the events of one host's tasks, and counts how they ended. With `no_log` the events carry no details. */
export class TaskReport {
  /** When the host last turned to another task, in ms since the epoch. */
  #turnAt = 0;

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: string,
    private readonly state: HostState,
  ) {}

  #names({ task, name, item }: NamedTask) {
    return {
      play: this.play.name,
      host: this.host,
      task: name,
      step: task.step.name,
      item: item !== undefined && task.noLog ? hiddenText : item,
    };
  }

  #runningName({ task, name, item }: NamedTask): string {
    return `${this.host}: ${name}${item === undefined || task.noLog ? '' : ` (${item})`}`;
  }

  #summary(
    { task, args, did }: NamedTask & { readonly args?: unknown },
    planned: AnyChange | undefined,
  ): ChangeSummary | undefined {
    const change = planned !== undefined && did !== undefined ? { ...planned, does: [did] } : planned;
    return task.noLog ? undefined : this.context.summarize?.({ task, args, change });
  }

  /** The time until now belongs to none of the tasks that are still queued. */
  nextTurn(): void {
    this.#turnAt = Date.now();
  }

  #durationMs({
    startedAt,
    actedAt,
    endedAt,
    attempt = 1,
  }: NamedTask & { readonly attempt?: number }): number {
    if (startedAt === undefined) return 0;
    // A task with `until` never waits in the queue, and all of its attempts count.
    const from = attempt > 1 ? startedAt : (actedAt ?? Math.max(startedAt, this.#turnAt));
    return Math.max(0, (endedAt ?? Date.now()) - from);
  }

  started(named: NamedTask, change: AnyChange): void {
    this.context.running.add(this.#runningName(named));
    this.context.emit({
      kind: 'task-started',
      ...this.#names(named),
      because: named.task.noLog
        ? hiddenText
        : maskSecretArguments(change.because, named.secrets ?? [], 'own'),
      summary: this.#summary(named, change),
      dangers: shownDangers({ change }, named),
    });
  }

  /** The dangers of a change that the approved plan of the run did not list. */
  unapproved(named: NamedTask, change: AnyChange): readonly Danger[] {
    return this.context.unapproved?.(shownDangers({ change }, named) ?? [], this.#names(named)) ?? [];
  }

  waiting(named: NamedTask, what: string, reason: string, deadlineMs: number, slow?: true): void {
    const hidden = named.task.noLog ? { what: hiddenText, reason: hiddenText } : { what, reason };
    this.context.emit({ kind: 'task-waiting', ...this.#names(named), ...hidden, deadlineMs, slow });
  }

  /** A script that has not ended yet. */
  slow(named: NamedTask, script: string, deadlineMs: number): void {
    this.waiting(named, `"${script}" to end`, 'it is still running', deadlineMs, true);
  }

  waitEnded(named: NamedTask): void {
    this.context.emit({ kind: 'wait-ended', ...this.#names(named) });
  }

  progress(named: NamedTask, text: string, done: number, total: number | undefined): void {
    this.context.emit({ kind: 'task-progress', ...this.#names(named), text, done, total, unit: 'bytes' });
  }

  /** An include that could not be read (with an error), or that check mode cannot follow. */
  included(include: DynamicInclude, status: TaskStatus, because: string, error?: FleetError): void {
    this.state.counts[counters[status]] += 1;
    this.context.emit({
      kind: 'task-finished',
      play: this.play.name,
      host: this.host,
      task: include.name,
      step: 'include',
      status,
      because,
      knownAfterApply: error === undefined || undefined,
      error: error?.toFault(),
      durationMs: 0,
    });
  }

  message(named: NamedTask, message: unknown): void {
    if (!named.task.noLog)
      this.context.emit({ kind: 'message', ...this.#names(named), text: textOf(message) });
  }

  warning(named: NamedTask, notice: Notice): void {
    if (!named.task.noLog) this.context.emit({ kind: 'warning', ...notice, host: this.host });
  }

  finished(named: NamedTask, status: TaskStatus, because: string, ending: Ending = {}): void {
    this.context.running.delete(this.#runningName(named));
    this.state.counts[counters[status]] += 1;
    const durationMs = this.#durationMs(named);
    const { task, secrets = [] } = named;
    const { change, error, output, knownAfterApply, rescued } = ending;
    const hide = (text: string, origin: Origin): string => maskSecretArguments(text, secrets, origin);
    const data = dataDeletedBy((change ?? ending.presumed?.change)?.actions ?? []);
    const shown = task.noLog
      ? { because: hiddenText, error: error && { ...error.toFault(), message: hiddenText } }
      : {
          because: hide(because, 'error'),
          actions: change?.actions.map((action) => hide(describeAction(action), 'own')),
          writes:
            this.context.digests &&
            change?.actions.flatMap((action) => (action.kind === 'write' ? hide(action.path, 'own') : [])),
          deletesData: data.length === 0 ? undefined : [...data],
          allDanger: (change && isAllDanger(change)) || undefined,
          diff: task.diff === false ? undefined : change?.diff?.map((diff) => shownDiff(diff, hide)),
          output: output && hide(output, 'outside'),
          error: error && { ...error.toFault(), message: hide(error.message, 'error') },
        };
    const summary =
      change || knownAfterApply || error
        ? this.#summary(named, change ?? ending.presumed?.change)
        : undefined;
    const isPlanned = status === 'would-change';
    const values = isPlanned && !task.noLog && task.diff !== false ? shortDiffOf(ending, summary) : undefined;
    const files = isPlanned ? this.#localFiles(named, ending) : [];
    this.context.emit({
      kind: 'task-finished',
      ...this.#names(named),
      ...shown,
      summary,
      shortDiff: values?.map((diff) => ({ ...shownDiff(diff, hide), syntax: diff.syntax })),
      localFiles:
        files.length === 0 ? undefined : files.map((path) => (task.noLog ? hiddenText : hide(path, 'own'))),
      status,
      durationMs,
      knownAfterApply,
      dangers: shownDangers(ending, named),
      ...(change && this.context.digests && changeDigests(this.context.digests, named, change)),
      rescued,
    });
    this.nextTurn();
  }

  #localFiles({ task }: NamedTask, { presumed, change = presumed?.change }: Ending): readonly string[] {
    const isLocal = task.isLocalConnection === true || localNames.has(task.delegateTo ?? this.host);
    return [
      ...new Set([
        ...localFilesOf(change?.actions ?? [], isLocal),
        ...(change?.localFiles ?? []),
        ...(presumed?.impact.localFiles ?? []),
      ]),
    ];
  }
}

/**
 * The values of a change, or those that an undecided task is expected to set. A user's task has no expected values, because the
 * earlier change may create the file that it edits.
 */
function shortDiffOf(
  { change, presumed }: Ending,
  summary: ChangeSummary | undefined,
): readonly ShortDiff[] | undefined {
  if (change !== undefined || presumed === undefined || summary === undefined) return change?.shortDiff;
  const expected = [...(presumed.change?.shortDiff ?? []), ...presumed.impact.shortDiff];
  return expected.length === 0 ? undefined : expected;
}

/** Includes tasks that count as unchanged, because `changed_when: false` may be set on a command that deletes. */
function shownDangers(
  { change, knownAfterApply, presumed }: Ending,
  { args, name, task, secrets = [] }: NamedTask & { readonly args?: unknown },
): Danger[] | undefined {
  const inDoubt = knownAfterApply === true && task.step.readsOnly !== true;
  const dangers =
    change !== undefined
      ? dangersOf(change)
      : inDoubt
        ? [...(presumed?.impact.dangers ?? []), ...possibleDangers(name, args ?? task.args, presumed?.change)]
        : [];
  const hide = (text: string): string => maskSecretArguments(text, secrets, 'own');
  return dangers.length === 0
    ? undefined
    : dangers.map(({ what, plural, subject, ...more }) =>
        task.noLog
          ? { ...more, what: hiddenText }
          : {
              ...more,
              subject: subject && { type: subject.type, values: subject.values.map(hide) },
              what: hide(what),
              plural: plural && hide(plural),
            },
      );
}

/** A file on a host may contain secrets that the inventory does not know, such as the previous password. */
function shownDiff({ subject, before, after }: Diff, hide: (text: string, origin: Origin) => string) {
  // The lone surrogates of `decodeUtf8` become U+FFFD: not every reader of JSON accepts them.
  const shown = (text: string | undefined): string | undefined =>
    text && Buffer.from(String(withHiddenParts(hide(text, 'outside')))).toString();
  return { subject, before: shown(before), after: shown(after) };
}
