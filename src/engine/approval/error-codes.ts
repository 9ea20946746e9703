import { declareError } from '../../core/declare-error.ts';

export const dangerNotPlanned = declareError('DANGER_NOT_PLANNED', {
  explanation:
    'The hosts changed after the plan was approved, and the run would now make a dangerous change that the plan did not list.',
  message: ({ dangers }: { dangers: readonly string[] }) =>
    `stopped before a change that the approved plan did not name: ${dangers.join('; ')}`,
  fix: 'Make a new plan by running the command again: it names this change, if that is still needed.',
  example: { dangers: ['remove /var/lib/app and all below it'] },
});
