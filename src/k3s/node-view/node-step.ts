import { argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Queries } from '../../engine/fact.ts';
import type { HostView, Plan, Step } from '../../engine/step.ts';
import { type DeclaredEffect, k3sStep } from './k3s-step.ts';
import { k3sNode } from './node.ts';
import type { K3sNodeView } from './node-view.ts';

const noArguments = argumentsOf([], {});

type PlainStep<Observed> = Step<typeof noArguments, Observed>;

interface NodeStep<Observed> extends Omit<PlainStep<Observed>, 'args' | 'examples' | 'look' | 'plan'> {
  /** Default: the name alone. */
  readonly examples?: PlainStep<Observed>['examples'];
  look(node: K3sNodeView, host: HostView): Queries<Observed>;
  plan(observed: Observed, node: K3sNodeView, host: HostView): Plan<Observed>;
}

/** Defines a step that has no arguments and takes its settings from the inventory. */
export function nodeStep<Observed>({
  look,
  plan,
  ...step
}: NodeStep<Observed> & DeclaredEffect): PlainStep<Observed> {
  return k3sStep<typeof noArguments, Observed>({
    examples: [`- ${step.name}:\n`],
    ...step,
    args: noArguments,
    look: (_args, host) => look(k3sNode(host), host),
    plan: (observed, _args, host) => plan(observed, k3sNode(host), host),
  });
}
