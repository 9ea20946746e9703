import { argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Questions } from '../../engine/fact.ts';
import { defineStep, type HostView, type Plan, type Step } from '../../engine/step.ts';
import { type K3sNodeView, k3sNode } from './node.ts';

const noArguments = argumentsOf([], {});

type PlainStep<Seen> = Step<typeof noArguments, Seen>;

interface NodeStep<Seen> extends Omit<PlainStep<Seen>, 'args' | 'examples' | 'look' | 'plan'> {
  /** Default: the name alone. */
  readonly examples?: PlainStep<Seen>['examples'];
  look(node: K3sNodeView, host: HostView): Questions<Seen>;
  plan(seen: Seen, node: K3sNodeView, host: HostView): Plan<Seen>;
}

/** Defines a step without arguments: the inventory contains all that it needs to know. */
export function nodeStep<Seen>({ look, plan, ...step }: NodeStep<Seen>): PlainStep<Seen> {
  return defineStep<typeof noArguments, Seen>({
    examples: [`- ${step.name}:\n`],
    ...step,
    args: noArguments,
    look: (_args, host) => look(k3sNode(host), host),
    plan: (seen, _args, host) => plan(seen, k3sNode(host), host),
  });
}
