import type { PullProgress } from './pull-context.ts';

/** `Starting 3 machines`, `Started 3 machines`. */
export interface StageTitles {
  readonly running: string;
  readonly done: string;
}

/** Shows long work that is no run on hosts and so has no events. Both methods return the result of the work. */
export interface StageView {
  stage<Result>(titles: StageTitles, work: () => Promise<Result>): Promise<Result>;
  downloads<Result>(work: (onProgress: (progress: PullProgress) => void) => Promise<Result>): Promise<Result>;
}
