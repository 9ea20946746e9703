import { formatDeadline, formatDuration } from '../core/duration-text.ts';
import { escapeRegExp } from '../core/glob.ts';
import { groupBy } from '../core/grouping.ts';
import { formatBytes, oneLine } from '../core/wording.ts';
import { type StampedEventOf, taskKey, waitKey } from './renderer.ts';
import { imperativeOf } from './task-words.ts';
import { isComplete } from './transfer-text.ts';
import { WaitReasons } from './wait-reasons.ts';

type Waiting = StampedEventOf<'task-waiting' | 'wave-waiting'>;

interface Work {
  readonly host: string;
  readonly since: number;
  readonly action: string;
  /** What it waits for; `text` adds the reason. */
  awaited?: { readonly what: string; readonly text: string };
  progress?: string;
  reasons?: WaitReasons;
  /** The lines of its present wait. */
  readonly printed: string[];
}

interface WaitLines {
  print(host: string, text: string): void;
  /** Drops a line that is still held back. */
  withdraw(host: string, text: string): void;
}

/** The tasks and waits of a run that have not ended, for the lines of a log between their start and their end. */
export class RunningWork {
  readonly #all = new Map<string, Work>();

  /** @param immediate prints every reason of a wait at once, also one that differs only in a counter */
  constructor(
    private readonly lines: WaitLines,
    private readonly immediate: boolean,
  ) {}

  /** The tasks of one batch report their ends together, but run one after the other. */
  started(event: StampedEventOf<'task-started'>): void {
    this.endAllOf(event.host);
    this.#workOf(event);
  }

  waiting(event: Waiting): void {
    const work = this.#workOf(event);
    const before = work.awaited?.text;
    if (event.kind === 'task-waiting' && event.slow === true && !this.immediate) {
      this.#endWait(work);
      return;
    }
    // Without its name, hosts that wait for the same can share a line.
    const name = new RegExp(`(?<=^|\\s)${escapeRegExp(event.host)}(?=$|[\\s,;:])`, 'g');
    const what = `waiting up to ${formatDeadline(event.deadlineMs)} for ${event.what.replace(name, 'the node')}`;
    const awaited = { what: oneLine(what), text: oneLine(`${what}: ${event.reason}`) };
    work.awaited = awaited;
    work.reasons ??= new WaitReasons((text) => {
      work.printed.push(text);
      this.lines.print(work.host, text);
    });
    if (!this.immediate) work.reasons.update(awaited.text);
    else if (awaited.text !== before) this.lines.print(work.host, awaited.text);
  }

  waitEnded(event: StampedEventOf<'wait-ended'>): void {
    const work = this.#all.get(waitKey(event));
    if (event.task === undefined) this.#end(waitKey(event));
    else if (work !== undefined) this.#endWait(work);
  }

  progressed(event: StampedEventOf<'task-progress'>): void {
    const work = this.#workOf(event);
    // A download that was retried waits no longer.
    this.#endWait(work);
    work.progress = isComplete(event) ? undefined : progressText(event);
  }

  finished(event: Parameters<typeof taskKey>[0]): void {
    if (this.#all.size > 0) this.#end(taskKey(event));
  }

  endAllOf(host: string): void {
    for (const [key, work] of this.#all) if (work.host === host) this.#end(key);
  }

  clear(): void {
    for (const key of this.#all.keys()) this.#end(key);
  }

  /** What is running now: `still running: download k3s v1.34.1+k3s1 (45s, fetching URL: 12.0 MB of 68.0 MB)`; the figures are of the host that began first. */
  reminders(): readonly { readonly hosts: readonly string[]; readonly text: string }[] {
    const all = [...this.#all.values()].map((work) => ({ ...work, activity: activityOf(work) }));
    return groupBy(all, ({ activity }) => activity).map((alike) => {
      const [{ since, activity, progress = [] }] = alike;
      const details = [formatDuration(Date.now() - since), progress].flat().join(', ');
      return {
        hosts: [...new Set(alike.map(({ host }) => host))],
        text: `still ${activity} (${details})`,
      };
    });
  }

  #end(key: string): void {
    const work = this.#all.get(key);
    if (work !== undefined) this.#endWait(work);
    this.#all.delete(key);
  }

  #endWait(work: Work): void {
    work.reasons?.stop();
    work.reasons = undefined;
    work.awaited = undefined;
    for (const text of work.printed.splice(0)) this.lines.withdraw(work.host, text);
  }

  #workOf(event: Waiting | StampedEventOf<'task-started' | 'task-progress'>): Work {
    const task = event.kind === 'wave-waiting' ? { host: event.host, task: event.what } : event;
    const work = this.#all.get(taskKey(task)) ?? {
      host: event.host,
      since: Date.now(),
      action: imperativeOf(task),
      printed: [],
    };
    this.#all.set(taskKey(task), work);
    return work;
  }
}

function activityOf({ action, awaited, reasons }: Work): string {
  if (awaited === undefined) return `running: ${action}`;
  return reasons?.printed.addToReminder(awaited.text) === false ? awaited.what : awaited.text;
}

/** With the text, because one task may move several files, or download a file before it sends it. */
function progressText({ text, done, total, unit }: StampedEventOf<'task-progress'>): string | undefined {
  if (done === undefined) return undefined;
  const format = unit === 'bytes' ? formatBytes : String;
  const of = total === undefined || total === 0 ? '' : ` of ${format(total)}`;
  return `${oneLine(text)}: ${format(done)}${of}`;
}
