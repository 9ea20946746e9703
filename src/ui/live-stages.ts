import type { PullProgress } from '../airgap/pull-context.ts';
import type { StageTitles, StageView } from '../airgap/stage-view.ts';
import { formatDuration } from '../core/duration-text.ts';
import type { Frame, LiveContent, Summary } from './live-content.ts';
import { LiveScreen } from './live-screen.ts';
import type { LiveTerminal } from './live-task.ts';
import { PullBoard } from './pull-board.ts';
import type { Renderer } from './renderer.ts';

interface Stage extends LiveContent {
  summary(outcome: 'done' | 'failed'): Summary | undefined;
}

/** Work outside of a run, on a terminal: a live task for each stage. */
export class LiveStages implements StageView {
  /** @param console prints notes and prompts through the screen while a stage runs */
  constructor(
    private readonly terminal: LiveTerminal,
    private readonly console: { drawnBy(screen: Pick<Renderer, 'print' | 'aside'> | undefined): void },
    private readonly now: () => number = Date.now,
  ) {}

  stage<Result>({ running, done }: StageTitles, work: () => Promise<Result>): Promise<Result> {
    const begun = this.now();
    const frame = (title = running): Frame => ({
      title,
      details: [this.terminal.palette.dim(formatDuration(this.now() - begun))],
      rows: [],
      noun: 'line',
    });
    return this.#show(
      { frame, summary: (outcome) => ({ ...frame(outcome === 'done' ? done : running), outcome }) },
      work,
    );
  }

  downloads<Result>(
    work: (onProgress: (progress: PullProgress) => void) => Promise<Result>,
  ): Promise<Result> {
    const board = new PullBoard(this.terminal.palette, this.now);
    return this.#show(board, () => work((progress) => board.report(progress)));
  }

  async #show<Result>(stage: Stage, work: () => Promise<Result>): Promise<Result> {
    const screen = new LiveScreen(this.terminal);
    let outcome: 'done' | 'failed' = 'failed';
    this.console.drawnBy(screen);
    screen.open(stage);
    try {
      const result = await work();
      outcome = 'done';
      return result;
    } finally {
      screen.close(stage.summary(outcome));
      await screen.flushed();
      this.console.drawnBy(undefined);
    }
  }
}
