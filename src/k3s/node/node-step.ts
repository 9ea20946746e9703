import { argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Queries } from '../../engine/fact.ts';
import { defineStep, type HostView, type Plan, type Step } from '../../engine/step.ts';
import { type K3sNodeView, k3sNode } from './node.ts';

const noArguments = argumentsOf([], {});

type PlainStep<Observed> = Step<typeof noArguments, Observed>;

interface NodeStep<Observed> extends Omit<PlainStep<Observed>, 'args' | 'examples' | 'look' | 'plan'> {
  /** Default: the name alone. */
  readonly examples?: PlainStep<Observed>['examples'];
  look(node: K3sNodeView, host: HostView): Queries<Observed>;
  plan(observed: Observed, node: K3sNodeView, host: HostView): Plan<Observed>;
}

/** Defines a step that has no arguments and takes its settings from the inventory. */
export function nodeStep<Observed>({ look, plan, ...step }: NodeStep<Observed>): PlainStep<Observed> {
  return defineStep<typeof noArguments, Observed>({
    examples: [`- ${step.name}:\n`],
    ...step,
    args: noArguments,
    look: (_args, host) => look(k3sNode(host), host),
    plan: (observed, _args, host) => plan(observed, k3sNode(host), host),
  });
}
