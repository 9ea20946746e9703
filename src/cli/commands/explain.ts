import { stringify } from 'yaml';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { indent } from '../../core/wording.ts';
import { allVariables, type VariableInfo, variableInfo } from '../../k3s/inventory/variables.ts';
import { type Explanation, explanations } from '../../k3s/preflight/explanations.ts';
import { checks } from '../../k3s/preflight/finding.ts';
import type { Palette } from '../../ui/color.ts';
import { safeJson } from '../../ui/json.ts';
import { type ShownSchema, typeWords, valueWords } from '../../ui/schema-words.ts';
import { definitionLines } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { variableTexts } from '../variable-texts.ts';

/** Explains a variable of the inventory or a check of `fleet check`, or lists all variables. */
export const explain: RunCommand = async ({ arguments: [name], settings, console }) => {
  const isJson = settings.output === 'json';
  const palette = console.outPalette;
  if (name === undefined) {
    const rows = variableTexts.map(({ name, summary }) => [name, summary] as const);
    console.result(isJson ? safeJson(allVariables(), 2) : definitionLines(rows, palette).join('\n'));
    return exit.ok;
  }
  const check = checks.find((one) => one === name);
  if (check !== undefined) {
    const explanation = explanations[check];
    console.result(isJson ? safeJson({ name, ...explanation }, 2) : checkText(name, explanation, palette));
    return exit.ok;
  }
  const info = variableInfo(name);
  if (info === undefined) {
    const near = nearest(name, [...allVariables().map((one) => one.name), ...checks]);
    throw usageError({
      code: 'VARIABLE_UNKNOWN',
      message: `${JSON.stringify(name)} is not a fleet setting`,
      fix:
        near === undefined
          ? 'See `fleet explain` for all of them.'
          : `Did you mean \`fleet explain ${near}\`?`,
    });
  }
  console.result(isJson ? safeJson(info, 2) : variableText(info, palette));
  return exit.ok;
};

function checkText(name: string, { seen, why, fix }: Explanation, palette: Palette): string {
  return [
    `${palette.bold(name)} ${palette.dim('(a check of fleet check)')}`,
    `  ${seen}`,
    '',
    `  Why it matters: ${why}`,
    '',
    `  What to do: ${fix}`,
  ].join('\n');
}

/** The scope of a variable as shown to users. */
export const scopeWords = {
  connection: 'how a host is reached',
  node: 'every node',
  server: 'servers',
  agent: 'agents',
  control: 'the machine that fleet runs on',
} as const satisfies Record<VariableInfo['scope'], string>;

/** The recommended type: the first alternative of the schema, plus special keywords (`drain: agents`). */
export function variableType(info: VariableInfo): string {
  const schema = info.schema as ShownSchema;
  const [usual = schema, ...others] = schema.anyOf ?? [];
  return typeWords({
    anyOf: [usual, ...others.filter((one) => one.enum !== undefined || one.const !== undefined)],
  });
}

function variableText(info: VariableInfo, palette: Palette): string {
  const { example } = info;
  return [
    `${palette.bold(info.name)} ${palette.dim(`(${variableType(info)})`)}`,
    indent(info.description, '  '),
    '',
    `  For: ${scopeWords[info.scope]}`,
    ...(info.default === undefined ? [] : [`  Default: ${valueWords(info.default) || 'empty'}`]),
    ...(info.secret ? ['  A secret: fleet never shows it. Keep it in a vault or in the environment.'] : []),
    ...(example === undefined
      ? []
      : [
          '',
          palette.dim('  Example:'),
          indent(stringify({ [info.name]: example }, { lineWidth: 0 }).trimEnd(), '    '),
        ]),
  ].join('\n');
}
