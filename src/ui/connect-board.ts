import { formatDuration } from '../core/duration-text.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';
import { type LiveContent, type Row, STOPPING } from './live-list.ts';
import type { StampedEventOf } from './renderer.ts';

/** Shown before the first play: how many hosts are connected and, for a plan, how many steps are decided. */
export class ConnectBoard implements LiveContent {
  readonly #now: () => number;
  readonly #startedAt: number;
  readonly #hosts: number;
  readonly #failed: string[] = [];
  #connected = 0;
  #stopping = false;
  #facts = 0;
  #decided = 0;
  #play: string | undefined;
  #endedAt: number | undefined;

  constructor(
    start: StampedEventOf<'run-started'>,
    private readonly palette: Palette,
    now: () => number,
  ) {
    this.#now = now;
    this.#hosts = start.hosts;
    this.#startedAt = Date.parse(start.at);
  }

  handle(event: StampedEvent): void {
    if (event.kind === 'host-connected') this.#connected += 1;
    else if (event.kind === 'look-finished') this.#facts += event.facts;
    else if (event.kind === 'task-finished') this.#decided += 1;
    else if (event.kind === 'play-started') this.#play = event.play;
    else if (event.kind === 'host-failed') this.#failed.push(oneLine(event.host));
  }

  close(at: number): void {
    this.#endedAt = at;
  }

  stopping(): void {
    this.#stopping = true;
  }

  hasFailed(): boolean {
    return this.#failed.length > 0;
  }

  title(): string {
    const { bold, dim, red, yellow } = this.palette;
    const isOver = this.#endedAt !== undefined;
    const parts = [
      ...(isOver ? [] : [`${this.#connected} reached`]),
      ...(this.#failed.length === 0 ? [] : [red(`${nameList(this.#failed, 3)} failed`)]),
      ...(this.#facts === 0 ? [] : [count(this.#facts, 'fact')]),
      ...(this.#decided === 0 ? [] : [`${count(this.#decided, 'step')} decided`]),
      ...(this.#play === undefined || isOver ? [] : [oneLine(this.#play)]),
      ...(this.#stopping && !isOver ? [yellow(STOPPING)] : []),
      dim(formatDuration((this.#endedAt ?? this.#now()) - this.#startedAt)),
    ];
    const title = `${isOver ? 'Checked' : 'Checking'} ${count(this.#hosts, 'host')}`;
    return `${bold(title)}  ${parts.join(dim(' · '))}`;
  }

  rows(): readonly Row[] {
    return [];
  }
}
