/** The states of a row, in the order in which rows get room on the screen. */
export const rowStates = ['failed', 'waiting', 'running', 'done', 'queued'] as const;

export interface Row {
  /** A host, cluster or file. The names form a column. */
  readonly name?: string;
  readonly state: (typeof rowStates)[number];
  readonly text: string;
}

/** What a live task shows at one moment. Its strings are single lines without control characters, except for colours. */
export interface Frame {
  readonly title: string;
  /** Counts and times. They follow the title, which is shortened first. */
  readonly details: readonly string[];
  readonly rows: readonly Row[];
  /** What a row stands for, in the singular: `host`. */
  readonly noun: string;
}

/** The last frame of a task, which stays on the screen. */
export interface Summary extends Frame {
  readonly outcome: 'done' | 'failed' | 'interrupted';
}

/** Polled at every redraw, so a thousand events cost no more than one. */
export interface LiveContent {
  frame(): Frame;
}

/** Shown after Ctrl-C. With the spinner it fits 80 columns. */
export const STOPPING = 'Stopping after the running actions. Press Ctrl-C again to stop at once.';
