import { formatDuration } from '../core/duration-text.ts';
import { count, oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';
import type { Frame, LiveContent, Row, Summary } from './live-content.ts';
import type { StampedEventOf } from './renderer.ts';

/** Shown before the first play, and during a plan: how many hosts are connected, and which have failed. */
export class ConnectBoard implements LiveContent {
  readonly #connected = new Set<string>();
  /** Error codes, by host. The plan or the recap gives the reasons. */
  readonly #failed = new Map<string, string>();

  constructor(
    private readonly start: StampedEventOf<'run-started'>,
    private readonly palette: Palette,
    private readonly now: () => number,
  ) {}

  handle(event: StampedEvent): void {
    if (event.kind === 'host-connected') this.#connected.add(event.host);
    else if (event.kind === 'host-failed') this.#failed.set(event.host, event.error.code);
  }

  frame(): Frame {
    return this.#frame('Checking', [`${this.#connected.size} connected`], this.now());
  }

  /** `undefined` if the plays of the run follow and every host was reached. */
  summary(at: number, isInterrupted = false): Summary | undefined {
    const hasFailed = this.#failed.size > 0;
    if (this.start.mode === 'apply' && !hasFailed) return undefined;
    return {
      ...this.#frame('Checked', isInterrupted ? [this.palette.yellow('interrupted')] : [], at),
      outcome: hasFailed ? 'failed' : isInterrupted ? 'interrupted' : 'done',
    };
  }

  #frame(verb: string, details: readonly string[], at: number): Frame {
    const { dim, red } = this.palette;
    const rows = [...this.#failed].map(
      ([host, code]): Row => ({
        name: oneLine(host),
        state: 'failed',
        text: red(`failed (${oneLine(code)})`),
      }),
    );
    return {
      title: `${verb} ${count(this.start.hosts, 'host')}`,
      details: [
        ...details,
        ...(rows.length === 0 ? [] : [red(`${rows.length} failed`)]),
        dim(formatDuration(at - Date.parse(this.start.at))),
      ],
      rows,
      noun: 'host',
    };
  }
}
