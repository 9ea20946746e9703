import { allVariables } from '../k3s/inventory/variables.ts';

/** Every variable that fleet reads, with the first sentence of its description. The build inlines the result. */
export const variableTexts: readonly { readonly name: string; readonly summary: string }[] =
  allVariables().map(({ name, description }) => ({
    name,
    summary: description.split(/(?<=\.)\s/)[0] ?? description,
  }));
