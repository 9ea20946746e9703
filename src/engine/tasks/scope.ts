import { kept, oncePer } from '../../core/once-per.ts';
import { isSameData } from '../../core/shared-results.ts';
import { ChangingValue, type Fleet, type Host, hostNamed, type Variables } from '../fleet.ts';
import type { Play, RoleVariables, Task } from '../play.ts';
import type { RunContext } from './run-context.ts';

type Named = Readonly<Record<string, unknown>>;

/** The variables that a task, or the blocks and roles around it, bring along. */
type TaskVariables = Pick<Task, 'vars' | 'defaults' | 'params' | 'loopVars'>;

export const nonePublished: RoleVariables = { vars: {}, defaults: {} };

/**
 * The variables that a task sees on one host. A scope remembers the values that it has rendered, and steps remember what they derive from
 * it. So consecutive tasks share a scope, also in several plays, as long as nothing has changed that its values could depend on.
 * @param variables from `playVariables`
 * @param published by the roles of the play, once an include has added one
 */
export function currentScope(
  context: RunContext,
  play: Play,
  host: Host,
  task: TaskVariables,
  variables: Named,
  published = nonePublished,
): Variables {
  const state = context.stateOf(host.name);
  const inputs = [
    host.vars,
    play.varsFiles,
    state.revision,
    context.hostvars.revision,
    unlessEmpty(published.vars),
    unlessEmpty(published.defaults),
    unlessEmpty(play.defaults),
    unlessEmpty(task.vars),
    unlessEmpty(task.defaults),
    unlessEmpty(task.params),
    unlessEmpty(task.loopVars),
  ];
  // A task may have changed the files of `vars_files`.
  const last = context.oneByOne || play.varsFiles !== undefined ? undefined : state.lastScope;
  const isKept =
    last !== undefined &&
    !last.scope.hasReadOutside?.() &&
    last.inputs.every((one, index) => one === inputs[index]) &&
    (last.variables === variables || differOnlyInPlayName(last.variables)(variables));
  if (isKept) {
    last.playName.value = play.name;
    return last.scope;
  }
  const playName = new ChangingValue(play.name);
  const base = playScope(context, play, host, { ...variables, ansible_play_name: playName });
  const defaults = { ...play.defaults, ...published.defaults };
  const scope = taskScope(context, base.with(published.vars), defaults, host, task);
  state.lastScope = { scope, inputs, variables, playName };
  return scope;
}

const differOnlyInPlayName = oncePer(({ ansible_play_name: _name, ...one }: Named) =>
  oncePer(({ ansible_play_name: _otherName, ...other }: Named) => isSameData(one, other)),
);

function unlessEmpty(named: Named | undefined): Named | undefined {
  for (const _name in named) return named;
  return undefined;
}

/**
 * The variables that a task of a host sees, in Ansible's order: role defaults, inventory, facts, play, task, included
 * variables, what was registered or set as a fact, parameters of roles and includes, and `-e` above all.
 */
export function taskScope(
  context: RunContext,
  base: Variables,
  defaults: Play['defaults'],
  host: Host,
  task: TaskVariables,
): Variables {
  const { included, variables } = context.stateOf(host.name);
  // The defaults of the task's role override those of other roles.
  return withDefaults(base, { ...defaults, ...task.defaults })
    .with(task.vars)
    .with({ ...included, ...variables, ...task.loopVars, ...task.params, ...context.extraVars });
}

/** The variables of a task that are the same on all hosts. Ansible renders the names of handlers with these. */
export function scopeWithoutHost(
  context: RunContext,
  play: Play,
  task: TaskVariables,
  variables: Named,
  published: RoleVariables,
): Variables {
  const ofPlay = ofInventory(context, play.fleet ?? context.fleet).with(variables);
  const base = ofPlay.with(play.varsFiles?.(ofPlay, false) ?? {}).with(published.vars);
  return withDefaults(base, { ...play.defaults, ...published.defaults, ...task.defaults })
    .with(task.vars)
    .with({ ...task.loopVars, ...task.params, ...context.extraVars });
}

const hostvarsByFleet = oncePer((_context: RunContext) => new Map<Fleet, unknown>());

/** `hostvars` with each host's registered results and facts. */
function hostvarsOf(context: RunContext, fleet: Fleet): unknown {
  return kept(hostvarsByFleet(context), fleet, () =>
    fleet.hostvars((name) => variablesOfHost(context, fleet, name)),
  );
}

/** The variables of a host as other hosts see them. */
export function variablesOfHost(context: RunContext, fleet: Fleet, name: string): Variables | undefined {
  const host = hostNamed(fleet, name);
  if (host === undefined) return undefined;
  context.hostvars.read(host.name);
  return withFacts(ofInventory(context, host), context.knownStateOf(host.name)?.inHostvars ?? {});
}

/** The variables that every scope begins with. */
function ofInventory({ oneByOne }: RunContext, { vars }: Host | Fleet): Variables {
  return oneByOne ? (vars.uncached?.() ?? vars) : vars;
}

/** As in Ansible, `ansible_facts` exists before facts were gathered. */
function withFacts(vars: Variables, found: Named): Variables {
  return vars.with(vars.has('ansible_facts') ? found : { ansible_facts: {}, ...found });
}

/** Adds variables with lower precedence. */
function withDefaults(scope: Variables, defaults: Named): Variables {
  const missing = Object.entries(defaults).filter(([name]) => !scope.has(name));
  return missing.length === 0 ? scope : scope.with(Object.fromEntries(missing));
}

const namesOf = oncePer((hosts: readonly Host[]): readonly string[] => hosts.map(({ name }) => name));

/**
 * A play's variables, plus Ansible's magic variables about the play.
 * @param removed hosts that have left the play, besides those that have failed
 */
export function playVariables(
  context: RunContext,
  play: Play,
  batch: readonly Host[],
  removed?: ReadonlySet<string>,
): Named {
  const all = play.matched ?? namesOf(play.hosts);
  const [names, batchNames] = [all, namesOf(batch)].map((hosts) =>
    hosts.filter((name) => context.stateOf(name).failed === undefined && removed?.has(name) !== true),
  );
  return {
    ...play.vars,
    hostvars: hostvarsOf(context, play.fleet ?? context.fleet),
    ansible_check_mode: context.checkMode,
    ansible_play_hosts: names,
    ansible_play_hosts_all: all,
    ansible_play_batch: batchNames,
    ansible_play_name: play.name,
    // In Ansible this is the batch too, despite its name.
    play_hosts: batchNames,
  };
}

/** A play's variables on a host, with the facts of that host. */
function playScope(context: RunContext, play: Play, host: Host, variables: Named): Variables {
  const { facts } = context.stateOf(host.name);
  const scope = withFacts(ofInventory(context, host), facts).with(variables);
  return play.varsFiles === undefined
    ? scope
    : scope.with(play.varsFiles(scope, Object.keys(facts).length > 0));
}
