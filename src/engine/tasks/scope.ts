import { kept, oncePer } from '../../core/once-per.ts';
import type { Fleet, Host, Variables } from '../fleet.ts';
import type { Play, Task } from '../play.ts';
import type { RunContext } from '../run-context.ts';

/**
 * The variables that a task of a host sees, in Ansible's order: role defaults, inventory, facts, play, task, included
 * variables, what was registered or set as a fact, parameters of roles and includes, and `-e` above all.
 */
export function taskScope(
  context: RunContext,
  base: Variables,
  defaults: Play['defaults'],
  host: Host,
  task: Pick<Task, 'vars' | 'defaults' | 'params' | 'loopVars'>,
): Variables {
  const { included, variables } = context.stateOf(host.name);
  // The defaults of the task's role override those of other roles.
  return withDefaults(base, { ...defaults, ...task.defaults })
    .with(task.vars)
    .with({ ...included, ...variables, ...task.loopVars, ...task.params, ...context.extraVars });
}

const hostvarsByFleet = oncePer((_context: RunContext) => new Map<Fleet, unknown>());

/** `hostvars` with each host's registered results and facts. */
function hostvarsOf(context: RunContext, fleet: Fleet): unknown {
  return kept(hostvarsByFleet(context), fleet, () =>
    fleet.hostvars((name) => {
      const found = context.knownStates().get(name);
      const vars = fleet.hosts.get(name)?.vars ?? (found === undefined ? undefined : fleet.vars);
      return vars && withFacts(vars, { ...found?.facts, ...found?.included, ...found?.variables });
    }),
  );
}

/** As in Ansible, `ansible_facts` exists before facts were gathered. */
function withFacts(vars: Variables, found: Readonly<Record<string, unknown>>): Variables {
  return vars.with(vars.has('ansible_facts') ? found : { ansible_facts: {}, ...found });
}

/** Adds variables with lower precedence. */
function withDefaults(scope: Variables, defaults: Readonly<Record<string, unknown>>): Variables {
  const missing = Object.entries(defaults).filter(([name]) => !scope.has(name));
  return missing.length === 0 ? scope : scope.with(Object.fromEntries(missing));
}

/** A play's variables, plus Ansible's magic variables about the play. */
export function playVariables(
  context: RunContext,
  play: Play,
  batch: readonly Host[],
): Readonly<Record<string, unknown>> {
  const [names, batchNames] = [play.hosts, batch].map((hosts) =>
    hosts.map(({ name }) => name).filter((name) => context.stateOf(name).failed === undefined),
  );
  return {
    ...play.vars,
    hostvars: hostvarsOf(context, play.fleet ?? context.fleet),
    ansible_check_mode: context.checkMode,
    ansible_play_hosts: names,
    ansible_play_hosts_all: play.hosts.map(({ name }) => name),
    ansible_play_batch: batchNames,
    ansible_play_name: play.name,
    // In Ansible this is the batch too, despite its name.
    play_hosts: batchNames,
  };
}

/** A play's variables on a host, with the facts of that host. */
export function playScope(
  context: RunContext,
  play: Play,
  host: Host,
  variables: Readonly<Record<string, unknown>>,
): Variables {
  const { facts } = context.stateOf(host.name);
  const scope = withFacts(host.vars, facts).with(variables);
  return play.varsFiles === undefined
    ? scope
    : scope.with(play.varsFiles(scope, Object.keys(facts).length > 0));
}
