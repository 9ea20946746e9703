import { allSteps } from '../k3s/all-steps/step-library.ts';

/** Every built-in step with the first clause of its summary. The build inlines the result, because loading all steps is slow. */
export const stepTexts: readonly (readonly [name: string, summary: string])[] = allSteps.map(
  ({ name, summary }) => [name, summary.replace(/(?<=\w\.) .*|(?:[:;]|, and) .*/s, '')],
);
