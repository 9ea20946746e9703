import type { Notice } from '../../engine/step.ts';

export function ignoredArgument(name: string, reason: string): Notice {
  return {
    code: 'ARGUMENT_IGNORED',
    message: `${name} has no effect: ${reason}`,
    fix: 'Remove the argument, or correct the task.',
  };
}
