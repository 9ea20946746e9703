import { dirname, join } from 'node:path';
import { FleetError, type Place, type Problem, usageError } from '../../core/errors.ts';
import { portablePath } from '../../core/local-system.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Condition, Entry, Handler, PlayRole, RoleUse, RoleVariables } from '../../engine/play.ts';
import type { AnyStep } from '../../engine/step.ts';
import { mergedRoleVariables } from '../../engine/tasks/play-roles.ts';
import type { SearchPaths } from '../config/search-paths.ts';
import { realPath } from '../inventory/control-machine.ts';
import { searchFolders } from '../inventory/search-path.ts';
import { isBundledFolder } from './bundled.ts';
import { fileMissing, fileNotCreatedYet, nestedTooDeep } from './error-codes.ts';
import type { PlaybookFiles } from './files.ts';
import type { PlaybookSize } from './playbook-size.ts';
import type { StepLibrary } from './step-library.ts';
import type { TagSelection } from './tags.ts';

/** Settings that plays, blocks and tasks pass down; the innermost wins. A `Template` is a value that is rendered per host. */
export interface Settings<Template = string> {
  readonly become?: boolean | Template;
  readonly becomeUser?: string;
  readonly becomeMethod?: string;
  readonly ignoreErrors?: boolean | Template;
  readonly noLog?: boolean | Template;
  readonly runOnce?: boolean | Template;
  readonly checkMode?: boolean | Template;
  readonly diff?: boolean | Template;
  readonly anyErrorsFatal?: boolean | Template;
  readonly delegateTo?: string;
  /** `delegateTo` stands for `connection: local`. */
  readonly isLocalConnection?: boolean;
  readonly delegateFacts?: boolean | Template;
  readonly ignoreUnreachable?: boolean | Template;
  readonly throttle?: number | Template;
  readonly deadlineSeconds?: number | Template;
  readonly notify?: readonly string[];
  /** The inherited constants that templates replace. They apply if a template yields `omit`. */
  readonly ifOmitted?: Settings<never>;
}

/** What a task inherits from its play, blocks, roles and includes. */
export interface Inherited {
  readonly settings: Settings;
  readonly tags: readonly string[];
  readonly when: readonly Condition[];
  /** Variables of playbook imports, blocks, includes and tasks. */
  readonly vars: Readonly<Record<string, unknown>>;
  /** Parameters of roles and variables of includes, which override registered results and facts. */
  readonly params: Readonly<Record<string, unknown>>;
  /** Those of `params` that come from includes. They also override the parameters of the roles inside. */
  readonly includeParams: Readonly<Record<string, unknown>>;
  /** Variables of the roles around it, the innermost winning. `vars` override them. */
  readonly roleVars: Readonly<Record<string, unknown>>;
  readonly defaults: Readonly<Record<string, unknown>>;
  /** Mappings, or templates of mappings; later ones override earlier ones. */
  readonly environment: readonly (string | Readonly<Record<string, unknown>>)[];
  /** By step, because a custom step can have the name of a built-in one. */
  readonly moduleDefaults: ReadonlyMap<AnyStep, Readonly<Record<string, unknown>>>;
  /** The collections in which roles with a short name are searched. */
  readonly collections: readonly string[];
}

export const nothingInherited: Inherited = {
  settings: {},
  tags: [],
  when: [],
  vars: {},
  params: {},
  includeParams: {},
  roleVars: {},
  defaults: {},
  environment: [],
  moduleDefaults: new Map(),
  collections: [],
};

/** The variables that override the play's. */
export function allVars(inherited: Inherited): Readonly<Record<string, unknown>> {
  return { ...inherited.roleVars, ...inherited.vars };
}

/** Adds the variables that a task inherits, and those of public roles. Defaults count only where `scope` has no value. */
export function withInherited(
  scope: Variables,
  { inherited, play }: Pick<Context, 'inherited' | 'play'>,
): Variables {
  const ofRoles = mergedRoleVariables(play.exported);
  const defaults = Object.entries({ ...ofRoles.defaults, ...inherited.defaults }).filter(
    ([name]) => !scope.has(name),
  );
  return scope.with({
    ...Object.fromEntries(defaults),
    ...ofRoles.vars,
    ...allVars(inherited),
    ...inherited.params,
  });
}

/** A role, and where it was found. */
export interface RoleScope {
  /** With the name of its collection, if it has one. */
  readonly name: string;
  readonly path: string;
  readonly collection?: string;
  /** The role that depends on it or includes it. */
  readonly parent?: RoleScope;
}

export function shortNameOf({ name, collection }: RoleScope): string {
  return collection === undefined ? name : name.slice(collection.length + 1);
}

/** The use of a role that a task belongs to. */
export interface UsedRole extends RoleScope {
  readonly use: RoleUse;
  /** The parameters written beside its name. */
  readonly params: Readonly<Record<string, unknown>>;
  /** The variables of this role and its parents, without those of their dependencies. */
  readonly lineage: RoleVariables;
}

/** State collected while the tasks of one play are compiled. */
export interface PlayState {
  /** The playbook directory, which is searched last. */
  readonly folder: string;
  /** The roles that tasks have imported or included, an inner role before the one that imports it. */
  readonly roles: PlayRole[];
  /** The handlers of these roles. */
  readonly handlers: Handler[];
  /** The variables of the public roles that were compiled so far. They decide names that must be known before the run. */
  readonly exported: RoleVariables[];
  /** The tasks that handlers include. */
  readonly includedHandlers: Handler[];
  /** The identities of the uses of roles, also of those that includes load during the run. */
  readonly identities: Map<string, symbol>;
  /** Every name that notifies a handler, also one that an include adds during the run. */
  readonly handlerNames: Set<string>;
  readonly notified: { readonly name: string; readonly where: Place | undefined }[];
  /** Whether the run may add handlers that are not known yet. */
  handlersOpen: boolean;
  /** Whether one of its hosts is the control node. */
  hasLocalHost: boolean;
  /** The variables of the inventory and the play, for each of its hosts. */
  hostScopes: () => readonly Variables[];
  /** The variables that the play's templates reference, grouped by the scope of those templates. */
  readonly used: Map<Inherited, { readonly context: Context; readonly names: Set<string> }>;
  /** The variables of `include_vars`, each with its values in the files that a host may read. */
  readonly includedVars: Record<string, readonly unknown[]>;
}

/** The parts of a play's state that an include does not share with the `outer` play. */
export function emptyPlay(
  outer?: PlayState,
): Pick<PlayState, 'roles' | 'handlers' | 'exported' | 'includedHandlers'> {
  return { roles: [], handlers: [], exported: [...(outer?.exported ?? [])], includedHandlers: [] };
}

export function newPlay(folder: string): PlayState {
  return {
    ...emptyPlay(),
    folder,
    identities: new Map(),
    handlerNames: new Set(),
    notified: [],
    handlersOpen: false,
    hasLocalHost: false,
    hostScopes: () => [],
    used: new Map(),
    includedVars: {},
  };
}

/** State shared by all plays of a compilation. */
export interface Compilation {
  /** Compiles a file of tasks. A callback, because tasks, roles and includes are mutually recursive. */
  readonly compileFile: (context: Context, path: string, namedAt: Place | undefined) => readonly Entry[];
  readonly files: PlaybookFiles;
  readonly steps: StepLibrary;
  readonly selection: TagSelection;
  readonly searchPaths: SearchPaths;
  /** Whether files that no host selects are checked too. */
  readonly isSyntaxCheck: boolean;
  /** Whether such a file is being checked. */
  readonly isUnselected?: boolean;
  readonly errors: FleetError[];
  /** Errors in files that a host may select by its facts or results. Only a syntax check counts them as `errors`. */
  readonly possibleErrors: FleetError[];
  readonly warn: (warning: Problem) => void;
  /** Limits the playbook's size, so that nested includes cannot fill the memory. */
  readonly size: PlaybookSize;
  /** Possible effects of the tasks compiled so far. */
  readonly earlier: { writesControlNode: boolean; readonly variables: Set<string> };
}

/** The context of the playbook node that is being compiled. */
export interface Context {
  readonly compilation: Compilation;
  readonly play: PlayState;
  /** The variables that are known without a host: extra vars, play vars, groups. */
  readonly scope: Variables;
  readonly file: string;
  /** The include chain down to this file, the playbook first. */
  readonly chain: readonly string[];
  /** The end of `chain` after its last dynamic include. Only here is a repetition a loop: a `when` can end any other. */
  readonly imports: readonly string[];
  /** The number of blocks, files and roles around the node, since the last include that a host has loaded. */
  readonly depth: number;
  readonly role?: UsedRole;
  readonly inherited: Inherited;
  /** Whether handlers are compiled: they are chosen by name, not by tags. */
  readonly handlers: boolean;
  /** Whether this pass only checks for errors before the run; a recursive include then ends without an error. */
  readonly isPrecheck: boolean;
}

/** The steps of the file that is being compiled. Fleet's own files never get a custom step, whoever imports them. */
export function stepsIn({ compilation: { steps }, file }: Context): StepLibrary {
  if (steps.builtIn === undefined) return steps;
  // With pnpm or `npm link`, the package in node_modules is a symlink.
  return [dirname(file), dirname(realPath(file))].some(isBundledFolder) ? steps.builtIn : steps;
}

/** Each level takes about 20 frames of the call stack. */
const MAX_DEPTH = 200;

/** The context inside a file or role. @param link its entry in the include chain */
export function inside(context: Context, link: string): Context {
  const { chain, imports, depth } = context;
  return { ...context, chain: [...chain, link], imports: [...imports, link], depth: depth + 1 };
}

/** Records a playbook error; compilation continues without the invalid part. */
export function report(context: Context, problem: Omit<Problem, 'blame'>): undefined {
  context.compilation.errors.push(new FleetError({ ...problem, blame: 'usage' }));
  return undefined;
}

/** Like `report`, but returns an empty list of plays or tasks. */
export function refuse(context: Context, problem: Omit<Problem, 'blame'>): never[] {
  return report(context, problem) ?? [];
}

/** Warns of a mistake in a playbook that does not prevent the run. */
export function warn(context: Context, problem: Omit<Problem, 'blame'>): void {
  context.compilation.warn({ ...problem, blame: 'usage' });
}

/** Reports a block, file or role that is nested too deeply. */
export function isTooDeep(context: Context, where: Place): boolean {
  if (context.depth < MAX_DEPTH) return false;
  report(context, { ...nestedTooDeep({ limit: MAX_DEPTH }), where });
  return true;
}

/** Runs `act` and records the error that it throws, at `where` if it has no position; compilation continues. */
export function attempt<Value>(
  context: Context,
  where: Place | undefined,
  act: () => Value,
): Value | undefined {
  try {
    return act();
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    context.compilation.errors.push(where === undefined ? error : error.within({ where }));
    return undefined;
  }
}

/** Like `attempt`, but a missing file is only a warning if an earlier task may create it. */
export function attemptUnlessCreated<Value>(
  context: Context,
  where: Place | undefined,
  act: () => Value,
): Value | undefined {
  return attempt(context, where, () => {
    try {
      return act();
    } catch (error) {
      if (!(error instanceof FleetError && context.compilation.earlier.writesControlNode)) throw error;
      const missing = fileMissing.detailsOf(error);
      if (missing === undefined) throw error;
      warn(context, usageError({ ...fileNotCreatedYet(missing), where: error.where ?? where }).toFault());
      return undefined;
    }
  });
}

/** The directories of a task's role, of the roles around it, of its file and of the playbook. */
function basesOf({ role, file, play }: Context): readonly string[] {
  const roles = [];
  for (let next: RoleScope | undefined = role; next !== undefined; next = next.parent) roles.push(next.path);
  return [...new Set([...roles, dirname(file), play.folder])];
}

/** The directories to search for a step's local files, nearest first. */
export function searchPathOf(context: Context, subfolder: string): readonly string[] {
  return searchFolders(basesOf(context), subfolder);
}

/** The variables of a task or include: those that it inherits, and where its lookups search if the play's variable does not say it. */
export function taskVars(context: Context, inherited: Inherited): Readonly<Record<string, unknown>> {
  const bases = basesOf(context);
  // Lookups in the user's variables must not find the files of this package.
  if (bases.length === 1 || isBundledFolder(dirname(context.file))) return allVars(inherited);
  return { ansible_search_path: bases.map((folder) => portablePath(folder)), ...allVars(inherited) };
}

/**
 * The directories to search for a task file, nearest first. As in Ansible, an include in a role prefers `tasks/` to the
 * directory of the including file, and an import does not.
 */
export function taskFolders(context: Context, how: 'include' | 'import' = 'import'): readonly string[] {
  const { role, file, play, handlers } = context;
  const ofRole = (handlers ? ['handlers', 'tasks'] : ['tasks']).flatMap((part) =>
    role === undefined ? [] : join(role.path, part),
  );
  return [
    ...(how === 'include' ? ofRole.slice(0, 1) : []),
    dirname(file),
    ...ofRole,
    ...(role === undefined ? [] : [role.path]),
    play.folder,
    join(play.folder, 'tasks'),
  ];
}
