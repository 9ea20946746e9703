import { portablePath } from '../../core/local-system.ts';
import type { Fleet, Host, Variables } from '../../engine/fleet.ts';
import type { Play, PlayAdditions, RoleVariables, Task } from '../../engine/play.ts';
import { allEntries, someEntry } from '../../engine/tasks/entries.ts';
import { variablesOfRoles } from '../../engine/tasks/play-roles.ts';
import { CONNECTION_KEYWORDS } from '../inventory/implied-connection.ts';
import { type Context, newPlay, report, type Settings } from './context.ts';
import { tasksAndSteps } from './error-codes.ts';
import { adoptedHandlers, checkNotified, handlersIn } from './handlers.ts';
import { playKeywords } from './keywords.ts';
import type { Located } from './located.ts';
import { hostsOf, hostVariablesOf } from './play-hosts.ts';
import { patternOf } from './play-pattern.ts';
import { maxFailPercentageOf, nameOf, playFlag, serialOf, strategyOf } from './play-settings.ts';
import { compileRoles } from './roles.ts';
import { inherit, readKeywords, templateNow, textOf, varsOf, type Words } from './settings.ts';
import { isSelected } from './tags.ts';
import { compileEntries, gatheringTask, implicitFlush } from './tasks.ts';
import { checkVariables } from './used-variables.ts';
import { VarsFiles } from './vars-files.ts';
import { type PromptSources, promptedVars } from './vars-prompt.ts';

/** The value of `ansible_version`: many playbooks check it first. */
const ansibleVersion = { string: '2.18.19', full: '2.18.19', major: 2, minor: 18, revision: 19 };

/** The variables that `gather_facts` sets, by the name of the host. */
export type FactsByHost = ReadonlyMap<string, Readonly<Record<string, unknown>>>;

/** The command-line options that affect the plays of a playbook. */
export interface PlayOptions {
  readonly fleet: Fleet;
  readonly extraVars?: Readonly<Record<string, unknown>>;
  /** The plays will not run: those without hosts and the files that no host selects are checked too. */
  readonly isSyntaxCheck?: boolean;
  /** They decide which file a name with a template stands for. */
  readonly facts?: FactsByHost;
  readonly tags?: readonly string[];
  readonly skipTags?: readonly string[];
  /** `--limit`: the only hosts that plays may select. */
  readonly limit?: ReadonlySet<string>;
  /** For plays without `force_handlers`. */
  readonly forceHandlers?: boolean;
  /** Variables that describe the command line: `ansible_limit`, `ansible_diff_mode` … */
  readonly commandLine?: Readonly<Record<string, unknown>>;
}

interface Given extends PlayOptions, PromptSources {
  /** The variables that are known without a host and without the play. */
  readonly scope: Variables;
}

/** A play, with details for listings and logs. */
export interface CompiledPlay extends Play {
  /** The `hosts` of the play as written. */
  readonly pattern: string;
  readonly tags: readonly string[];
  /** `remote_user` by host: the login user if the host's variables name none. */
  readonly remoteUsers: ReadonlyMap<string, string>;
}

/** Compiles one play, with its own handlers and the variables of its own roles. */
export function compilePlay(outer: Context, node: Located, given: Given): CompiledPlay {
  const words = readKeywords(outer, node, playKeywords, 'play');
  const { folder } = outer.play;
  const { extraVars = {} } = given;
  const prompted = promptedVars(outer, words, given);
  const own = {
    playbook_dir: portablePath(folder),
    ansible_search_path: [portablePath(folder)],
    ansible_version: ansibleVersion,
    ansible_run_tags: given.tags?.length ? given.tags : ['all'],
    ansible_skip_tags: given.skipTags ?? [],
    ...given.commandLine,
    [CONNECTION_KEYWORDS]: connectionKeywords(words, given),
    ...varsOf(outer, words),
    ...outer.inherited.vars,
    ...prompted,
  };
  const scoped = given.scope.with(own).with(extraVars);
  const files = VarsFiles.of({ ...outer, scope: scoped }, words.get('vars_files')?.node);
  const vars = { ...own, ...files.fixed };
  const scope = given.scope.with({ ...vars, ...files.guessed }).with(extraVars);
  const at: Context = { ...outer, scope };
  const pattern = patternOf(at, words, given.fleet);
  const { hosts, matched } = pattern === undefined ? { hosts: [] } : hostsOf(at, pattern, words, given);
  files.check(() => hosts.map((host) => host.vars.with(vars)));
  const name = nameOf(at, words) ?? pattern?.text ?? '';
  const play = newPlay(folder);
  const defaultConnection = scope.raw('ansible_connection') ?? own[CONNECTION_KEYWORDS].ansible_connection;
  play.hasLocalHost =
    defaultConnection === 'local' || hosts.some((host) => host.vars.raw('ansible_connection') === 'local');
  const hostVars = hostVariablesOf(hosts, given);
  let hostScopes: readonly Variables[] | undefined;
  play.hostScopes = () => {
    hostScopes ??= hostVars.map((host, index) =>
      host.with({ ...given.facts?.get(hosts[index]?.name ?? ''), ...vars, ...files.guessed }),
    );
    return hostScopes;
  };
  const inherited = inherit({ ...at, play }, words);
  // Variables of roles override the play's, so tasks do not inherit the play's variables.
  const context: Context = {
    ...outer,
    play,
    inherited: { ...inherited, vars: {} },
    scope,
  };
  const { tasks, roles, handlers } = sectionsOf(context, words);
  const ofRoles = variablesOfRoles(roles);
  checkNotified(context);
  checkVariables(context, hostVars, { vars: { ...vars, ...files.guessed }, extraVars, ofRoles });
  const gathers =
    (playFlag(at, words, 'gather_facts') ?? true) &&
    isSelected(['always', ...inherited.tags], outer.compilation.selection);
  const gathering = gathers ? gatheringTask(context, textOf(words, 'fact_path')) : undefined;
  return {
    name,
    where: node.place,
    pattern: pattern?.text ?? '',
    tags: inherited.tags,
    hosts,
    matched,
    fleet: given.fleet,
    tasks: gathering === undefined ? tasks : [gathering, ...tasks],
    handlers,
    roles,
    vars: { ...vars, ...ofRoles.vars },
    ...files.late(ofRoles.vars),
    serial: serialOf(at, words),
    anyErrorsFatal: inherited.settings.anyErrorsFatal === true,
    maxFailPercentage: maxFailPercentageOf(at, words),
    ignoresUnreachable:
      ignoresUnreachableHosts(inherited.settings) ||
      allEntries(tasks).some((entry) => entry.kind === 'task' && ignoresUnreachableHosts(entry)) ||
      undefined,
    defaults: ofRoles.defaults,
    strategy: strategyOf(context, words),
    remoteUsers: remoteUsersOf(context, words, hosts, ofRoles),
    forceHandlers: playFlag(at, words, 'force_handlers') ?? given.forceHandlers,
  };
}

function remoteUsersOf(
  context: Context,
  words: Words,
  hosts: readonly Host[],
  ofRoles: RoleVariables,
): ReadonlyMap<string, string> {
  const node = (words.get('remote_user') ?? words.get('user'))?.node;
  if (node === undefined) return new Map();
  const { play } = context;
  const inherited = { ...context.inherited, defaults: ofRoles.defaults, roleVars: ofRoles.vars };
  const users = hosts.map(({ name }, index) => {
    const scope = play.hostScopes()[index] ?? context.scope;
    return [
      name,
      String(templateNow({ ...context, scope, inherited }, node.value, node.place) ?? ''),
    ] as const;
  });
  return new Map(users.filter(([, user]) => user !== ''));
}

/** Connection settings from the play and the flags, for hosts whose variables do not set them. */
function connectionKeywords(words: Words, { commandLine }: Given): Readonly<Record<string, unknown>> {
  const own = {
    ansible_connection: textOf(words, 'connection'),
    ansible_user: textOf(words, 'remote_user') ?? textOf(words, 'user'),
  };
  const flags = commandLine?.[CONNECTION_KEYWORDS] as object | undefined;
  return Object.fromEntries(
    [...Object.entries(flags ?? {}), ...Object.entries(own)].filter(([, value]) => value !== undefined),
  );
}

/** The tasks of a section of a play, and the roles that they import. */
interface Section extends PlayAdditions {
  readonly tasks: Play['tasks'];
}

function sectionsOf(context: Context, words: Words): Section {
  const { play } = context;
  const section = (tasks: Play['tasks']): Section => ({
    tasks,
    roles: play.roles.splice(0),
    handlers: play.handlers.splice(0),
  });
  const pre = section(compileEntries(context, words.get('pre_tasks')?.node));
  const listed = compileRoles(context, words.get('roles')?.node);
  const ofRoles = section(listed.flatMap(({ entries }) => entries));
  if (words.has('tasks') && words.has('steps')) {
    report(context, { ...tasksAndSteps(), where: words.get('steps')?.keyPlace ?? { file: context.file } });
  }
  const main = section(compileEntries(context, (words.get('tasks') ?? words.get('steps'))?.node));
  const post = section(compileEntries(context, words.get('post_tasks')?.node));
  const own = handlersIn(
    context,
    compileEntries({ ...context, handlers: true }, words.get('handlers')?.node),
  );
  // The order in which Ansible reads the sections.
  const importing = [ofRoles, pre, post, main];
  const handlers = [
    ...listed.flatMap((role) => role.handlers),
    ...own,
    ...importing.flatMap((one) => one.handlers),
    ...adoptedHandlers(play),
  ];
  const mayHaveHandlers =
    handlers.length > 0 || importing.some(({ tasks }) => someEntry(tasks, ({ kind }) => kind === 'include'));
  // Also before an empty section: a handler that a later one notifies runs at the next flush. The engine adds the last flush.
  const flushed = (tasks: Play['tasks']): Play['tasks'] =>
    mayHaveHandlers && tasks.length > 0 ? [...tasks, implicitFlush(context)] : tasks;
  return {
    tasks: [...flushed([...flushed(pre.tasks), ...ofRoles.tasks, ...main.tasks]), ...post.tasks],
    roles: [
      ...listed.map(({ name, dependencyNames, exported }) => ({ name, dependencyNames, exported })),
      ...importing.flatMap(({ roles }) => roles),
    ],
    handlers,
  };
}

/** Whether `ignore_unreachable` is set, or may be set by a template. */
function ignoresUnreachableHosts({
  ignoreUnreachable,
  templated,
}: Pick<Settings, 'ignoreUnreachable'> & Pick<Task, 'templated'>): boolean {
  return Boolean(templated?.ignoreUnreachable ?? ignoreUnreachable);
}
