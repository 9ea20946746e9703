import type { AnyStep } from '../../src/engine/step.ts';
import { allSteps } from '../../src/k3s/all-steps/step-library.ts';
import { type ShownSchema, typeWords, valueWords } from '../../src/ui/schema-words.ts';
import { cell, code, fence, page, table } from './markdown.ts';

/** docs/reference/steps/NAME.md for each step that a user would write, and their index. */
export function stepsPages(): ReadonlyMap<string, string> {
  const steps = allSteps
    .filter(({ k3s }) => k3s === undefined || k3s.isDocumented === true)
    .sort((a, b) => a.name.localeCompare(b.name));
  const index = page('Steps', 'src/k3s/all-steps/step-library.ts', [
    'Each step ensures one state on a host. Where Ansible has a module, the name and arguments are the same; ' +
      '`ansible.builtin.` and similar prefixes are accepted.',
    'The bundled playbooks use further `k3s_*` steps, which only work in their place in a procedure. `fleet doc NAME` explains them too.',
    table(
      ['Step', 'What holds after it'],
      steps.map((step) => [`[\`${step.name}\`](${step.name}.md)`, cell(step.summary)]),
    ),
  ]);
  return new Map([
    ['README.md', index],
    ...steps.map((step) => [`${step.name}.md`, stepPage(step)] as const),
  ]);
}

function stepPage(step: AnyStep): string {
  const schema = step.args as ShownSchema;
  const required = new Set(schema.required ?? []);
  const rows = Object.entries(schema.properties ?? {}).map(([name, argument]) => {
    const notes = [
      ...(argument.description === undefined ? [] : [argument.description]),
      ...(argument.default === undefined ? [] : [`Default: ${code(valueWords(argument.default))}.`]),
      ...(argument.aliases === undefined ? [] : [`Also called ${argument.aliases.map(code).join(', ')}.`]),
    ];
    return [
      code(name) + (required.has(name) ? ' (required)' : ''),
      cell(typeWords(argument)),
      cell(notes.join(' ')),
    ];
  });
  return page(step.name, `the step ${step.name} in src/`, [
    step.summary,
    ...(schema.description === undefined ? [] : [schema.description]),
    ...(step.aliases === undefined ? [] : [`Also called ${step.aliases.map(code).join(', ')}.`]),
    ...(step.freeForm === undefined ? [] : [`A free-form string sets \`${step.freeForm}\`.`]),
    '## Arguments',
    rows.length === 0 ? 'None.' : table(['Argument', 'Value', 'Meaning'], rows),
    '## Examples',
    ...step.examples.map((example) => fence(example, 'yaml')),
  ]);
}
