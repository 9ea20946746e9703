import { asHostError } from '../hosts/host-error.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { AnyPlan } from '../step.ts';
import type { Applier } from './apply.ts';
import type { ImpactAssessor } from './assess-impact.ts';
import type { Decider } from './decide.ts';
import type { ReadyTask } from './prepare.ts';
import type { TaskEnd } from './task-queue.ts';

/** Takes the place of `TaskQueue` with `TaskOptions.oneByOne`: it neither predicts nor guards, and queries nothing for later tasks. */
export class OneByOne {
  constructor(
    private readonly host: string,
    private readonly decider: Decider,
    private readonly assessor: ImpactAssessor,
    private readonly applier: Applier,
    private readonly signal: AbortSignal,
  ) {}

  /** @param identity see `PendingChange.identity` */
  async run(ready: ReadyTask, identity: string): Promise<TaskEnd> {
    for (;;) {
      if (this.signal.aborted) throw interrupted(ready.name);
      let plan: AnyPlan;
      try {
        plan = await this.assessor.assessed(ready, (await this.decider.decide(ready)).plan);
      } catch (thrown) {
        return { verdict: 'error', error: asHostError(thrown, this.host) };
      }
      if (plan.verdict !== 'change') return plan;
      const pending = { ready, change: plan, identity, guards: [] };
      const [outcome] = await this.applier.apply([pending], []);
      // Without an outcome the change was not begun, because another run may have changed the host.
      if (outcome !== undefined) return { verdict: 'applied', pending, outcome };
    }
  }
}
