import type { TSchema, TUnsafe } from '@sinclair/typebox';
import { Type } from '@sinclair/typebox';
import { lines, sh } from '../../core/shell.ts';
import { ask, type Fact, type Queries } from '../../engine/fact.ts';
import type { Step } from '../../engine/step.ts';
import { expandedPath, expansionScript, hasExpansions } from '../facts/expanded-path.ts';
import { ancestorsOf } from '../facts/file.ts';

/** A path on the host. The step must list the argument in `withHostPaths`. */
export function hostPath(
  description: string,
  more: { readonly aliases?: readonly string[] } = {},
): TUnsafe<string> {
  return Type.Unsafe<string>({
    type: 'string',
    minLength: 1,
    description: `${description} A path on the host; \`~\`, \`~user\` and \`$HOME\` are expanded.`,
    ...more,
  });
}

type Arguments = Readonly<Record<string, unknown>>;

/**
 * Adds support for `~`, `~user`, environment variables and relative paths to a step. Only the host can expand them, so `look`
 * gets the paths as written and each fact expands its own path (`ofMany.about`). `plan` gets absolute paths.
 * @param names arguments that hold a path or a list of paths, or a function that selects them
 * @param linkTargets arguments that are also expanded, but stay relative
 */
export function withHostPaths<Args extends TSchema, Observed>(
  step: Step<Args, Observed>,
  names: readonly string[] | ((args: Arguments) => readonly string[]),
  linkTargets: readonly string[] = [],
): Step<Args, Observed> {
  const unresolved = (args: Arguments) =>
    [...(typeof names === 'function' ? names(args) : names), ...linkTargets].flatMap((name) => {
      const isTarget = linkTargets.includes(name);
      return [args[name]]
        .flat()
        .filter((path) => typeof path === 'string')
        .filter((path) => (isTarget ? hasExpansions(path) : !isResolved(path)))
        .map((path) => ({ name, path, fact: expandedPath(path, isTarget) }));
    });
  return {
    ...step,
    look(args, host) {
      const queries = step.look(args, host);
      const paths = unresolved(args as Arguments);
      if (paths.length === 0) return queries;
      const expandingQueries = Object.entries(queries as Queries<Arguments>).map(([name, query]) => [
        name,
        query?.of === 'host' ? { ...query, fact: expanding(query.fact) } : query,
      ]);
      return Object.fromEntries([...expandingQueries, ...paths.map(({ fact }) => [fact.key, ask(fact)])]);
    },
    plan(observed, args, host) {
      const expanded: Record<string, unknown> = { ...(args as Arguments) };
      const paths = unresolved(args as Arguments);
      for (const { name, path, fact } of paths) {
        const resolve = (one: unknown): unknown => (one === path ? (observed as Arguments)[fact.key] : one);
        const value = expanded[name];
        expanded[name] = Array.isArray(value) ? value.map(resolve) : resolve(value);
      }
      const plan = step.plan(observed, expanded as typeof args, host);
      if (plan.verdict !== 'change' || typeof plan.touches !== 'object') return plan;
      const { touches } = plan;
      const more = paths.flatMap(({ path, fact }) =>
        asWritten(touches, path, String((observed as Arguments)[fact.key])),
      );
      return { ...plan, touches: [...touches, ...more] };
    },
  };
}

/** Rewrites the fact keys of an expanded path and its parents to the unexpanded form that later tasks query. */
function asWritten(keys: readonly string[], written: string, expanded: string): readonly string[] {
  const parents = ancestorsOf(expanded);
  return [written, ...ancestorsOf(written)].flatMap((path, index) => {
    const real = `:${[expanded, ...parents][index]}`;
    return keys.filter((key) => key.endsWith(real)).map((key) => key.replace(real, () => `:${path}`));
  });
}

function isResolved(path: string): boolean {
  return path.startsWith('/') && !hasExpansions(path);
}

function expanding({ ofMany, ...fact }: Fact<unknown>): Fact<unknown> {
  if (ofMany === undefined || isResolved(ofMany.about)) return { ...fact, ofMany };
  const { about, before = sh``, each } = ofMany;
  // A recheck with a separate script would read the unexpanded path.
  const recheck: Fact<unknown>['recheck'] = (answer) => {
    const found = fact.recheck?.(answer);
    return found?.sh === undefined ? found : undefined;
  };
  return { ...fact, recheck, sh: lines(expansionScript(about), sh`set -- "$p"`, before, each) };
}
