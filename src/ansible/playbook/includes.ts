import type { Place } from '../../core/errors.ts';
import { truthOf } from '../../core/truth.ts';
import type { Entry, Loop } from '../../engine/play.ts';
import {
  attempt,
  type Context,
  type Inherited,
  isTooDeep,
  refuse,
  report,
  taskFolders,
  warn,
} from './context.ts';
import { compileDynamic, type Inclusion } from './dynamic-includes.ts';
import {
  importWithLoop,
  includeArgumentUnknown,
  includeKeyIgnored,
  includeWithoutName,
  roleAsHandler,
  taskImportLoop,
} from './error-codes.ts';
import { locate } from './files.ts';
import { compileRoleTask, roleOptionsIn } from './role-tasks.ts';
import { templateNow, varsOf, type Words } from './settings.ts';
import type { FoundStep } from './step-of.ts';

const roleArguments = [
  'name',
  'role',
  'tasks_from',
  'vars_from',
  'defaults_from',
  'handlers_from',
  'apply',
  'public',
  'allow_duplicates',
  'rolespec_validate',
];

/** Compiles `include_tasks`, `import_role` and the like. */
export function compileDirective(
  context: Context,
  words: Words,
  inherited: Inherited,
  found: FoundStep,
  loop: Loop | undefined,
  ownTags: readonly string[],
): readonly Entry[] {
  const inclusion = inclusionOf(context, words, found);
  if (inclusion === undefined) return [];
  const { isRole, name, where, args } = inclusion;
  const vars = { ...inherited.vars, ...inclusion.inlineVars };
  warnOfIgnored(context, inclusion);
  if (context.handlers && isRole) {
    return refuse(context, { ...roleAsHandler({ directive: found.name }), where: found.where });
  }
  if (found.directive?.startsWith('include') === true)
    return compileDynamic(context, inclusion, { ...inherited, vars }, loop, ownTags);
  if (loop !== undefined) {
    return refuse(context, { ...importWithLoop({ directive: found.name, isRole }), where: found.where });
  }
  const inner: Context = { ...context, inherited: { ...inherited, vars } };
  const fixed = templateNow(inner, name, where);
  if (fixed === undefined) return [];
  if (!isRole) return importedFile(inner, String(fixed), where);
  return compileRoleTask(inner, {
    ...roleOptionsIn(args, (value) => templateNow(inner, value, where)),
    name: String(fixed),
    where: found.where,
    by: 'import',
    vars: varsOf(context, words),
  });
}

function warnOfIgnored(context: Context, { args, found, words }: Inclusion): void {
  const warnOf = (key: string): void =>
    warn(context, {
      ...includeKeyIgnored({ key, directive: found.name }),
      where: words.get(key)?.keyPlace ?? found.placeOf(key),
    });
  if (truthOf(args.rolespec_validate) === true) warnOf('rolespec_validate');
  if (found.directive?.startsWith('import') === true && args.apply !== undefined) warnOf('apply');
  for (const key of ['register', 'until', 'retries', 'changed_when', 'failed_when'])
    if (words.has(key)) warnOf(key);
}

function inclusionOf(context: Context, words: Words, found: FoundStep): Inclusion | undefined {
  // `args:` may be a template of a mapping, which cannot be known before the file is read.
  const args = typeof found.args === 'object' ? (found.args as Record<string, unknown>) : {};
  const isRole = found.directive?.endsWith('_role') === true;
  const known = isRole ? roleArguments : ['file', 'apply'];
  const others = Object.entries(args).filter(([key]) => key !== '_raw_params' && !known.includes(key));
  const isInline = !isRole && '_raw_params' in args;
  for (const [key] of isInline ? [] : others) {
    report(context, {
      ...includeArgumentUnknown({ directive: found.name, argument: key, known }),
      where: found.placeOf(key) ?? found.where,
    });
  }
  const name = (isRole ? (args.name ?? args.role) : args.file) ?? args._raw_params;
  if (typeof name !== 'string' || name.trim() === '') {
    return report(context, { ...includeWithoutName({ directive: found.name, isRole }), where: found.where });
  }
  const where = found.placeOf(isRole ? 'name' : 'file') ?? found.where;
  const inlineVars = Object.fromEntries(isInline ? others : []);
  return { words, found, isRole, name: name.trim(), where, args, inlineVars };
}

function importedFile(context: Context, name: string, where: Place): readonly Entry[] {
  const path = attempt(context, where, () => locate(name, taskFolders(context), where));
  if (path === undefined) return [];
  if (context.imports.includes(path)) {
    return refuse(context, {
      ...taskImportLoop({ chain: [...context.imports.slice(context.imports.indexOf(path)), path] }),
      where,
    });
  }
  return isTooDeep(context, where) ? [] : context.compilation.compileFile(context, path, where);
}
