import type { PullProgress } from '../airgap/pull-context.ts';
import type { StageTitles, StageView } from '../airgap/stage-view.ts';
import { formatDuration } from '../core/duration-text.ts';
import { formatBytes, oneLine } from '../core/wording.ts';

/** Work outside of a run, in logs and pipes: a line when a stage starts, when it ends, and when a file is complete. */
export class StageLines implements StageView {
  constructor(
    private readonly note: (text: string) => void,
    private readonly listsFiles: boolean,
  ) {}

  async stage<Result>({ running, done }: StageTitles, work: () => Promise<Result>): Promise<Result> {
    const begun = performance.now();
    this.note(running);
    const result = await work();
    this.note(`${done} in ${formatDuration(performance.now() - begun)}`);
    return result;
  }

  downloads<Result>(
    work: (onProgress: (progress: PullProgress) => void) => Promise<Result>,
  ): Promise<Result> {
    return work((progress) => {
      if (this.listsFiles && isComplete(progress)) this.note(completeFileLine(progress));
    });
  }
}

export function isComplete({ state }: PullProgress): boolean {
  return state === 'done' || state === 'there already';
}

export function completeFileLine({ path, doneBytes, state }: PullProgress): string {
  return `${oneLine(path)}  ${formatBytes(doneBytes)}${state === 'done' ? '' : ', already downloaded'}`;
}
