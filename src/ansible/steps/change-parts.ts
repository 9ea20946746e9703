import type { Action } from '../../engine/action.ts';
import { type Change, change, type Diff, type Plan, type Refuse, type Unchanged } from '../../engine/step.ts';

type Joined = Pick<Change<unknown>, 'verdict' | 'because' | 'actions' | 'diff' | 'after'>;

/** Accumulates the change of a step that checks several conditions, each of which may need actions. */
export class ChangeParts<Observed> {
  readonly because: string[] = [];
  readonly actions: Action[] = [];
  readonly diff: Diff[] = [];
  /** The expected query results after the actions. Pass it to `plan` only if it is complete. */
  after: Partial<Observed> = {};
  #refusal: Refuse | undefined;

  add(because: string, ...actions: readonly Action[]): void {
    this.because.push(because);
    this.actions.push(...actions);
  }

  /** Merges another plan into this one. If it is a refusal, the combined plan is refused. */
  join(plan: Unchanged | Refuse | Joined, because = plan.because): void {
    if (plan.verdict === 'refuse') this.#refusal ??= plan;
    if (plan.verdict !== 'change') return;
    this.add(because, ...plan.actions);
    this.diff.push(...(plan.diff ?? []));
    this.after = { ...this.after, ...plan.after };
  }

  /** The combined change, or `idle` if no action was added. */
  plan(
    idle: Unchanged,
    more: Omit<Change<Observed>, 'verdict' | 'because' | 'actions'> & { readonly subject?: string } = {},
  ): Plan<Observed> {
    if (this.#refusal !== undefined) return this.#refusal;
    const [first, ...rest] = this.actions;
    if (first === undefined) return idle;
    const { subject, ...fields } = more;
    const because =
      subject === undefined ? this.because.join('; ') : `${subject}: ${this.because.join(', ')}`;
    const diff = this.diff.length > 0 ? this.diff : undefined;
    return change(because, [first, ...rest], { diff, ...fields });
  }
}
