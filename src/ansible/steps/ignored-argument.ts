import type { Notice } from '../../engine/step.ts';

/** The warning for an argument that has no effect. */
export function ignoredArgument(name: string, reason: string): Notice {
  return {
    code: 'ARGUMENT_IGNORED',
    message: `${name} has no effect: ${reason}`,
    fix: 'Remove the argument, or correct the task.',
  };
}
