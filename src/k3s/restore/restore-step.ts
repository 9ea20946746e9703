import type { Static, TSchema } from '@sinclair/typebox';
import { argumentsOf } from '../../ansible/steps/arguments.ts';
import { usageError } from '../../core/errors.ts';
import type { Queries } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import type { Phrase } from '../../engine/phrase.ts';
import { type AnyStep, type HostView, type Plan, unchanged } from '../../engine/step.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { type DeclaredEffect, k3sStep } from '../node-view/k3s-step.ts';
import { restoreNotRequested } from './error-codes.ts';
import type { RestorePlan } from './rules/restore-plan.ts';

interface RestoreStep<Args extends TSchema, Part, Observed>
  extends Pick<AnyStep, 'name' | 'summary' | 'nodeEffect' | 'readsOnly' | 'writesLocally'> {
  /** Only for a step that does something else in another place of the playbook. */
  readonly args?: Args;
  /** A function gets `{}` for a task that a plan cannot decide yet. */
  readonly does?: string | Phrase | ((part: Partial<Part>) => string | Phrase);
  /** What the step needs of the plan; `undefined` if this restore gives it nothing to do on this host. */
  part(plan: RestorePlan, host: HostView, args: Static<Args>): Part | undefined;
  mayImpact?(part: Part, host: HostView): ReturnType<NonNullable<AnyStep['mayImpact']>>;
  look(part: Part, host: HostView): Queries<Observed>;
  plan(observed: Observed, part: Part, host: HostView): Plan<Observed>;
}

const noArguments = argumentsOf([], {});

/** Defines a step that reads the plan of a restore. Only an operation has one, so no playbook of the user can contain the step. */
export function restoreStep<Part, Observed, Args extends TSchema = typeof noArguments>(
  step: RestoreStep<Args, Part, Observed> & DeclaredEffect,
): AnyStep {
  const { part, does, mayImpact, look, plan, args = noArguments, ...declared } = step;
  const planOf = (host: Pick<Host, 'vars'>): RestorePlan => {
    const found = inputOf(host, 'restore_plan');
    if (found === undefined) throw usageError(restoreNotRequested({ step: step.name }));
    return found;
  };
  const partOf = (given: Static<Args>, host: HostView): Part | undefined => part(planOf(host), host, given);
  return k3sStep<TSchema, Observed>({
    ...declared,
    args,
    examples: [`- ${step.name}:\n`],
    does: typeof does === 'function' ? does({}) : does,
    module: {
      refusal: (vars) =>
        inputOf({ vars }, 'restore_plan') ? undefined : restoreNotRequested({ step: step.name }),
    },
    ...(mayImpact && {
      mayImpact(given, host) {
        const own = partOf(given, host);
        return own === undefined ? [] : mayImpact(own, host);
      },
    }),
    look(given, host) {
      const own = partOf(given, host);
      return own === undefined ? ({} as Queries<Observed>) : look(own, host);
    },
    plan(observed, given, host) {
      const own = partOf(given, host);
      if (own === undefined) return unchanged('this restore does not need it');
      const planned = plan(observed, own, host);
      if (planned.verdict !== 'change' || typeof does !== 'function') return planned;
      const phrase = does(own);
      return { ...planned, does: planned.does ?? [typeof phrase === 'string' ? phrase : phrase.does].flat() };
    },
  });
}
