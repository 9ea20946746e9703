import { allSteps } from '../k3s/all-steps/step-library.ts';

/** Every step that fleet brings, with its summary. The build puts the result here, because all steps take long to load. */
export const stepTexts: readonly { readonly name: string; readonly summary: string }[] = allSteps.map(
  ({ name, summary }) => ({ name, summary }),
);
