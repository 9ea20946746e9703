import { stringify } from 'yaml';
import { type FleetError, usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { indent } from '../../core/wording.ts';
import {
  allVariables,
  type VariableInfo,
  variableInfo,
  variableNamed,
} from '../../k3s/inventory/variables.ts';
import { checkNames, explanations } from '../../k3s/preflight/all-checks.ts';
import type { Explanation } from '../../k3s/preflight/define-check.ts';
import type { Palette } from '../../ui/color.ts';
import { checkText, errorText } from '../../ui/explanation-text.ts';
import { paragraph } from '../../ui/paragraphs.ts';
import { valueWords } from '../../ui/schema-words.ts';
import { definitionLines } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { findCommand } from '../commands.ts';
import { errorCodes } from '../error-catalogue.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { variableTexts } from '../variable-texts.ts';
import { nothingToExplain } from './error-codes.ts';

/** Explains an error code, a variable of the inventory or a check of `fleet check`, or lists all variables. */
export const explain: RunCommand = async ({ arguments: [name], settings, console }) => {
  const isJson = settings.output === 'json';
  const palette = console.outPalette;
  if (name === undefined) {
    const rows = variableTexts.map(({ name, summary }) => [name, summary] as const);
    if (isJson) console.json(allVariables());
    else console.result(definitionLines(rows, palette).join('\n'));
    return exit.ok;
  }
  const show = (json: unknown, text: string): ExitCode => {
    if (isJson) console.json(json);
    else console.result(text);
    return exit.ok;
  };
  const showCheck = (check: string, explanation: Explanation): ExitCode =>
    show({ name: check, ...explanation }, checkText(check, explanation, palette));
  const ofCheck = explanations.get(name);
  if (ofCheck !== undefined) return showCheck(name, ofCheck);
  const info = variableInfo(name);
  if (info !== undefined) return show(info, variableText(info, palette));
  const error = errorCodes.find(({ code }) => code === name.toUpperCase());
  if (error !== undefined) return show(error, errorText(error, palette));
  // `fleet check --all` reports checks as codes.
  const coded = name.toLowerCase().replaceAll('_', '-');
  const ofCode = explanations.get(coded);
  if (ofCode !== undefined) return showCheck(coded, ofCode);
  throw unknownName(name);
};

function unknownName(name: string): FleetError {
  const names = [...allVariables().map((one) => one.name), ...checkNames];
  const codes = errorCodes.map(({ code }) => code);
  const near = nearest(name, name === name.toUpperCase() ? [...codes, ...names] : [...names, ...codes]);
  return usageError(nothingToExplain({ name, isCommand: findCommand(name) !== undefined, near }));
}

/** The scope of a variable as shown to users. */
export const scopeWords = {
  connection: 'how a host is reached',
  node: 'every node',
  server: 'servers',
  agent: 'agents',
  control: 'the machine that fleet runs on',
} as const satisfies Record<VariableInfo['scope'], string>;

function variableText(info: VariableInfo, palette: Palette): string {
  const { example } = info;
  return [
    `${palette.bold(info.name)} ${palette.dim(`(${variableNamed(info.name)?.typeName})`)}`,
    ...paragraph(info.description, '  '),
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
