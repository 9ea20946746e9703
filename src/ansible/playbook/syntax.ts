import type { Place } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { SourceText } from '../../core/source-text.ts';
import { isFile, stateOf } from '../inventory/control-machine.ts';
import { plainText } from '../inventory/lookups.ts';
import { placesOf } from '../inventory/search-path.ts';
import { includedPath } from '../inventory/template-files.ts';
import { isVaultText } from '../inventory/vault.ts';
import { TemplateError } from '../jinja/error.ts';
import { type Inspection, inspect } from '../jinja/inspect.ts';
import { parseExpression } from '../jinja/parser.ts';
import { quotable } from '../jinja/secretly.ts';
import { blockOf, fileBlock } from '../jinja/template.ts';
import { TemplateFile } from '../jinja/template-file.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, report, searchPathOf } from './context.ts';
import type { TemplateOrigin } from './error-codes.ts';
import { factNotGathered, templateInvalid, templateUnsupported } from './error-codes.ts';
import type { Located } from './located.ts';
import { missingFacts } from './missing-facts.ts';

/** Reports a condition that is not valid Jinja or that uses something which fleet does not have. */
export function checkExpression(context: Context, expression: string, where: Place): void {
  checkValue(context, expression, where, () => inspect(parseExpression(expression)));
}

/**
 * Like `checkExpression`, for the templates in a value, and for the template files that they name. Nothing is evaluated.
 * @param variable the name of the variable that has the value
 * @returns the text of those files
 */
export function checkTemplates(
  context: Context,
  value: unknown,
  where: Place,
  variable?: string,
): readonly string[] {
  if (typeof value === 'string')
    return hasTemplate(value)
      ? checkValue(context, value, where, () => inspect(blockOf(value)), variable)
      : [];
  if (typeof value !== 'object' || value === null || value instanceof Secret) return [];
  const isData = Array.isArray(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value));
  return isData ? Object.values(value).flatMap((item) => checkTemplates(context, item, where, variable)) : [];
}

/** Like `checkTemplates`, with the position of each value in a mapping or list. */
export function checkTemplatesAt(context: Context, node: Located): readonly string[] {
  const parts = node.items ?? node.entries?.map((entry) => entry.node);
  if (parts === undefined) return checkTemplates(context, node.value, node.place);
  return hasTemplate(node.value) ? parts.flatMap((part) => checkTemplatesAt(context, part)) : [];
}

function checkValue(
  context: Context,
  text: string,
  where: Place,
  read: () => Inspection,
  variable?: string,
): readonly string[] {
  const origin = (): TemplateOrigin =>
    variable === undefined
      ? { kind: 'text', text: quotable('', text) ?? '' }
      : { kind: 'variable', name: variable };
  const found = checked(context, read, origin, () => where);
  return found === undefined ? [] : checkNamedFiles(context, found, undefined, new Set());
}

/**
 * Checks a template file and those that it includes. An encrypted file is not opened.
 * @returns the text of all of them
 */
export function checkTemplateFile(
  context: Context,
  path: string,
  visited = new Set<string>(),
  includer?: { readonly file: TemplateFile | undefined; readonly locals: ReadonlySet<string> },
): readonly string[] {
  if (visited.has(path)) return [];
  visited.add(path);
  const file = readable(path, context);
  if (file === undefined) return [];
  const placeAt = (offset = 0): Place => new SourceText(path, file.text).place(offset);
  const found = checked(
    context,
    () => inspect(fileBlock(file), includer?.locals),
    () => ({ kind: 'file' }),
    placeAt,
  );
  return [
    file.text,
    ...(found === undefined ? [] : checkNamedFiles(context, found, includer?.file ?? file, visited)),
  ];
}

function readable(path: string, context: Context): TemplateFile | undefined {
  try {
    const text = plainText(path);
    return isVaultText(text) ? undefined : new TemplateFile(path, text, searchPathOf(context, 'templates'));
  } catch (error) {
    // The task reports the error when it runs.
    if (error instanceof TemplateError) return undefined;
    throw error;
  }
}

function checkNamedFiles(
  context: Context,
  found: Inspection,
  file: TemplateFile | undefined,
  visited: Set<string>,
): readonly string[] {
  if (found.included.length + found.lookedUp.length === 0) return [];
  const searchPath = searchPathOf(context, 'templates');
  const included = found.included.flatMap(
    (name) => includedPath([name], file ?? { searchPath }, { stateOf }) ?? [],
  );
  const lookedUp = found.lookedUp.flatMap((name) => placesOf(name, searchPath).find(isFile) ?? []);
  return [
    ...included.flatMap((path) => checkTemplateFile(context, path, visited, { file, locals: found.locals })),
    ...lookedUp.flatMap((path) => checkTemplateFile(context, path, visited)),
  ];
}

/** Only a warning: a condition may guard the fact, or the playbook may set it. */
function warnOfMissingFact(
  { compilation, play }: Context,
  name: string,
  command: string,
  where: Place,
): void {
  if (compilation.earlier.variables.has(name) || play.hostScopes().some((scope) => scope.has(name))) return;
  compilation.warn({ ...factNotGathered({ fact: name, command }), where, blame: 'usage' });
}

/** Reports the errors in a template, and records the variables that it references. */
function checked(
  context: Context,
  read: () => Inspection,
  origin: () => TemplateOrigin,
  placeAt: (offset: number | undefined) => Place,
): Inspection | undefined {
  try {
    const found = read();
    for (const { message, unknown, at } of found.unsupported) {
      report(context, {
        ...templateUnsupported({ reason: message, origin: origin(), unknown }),
        where: placeAt(at),
      });
    }
    const { names } = kept(context.play.used, context.inherited, () => ({
      context,
      names: new Set<string>(),
    }));
    for (const name of found.variables) names.add(name);
    for (const [name, at] of found.facts) {
      const command = missingFacts.get(name);
      if (command !== undefined) warnOfMissingFact(context, name, command, placeAt(at));
    }
    return found;
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    return report(context, {
      ...templateInvalid({ reason: error.message, origin: origin() }),
      where: placeAt(error.offset),
    });
  }
}
