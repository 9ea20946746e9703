import { indent } from '../../core/wording.ts';
import type { AnyStep } from '../../engine/step.ts';
import { mustHaveStep, projectSteps } from '../../k3s/all-steps/project-steps.ts';
import type { Palette } from '../../ui/color.ts';
import { paragraph } from '../../ui/paragraphs.ts';
import { type ShownSchema, typeWords, valueWords } from '../../ui/schema-words.ts';
import { definitionLines } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Explains a step, or lists all of them. */
export const doc: RunCommand = async ({ arguments: [name], settings, console }) => {
  const isJson = settings.output === 'json';
  const library = await projectSteps();
  if (name === undefined) {
    const steps = [...library.allSteps].sort((a, b) => a.name.localeCompare(b.name));
    const rows = steps.map(({ name, summary }) => [name, summary] as const);
    if (isJson) console.json(steps.map(asData));
    else console.result(definitionLines(rows, console.outPalette).join('\n'));
    return exit.ok;
  }
  const step = mustHaveStep(library, name);
  if (isJson) console.json(asData(step));
  else console.result(stepText(step, console.outPalette));
  return exit.ok;
};

function asData(step: AnyStep): object {
  const { name, aliases = [], summary, args, freeForm, examples } = step;
  return { name, aliases, summary, args, freeForm, examples };
}

function stepText(step: AnyStep, palette: Palette): string {
  const schema = step.args as ShownSchema;
  const required = new Set(schema.required ?? []);
  const args = Object.entries(schema.properties ?? {}).map(([name, argument]) => {
    const notes = [
      typeWords(argument),
      ...(required.has(name) ? ['required'] : []),
      ...(argument.default === undefined ? [] : [`default ${valueWords(argument.default)}`]),
      ...(argument.aliases === undefined ? [] : [`also ${argument.aliases.join(', ')}`]),
    ];
    const title = `  ${palette.cyan(name)} ${palette.dim(`(${notes.join('; ')})`)}`;
    return [title, ...paragraph(argument.description ?? '', '      ')].join('\n');
  });
  return [
    paragraph(`${step.name}: ${step.summary}`).join('\n').replace(step.name, palette.bold),
    ...paragraph(schema.description ?? ''),
    ...(step.aliases === undefined ? [] : [palette.dim(`Also called ${step.aliases.join(', ')}.`)]),
    ...(step.freeForm === undefined ? [] : [palette.dim(`A free-form string sets ${step.freeForm}.`)]),
    '',
    palette.bold('Arguments:'),
    ...(args.length === 0 ? ['  none'] : args),
    '',
    palette.bold('Examples:'),
    ...step.examples.map((example) => indent(example.trimEnd(), '  ')),
  ].join('\n');
}
