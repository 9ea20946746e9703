import { basename, dirname } from 'node:path';
import { type ErrorCode, withFixLine } from '../../core/declare-error.ts';
import type { FleetError, Place } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Loop } from '../../engine/play.ts';
import { candidatesFor } from '../facts/control-file.ts';
import { isFile, isFolder } from '../inventory/control-machine.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { attemptUnlessCreated, type Context, emptyPlay, searchPathOf, taskFolders } from './context.ts';
import { locate, type PlaybookFiles } from './files.ts';
import { type NameTemplate, possibleFiles } from './possible-files.ts';
import { namesStep } from './step-of.ts';
import { checkTemplateFile } from './syntax.ts';

/*
 * Checks, before the run, the files that a task reads only during the run. If their name is a template, an error in a file that
 * a host selects prevents the run. A syntax check also counts the files that a host may select, and shows the errors of the other
 * files that the name matches as warnings.
 */

/** A name of a file or role as it is written in a task. */
interface Named {
  readonly written: string;
  readonly loop: Loop | undefined;
  readonly where: Place;
}

const MISSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'PLAYBOOK_FILE_MISSING',
  'PLAYBOOK_ROLE_MISSING',
  'VAULT_PASSWORD_MISSING',
]);

/** Errors that may be gone by the time of the task, or whose cause a condition may exclude. */
const UNCERTAIN: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ...MISSING,
  'PLAYBOOK_NOT_KNOWN_YET',
  'PLAYBOOK_INCLUDE_LOOP',
]);

/** The files that a pattern has matched. Each is checked once, because files whose patterns match each other would multiply. */
const checkedMatches = oncePer((_files: PlaybookFiles) => new Set<string>());

function isNewMatch({ compilation }: Context, kind: string, path: string): boolean {
  const checked = checkedMatches(compilation.files);
  const key = `${kind} ${path}`;
  return !checked.has(key) && checked.add(key) !== undefined;
}

/**
 * @param compile compiles the task file of this name or path
 * @param roleTasks the directory of `tasks_from`, which needs no extension
 */
export function precheckTasks(
  context: Context,
  named: Named,
  compile: (context: Context, name: string) => void,
  roleTasks?: string,
): void {
  const isTasks = (path: string): boolean => isTaskFile(context, path);
  const search =
    roleTasks === undefined
      ? { folders: taskFolders(context, 'include') }
      : { folders: [roleTasks], extensions: ['', '.yml', '.yaml'] };
  precheck(context, named, search, isTasks, compile);
}

/** @param compile compiles the role of this name or path */
export function precheckRoles(
  context: Context,
  named: Named,
  compile: (context: Context, name: string) => void,
): void {
  const folders = [`${context.play.folder}/roles`, ...context.compilation.searchPaths.roles];
  precheck(context, named, { folders }, (path) => isFolder(`${path}/tasks`), compile);
}

function precheck(
  outer: Context,
  named: Named,
  search: Pick<NameTemplate, 'folders' | 'extensions'>,
  isCandidate: (path: string) => boolean,
  compile: (context: Context, name: string) => void,
): void {
  const play = {
    ...outer.play,
    ...emptyPlay(outer.play),
    // See `adoptedHandlers` for the tasks that a handler includes.
    ...(outer.handlers
      ? { handlerNames: new Set<string>() }
      : { includedHandlers: outer.play.includedHandlers }),
  };
  const context = { ...outer, isPrecheck: true, play };
  if (!hasTemplate(named.written)) {
    compile(context, named.written);
    outer.play.handlersOpen ||= play.handlersOpen;
    return;
  }
  const { compilation } = context;
  const { names, matches, others } = possibleFiles(outer, { ...named, ...search });
  const once = (kind: string, path: string, check: () => void): void => {
    if (!context.chain.includes(path) && isCandidate(path) && isNewMatch(context, kind, path)) check();
  };
  const errors: FleetError[] = [];
  const selected = withErrors(context, errors);
  for (const name of names) compile(selected, name);
  for (const path of matches)
    once(compilation.isUnselected ? 'other' : 'match', path, () => compile(selected, path));
  for (const error of errors) {
    if (!UNCERTAIN.has(error.code))
      (matches.length > 0 ? errorsOfMatches(context) : compilation.errors).push(error);
    else if (compilation.isSyntaxCheck && MISSING.has(error.code)) compilation.warn(error.toFault());
  }
  for (const path of others)
    once('other', path, () => checkUnselected(context, named, (inner) => compile(inner, path)));
  if (names.length === 0) compilation.earlier.writesControlNode = true;
}

function withErrors(context: Context, errors: FleetError[]): Context {
  return { ...context, compilation: { ...context.compilation, errors } };
}

function errorsOfMatches({ compilation }: Context): FleetError[] {
  return compilation.isSyntaxCheck ? compilation.errors : compilation.possibleErrors;
}

/** Checks a file without any effect on the playbook, and reports its errors as warnings. */
export function checkUnselected(
  context: Context,
  { where }: Pick<Named, 'where'>,
  check: (context: Context) => void,
): void {
  const { compilation, play } = context;
  const errors: FleetError[] = [];
  const earlier = { ...compilation.earlier, variables: new Set(compilation.earlier.variables) };
  check({
    ...context,
    play: {
      ...play,
      ...emptyPlay(play),
      handlerNames: new Set(),
      notified: [],
      used: new Map(),
      includedVars: {},
    },
    compilation: { ...compilation, errors, earlier, isUnselected: true, warn: () => {} },
  });
  const task = `${basename(dirname(where.file))}/${basename(where.file)}:${where.line}`;
  for (const error of errors.filter(({ code }) => !UNCERTAIN.has(code))) {
    if (compilation.isUnselected) compilation.errors.push(error);
    else
      compilation.warn({
        ...error.toFault(),
        ...withFixLine(
          error,
          `This matters only if other variables or tags make the task at ${task} read this file.`,
        ),
      });
  }
}

/** A pattern also matches playbooks, handlers, variable files and manifests. */
function isTaskFile(context: Context, path: string): boolean {
  const isOfHandlers = basename(dirname(path)) === 'handlers' && !context.handlers;
  if (!isFile(path) || !/\.(?:ya?ml|json)$/.test(path) || isOfHandlers) return false;
  const node = ifReadable(() => context.compilation.files.yaml(path, undefined, []));
  const isInTasks = basename(dirname(path)) === 'tasks';
  if (node?.items === undefined) return isInTasks && node === undefined;
  const keys = node.items.flatMap(({ entries = [] }) => entries.map(({ key }) => key));
  return (
    !keys.includes('hosts') && (isInTasks || keys.some((key) => key === 'block' || namesStep(context, key)))
  );
}

/**
 * Checks the files of a `template` task. A file that is missing may still be created.
 * @returns their text
 */
export function precheckTemplates(context: Context, named: Named): readonly string[] {
  const folders = searchPathOf(context, 'templates');
  const { names, matches, others } = possibleFiles(context, { ...named, folders });
  // Beside a playbook or in a role's own directory, a pattern also matches files that are no templates.
  const isTemplate = (path: string): boolean => isFile(path) && /\.j2$|\/templates\//.test(path);
  const visited = new Set<string>();
  const checked = matches.length > 0 ? withErrors(context, errorsOfMatches(context)) : context;
  const texts = [
    ...names.flatMap((name) => candidatesFor(name, folders, 'templates').find(isFile) ?? []),
    ...matches.filter(isTemplate),
  ].flatMap((path) => checkTemplateFile(checked, path, visited));
  for (const path of others.filter(isTemplate))
    if (isNewMatch(context, 'template', path))
      checkUnselected(context, named, (inner) => checkTemplateFile(inner, path, visited));
  return texts;
}

/** Reads the files of an `include_vars` task, so that the variables that the play uses can be checked. */
export function precheckVars(context: Context, named: Named): void {
  const { written, where } = named;
  const { compilation, play } = context;
  const folders = searchPathOf(context, 'vars');
  const read = (name: string): object => {
    const { value, entries } = compilation.files.yaml(locate(name, folders, where));
    return entries === undefined ? {} : (value as object);
  };
  const { names, matches } = possibleFiles(context, { ...named, folders });
  const files = hasTemplate(written)
    ? [...names, ...matches].map((name) => ifReadable(() => read(name)))
    : [attemptUnlessCreated(context, where, () => read(written))];
  const entries = files.flatMap((file) => Object.entries(file ?? {}));
  for (const same of groupBy(entries, ([name]) => name))
    play.includedVars[same[0][0]] = same.map(([, value]): unknown => value);
}
