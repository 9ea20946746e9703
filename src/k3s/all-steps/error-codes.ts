import { declareError } from '../../core/declare-error.ts';

export const stepUnknown = declareError('STEP_UNKNOWN', {
  explanation: 'No built-in or custom step has this name. `fleet doc` lists all steps.',
  message: ({ name }: { name: string; nearest: string | undefined }) =>
    `there is no step ${JSON.stringify(name)}`,
  fix: ({ nearest }) =>
    nearest === undefined ? 'See `fleet doc` for all of them.' : `Did you mean ${nearest}?`,
  example: { name: 'coppy', nearest: 'copy' },
});
