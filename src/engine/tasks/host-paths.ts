import { oncePer } from '../../core/once-per.ts';
import { expandedPath, hasExpansions, type PathPart, pathParts } from '../../core/path-parts.ts';
import { raw, sh } from '../../core/shell.ts';
import type { Fact } from '../fact.ts';
import type { AnyStep } from '../step.ts';

/*
 * Only the host knows what `~`, `~user`, `$NAME` and a relative path stand for. The engine queries that before it calls a step, so
 * that every step sees absolute paths.
 */

/** The `reading` of an argument's schema. A `relative-path` is expanded, but stays relative. */
export type PathReading = 'path' | 'relative-path';

/** A value that a path needs; `undefined` for an unset variable. */
export type PathFact = Fact<string | undefined>;

type Arguments = Readonly<Record<string, unknown>>;

interface UnresolvedPath {
  readonly argument: string;
  readonly path: string;
  readonly reading: PathReading;
}

/** Source: `printenv`. */
function variableFact(name: string): PathFact {
  return {
    key: `variable:${name}`,
    sh: sh`printenv ${name} || true`,
    parse: ({ stdout }) => (stdout === '' ? undefined : stdout.slice(0, -1)),
  };
}

/** Of an unknown user the shell prints `~user`. In the family `account`, because a change of the user alters it. */
function homeFact(user: string): PathFact {
  return { key: `account:home ${user}`, sh: sh`printf %s ${raw(`~${user}`)}`, parse: ({ stdout }) => stdout };
}

const loginHome: PathFact = { ...homeFact(''), key: 'login:home' };

const workingDirectory: PathFact = {
  key: 'login:directory',
  sh: sh`printf %s "$PWD"`,
  parse: ({ stdout }) => stdout,
};

/** Whether a fact keeps its value for as long as the shell on the host is open. */
export function lastsForLogin(fact: PathFact): boolean {
  return fact === loginHome || fact === workingDirectory;
}

function factOf(part: Exclude<PathPart, { kind: 'text' }>): PathFact {
  if (variableOf(part) === 'HOME') return loginHome;
  return part.kind === 'home' ? homeFact(part.name) : variableFact(part.name);
}

function variableOf({ kind, name }: Exclude<PathPart, { kind: 'text' }>): string | undefined {
  if (kind === 'variable') return name;
  return name === '' ? 'HOME' : undefined;
}

const declaredPaths = oncePer((step: AnyStep): readonly (readonly [string, PathReading])[] =>
  Object.entries<{ reading?: string }>(step.args.properties ?? {}).flatMap(([name, { reading }]) =>
    reading === 'path' || reading === 'relative-path' ? [[name, reading] as const] : [],
  ),
);

function unresolvedPaths(step: AnyStep, args: unknown): readonly UnresolvedPath[] {
  const conditional = step.moreHostPaths?.(args).map((name) => [name, 'path'] as const) ?? [];
  return [...declaredPaths(step), ...conditional].flatMap(([argument, reading]) =>
    [(args as Arguments)[argument]]
      .flat()
      .filter((path) => typeof path === 'string')
      .filter((path) => !/^[a-z][a-z\d+]*:\/\//i.test(path))
      .filter((path) => hasExpansions(path) || (reading === 'path' && /^[^/]/.test(path)))
      .map((path) => ({ argument, path, reading })),
  );
}

/** The facts that `withAbsolutePaths` needs. Empty if the step can use its arguments as they are. */
export function pathFacts(step: AnyStep, args: unknown): readonly PathFact[] {
  return unresolvedPaths(step, args).flatMap(({ path }) => [
    workingDirectory,
    ...pathParts(path).flatMap((part) => (part.kind === 'text' ? [] : [factOf(part)])),
  ]);
}

/**
 * The arguments of a step with their paths expanded.
 * @param environment of the task. It outranks the variables of the host
 */
export function withAbsolutePaths<Args>(
  step: AnyStep,
  args: Args,
  valueFor: (fact: PathFact) => string | undefined,
  environment: Readonly<Record<string, string>> = {},
): Args {
  const variables = new Map(Object.entries(environment));
  const resolved: Record<string, unknown> = { ...(args as Arguments) };
  for (const { argument, path, reading } of unresolvedPaths(step, args)) {
    const expanded = expandedPath(
      path,
      (part) => variables.get(variableOf(part) ?? '') ?? valueFor(factOf(part)),
    );
    const isRelative = reading === 'path' && /^[^/]/.test(expanded);
    const absolute = (isRelative ? `${valueFor(workingDirectory)}/${expanded}` : expanded).replace(
      /^\/+/,
      '/',
    );
    const value = resolved[argument];
    resolved[argument] = Array.isArray(value)
      ? value.map((one) => (one === path ? absolute : one))
      : absolute;
  }
  return resolved as Args;
}
