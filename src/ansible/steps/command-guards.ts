import { posix } from 'node:path';
import { hasExpansions } from '../../core/path-parts.ts';
import { lines, sh } from '../../core/shell.ts';
import { ask, type Fact, type HostQuery } from '../../engine/fact.ts';
import { expansionScript } from '../facts/expanded-path.ts';
import { type FileState, fileAt } from '../facts/file.ts';
import { type Given, text } from './arguments.ts';

const pathForms = 'The path may be a glob, be relative to chdir, and contain `~` or variables.';

export const guardArguments = {
  creates: text(`Does not run if this path exists. ${pathForms}`),
  removes: text(`Runs only if this path exists. ${pathForms}`),
};

export type GuardArgs = Given<typeof guardArguments> & { readonly chdir?: string };

/** A path that only the host can resolve. */
interface PathMatch {
  /** With `~` and variables expanded. */
  readonly path: string;
  readonly exists: boolean;
  readonly isBrokenLink: boolean;
}

type GuardName = keyof GuardArgs;

export type ObservedGuard = { readonly [Name in GuardName]?: FileState | PathMatch };

/** The queries for `creates`, `removes` and their working directory. */
export function guardQueries({ creates, removes, chdir }: GuardArgs): {
  readonly [Name in GuardName]?: HostQuery<FileState | PathMatch>;
} {
  return {
    ...(creates ? { creates: ask(pathFact(creates, chdir)) } : {}),
    ...(removes ? { removes: ask(pathFact(removes, chdir)) } : {}),
    ...(chdir && (creates || removes) ? { chdir: ask(pathFact(chdir, undefined)) } : {}),
  };
}

/** The guard that makes a command unnecessary. */
export interface GuardMatch {
  readonly argument: 'creates' | 'removes';
  readonly path: string;
  readonly state: 'exists' | 'does not exist';
}

/**
 * Returns `undefined` if the command must run.
 * @param follow treat a broken symlink as missing
 */
export function matchingGuard(
  observed: ObservedGuard,
  args: GuardArgs,
  follow = false,
): GuardMatch | undefined {
  const pathOf = (name: GuardName): string => {
    const state = observed[name];
    return state !== undefined && 'exists' in state ? state.path : (args[name] ?? '');
  };
  if (args.creates && exists(observed.creates, follow))
    return { argument: 'creates', path: pathOf('creates'), state: 'exists' };
  if (args.removes && !exists(observed.removes, follow))
    return { argument: 'removes', path: pathOf('removes'), state: 'does not exist' };
  return undefined;
}

export function exists(observed: FileState | PathMatch | undefined, follow: boolean): boolean {
  if (observed === undefined) return false;
  if ('exists' in observed) return observed.exists && !(follow && observed.isBrokenLink);
  return (follow ? observed.followed : observed.self) !== undefined;
}

/** A literal path uses the same fact as the file steps, so check mode sees the files that they will create. */
function pathFact(pattern: string, chdir: string | undefined): Fact<FileState | PathMatch> {
  const path = pattern.startsWith('/') || chdir === undefined ? pattern : `${chdir}/${pattern}`;
  if (posix.isAbsolute(path) && !/[*?[]|\/$/.test(path) && !hasExpansions(path) && !hasExpansions(pattern))
    return fileAt(path);
  return {
    key: `find:${pattern}${chdir === undefined ? '' : ` in ${chdir}`}`,
    sh: lines(
      ...(chdir === undefined ? [] : [expansionScript(chdir), sh`cd -- "$p" 2>/dev/null`]),
      expansionScript(pattern, true),
      // With an empty IFS, the unquoted variable is globbed but not split.
      sh`IFS=; found=no; for f in $p; do if [ -e "$f" ]; then found=yes; break; elif [ -L "$f" ]; then found=link; fi; done`,
      sh`printf '%s %s' "$found" "$p"`,
    ),
    parse: ({ stdout }) => ({
      path: stdout.slice(stdout.indexOf(' ') + 1),
      exists: !stdout.startsWith('no'),
      isBrokenLink: stdout.startsWith('link'),
    }),
  };
}
