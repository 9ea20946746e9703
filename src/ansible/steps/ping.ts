import { ask } from '../../engine/fact.ts';
import { defineStep, unchanged } from '../../engine/step.ts';
import { identity } from '../facts/identity.ts';
import { argumentsOf, text } from './arguments.ts';

const args = argumentsOf([], {
  data: text('The value to return. Default pong.'),
});

export const pingStep = defineStep({
  name: 'ping',
  summary: 'Checks that the host is reachable and the user can log in.',
  args,
  examples: [`- ping:`],
  readsOnly: true,
  look: () => ({ me: ask(identity) }),
  plan: (observed, args) => unchanged(`reachable as ${observed.me.user}`, { ping: args.data ?? 'pong' }),
});
