import type { AssessedImpact, Impact, ImpactCheck, Notice } from '../impact.ts';
import { type AnyPlan, refuseWith } from '../step.ts';
import type { Decider } from './decide.ts';
import type { ReadyTask } from './prepare.ts';
import type { TaskReport } from './report.ts';

/** Runs the impact checks of one host's tasks. */
export class ImpactAssessor {
  constructor(
    private readonly decider: Decider,
    private readonly report: TaskReport,
    private readonly isRolling: boolean,
  ) {}

  /** Reports the warnings of a plan's checks, and adds their other findings to the plan. */
  async assessed(ready: ReadyTask, plan: AnyPlan): Promise<AnyPlan> {
    if (plan.verdict === 'refuse' || plan.impact === undefined) return plan;
    const { dangers, shortDiff, localFiles, refusal } = await this.assess(ready, plan.impact);
    if (refusal !== undefined) return refuseWith(refusal);
    if (plan.verdict !== 'change') return plan;
    return {
      ...plan,
      dangers: [...(plan.dangers ?? []), ...dangers],
      shortDiff: shortDiff.length === 0 ? plan.shortDiff : [...(plan.shortDiff ?? []), ...shortDiff],
      localFiles: [...(plan.localFiles ?? []), ...localFiles],
    };
  }

  /** Reports the warnings of the checks, and returns their other findings. */
  async assess(
    ready: ReadyTask,
    checks: readonly ImpactCheck[],
  ): Promise<AssessedImpact & { readonly refusal?: Notice }> {
    const impacts = await this.#run(
      ready,
      checks.filter(({ isMadeByRollout }) => !(this.isRolling && isMadeByRollout)),
    );
    const [refusal, ...further] = impacts.flatMap(({ refusals = [] }) => refusals);
    for (const warning of [...impacts.flatMap(({ warnings = [] }) => warnings), ...further])
      this.report.warning(ready, warning);
    return {
      refusal,
      dangers: impacts.flatMap(({ dangers = [] }) => dangers),
      shortDiff: impacts.flatMap(({ shortDiff = [] }) => shortDiff),
      localFiles: impacts.flatMap(({ localFiles = [] }) => localFiles),
    };
  }

  /** The checks of one list share a round trip. */
  async #run(ready: ReadyTask, checks: readonly ImpactCheck[]): Promise<readonly Impact[]> {
    if (checks.length === 0) return [];
    const impacts = await Promise.all(
      checks.map(async ({ queries, assess }) => assess(await this.decider.observe(ready, queries))),
    );
    const later = impacts.flatMap(({ next = [] }) => next);
    return [...impacts, ...(await this.#run(ready, later))];
  }
}
