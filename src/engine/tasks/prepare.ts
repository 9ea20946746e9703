import { oncePer } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { Secret, secretsIn } from '../../core/secrets/secret.ts';
import { SharedResults } from '../../core/shared-results.ts';
import { withFloats } from '../../core/whole-float.ts';
import { ask, type Queries, withCorrections } from '../fact.ts';
import type { Fleet, Host, Rendering, Variables } from '../fleet.ts';
import { type Task, writtenTask } from '../play.ts';
import type { CheckArgs, HostView } from '../step.ts';
import { type PathFact, pathFacts } from './host-paths.ts';
import type { LoopItem } from './loop.ts';
import type { RunContext } from './run-context.ts';

type StepQueries = Queries<Record<string, unknown>>;

/** The fields that identify a task on a host in events. */
export interface NamedTask {
  readonly task: Task;
  /** With its templates rendered. */
  readonly name: string;
  /** The label of the current loop item. */
  readonly item?: string;
  readonly loopItem?: LoopItem;
  /** The secrets in its arguments. The task's output may repeat them, however short or common they are. */
  readonly secrets?: readonly Secret[];
  /** When its first attempt was prepared, in ms since the epoch. It may wait in the queue after that. */
  readonly startedAt?: number;
  /** When the first action of its change began, in ms since the epoch. */
  actedAt?: number;
  /** When the last action of its change ended. The report follows only after the whole batch. */
  endedAt?: number;
  /** What its change has done, if only the run could tell. */
  did?: string;
}

/** A task for one host and, in a loop, for one item, with its arguments templated and checked. */
export interface ReadyTask extends NamedTask {
  readonly args: unknown;
  readonly view: HostView;
  readonly stepQueries: StepQueries;
  /** What the host must report before the paths in `args` are absolute. Until then these are the `stepQueries`. */
  readonly pathFacts: readonly PathFact[];
  readonly scope: Variables;
  /** Counts from 1; `until` may cause further attempts. */
  readonly attempt: number;
}

/** Templates and checks the arguments of a task, and asks its step which facts it needs. No I/O. Hosts with the same values share all three. */
export function prepare(
  named: NamedTask,
  host: Host,
  context: Pick<RunContext, 'fleet' | 'checkArgs' | 'decrypt' | 'knownStateOf' | 'oneByOne'>,
  scope: Variables,
  attempt = 1,
  loopItem?: LoopItem,
): ReadyTask {
  const { step, args: written, where, searchPath } = named.task;
  const vars = step.takesWritten ? (scope.asWritten?.() ?? scope) : scope;
  // A custom step might modify its arguments, or keep state.
  const rendering =
    context.oneByOne || step.takesWritten ? undefined : vars.templateArguments?.(writtenTask(named.task));
  const { args, secrets, forPaths, queries } =
    rendering === undefined
      ? checked(context.checkArgs, named.task, vars.template(written, where))
      : checkedOnce(context.checkArgs)(rendering, named.task);
  const { fleet, decrypt } = context;
  const view: HostView = {
    name: host.name,
    groups: host.groups,
    vars,
    fleet: step.takesWritten ? fleetAsWritten(fleet) : fleet,
    searchPath,
    decrypt,
    environment: () => environmentOf(named.task, scope),
    rescued: context.knownStateOf(host.name)?.rescued?.toFault(),
  };
  const look = (host: HostView): StepQueries => withCorrections(step.look(args, host));
  return {
    task: named.task,
    name: named.name,
    item: named.item,
    startedAt: named.startedAt,
    secrets,
    args,
    view,
    stepQueries:
      forPaths.length === 0
        ? (queries?.of(view, look) ?? look(view))
        : Object.fromEntries(forPaths.map((fact) => [fact.key, ask(fact)])),
    pathFacts: forPaths,
    scope,
    attempt,
    loopItem,
  };
}

interface CheckedArguments {
  readonly args: unknown;
  readonly secrets: readonly Secret[];
  readonly forPaths: readonly PathFact[];
  /** The results of the step's `look` with these arguments. */
  readonly queries?: SharedResults<HostView, StepQueries>;
}

function checked(checkArgs: CheckArgs, { step, where }: Task, templated: unknown): CheckedArguments {
  const given = step.module?.args?.keepFloats === true ? withFloats(templated) : templated;
  const args = checkArgs(step, given, where);
  return { args, secrets: secretsIn(given), forPaths: pathFacts(step, args) };
}

/** By run and rendered arguments. */
const checkedOnce = oncePer((checkArgs: CheckArgs) =>
  oncePer(
    ({ value }: Rendering, task: Task): CheckedArguments => ({
      ...checked(checkArgs, task, value),
      queries: new SharedResults({ parts: ['vars'] }),
    }),
  ),
);

/** A prepared task with the arguments in which its paths are absolute. */
export function withArguments(ready: ReadyTask, args: unknown): ReadyTask {
  const stepQueries = withCorrections(ready.task.step.look(args, ready.view));
  return { ...ready, args, stepQueries, pathFacts: [] };
}

function environmentOf(task: Task, scope: Variables): Record<string, string> {
  const templated = scope.template(task.environment, task.where) as Record<string, unknown>;
  return Object.fromEntries(
    Object.entries(withFloats(templated) as object).map(([name, value]) => [
      name,
      value instanceof Secret ? value.reveal() : String(value),
    ]),
  );
}

/** The fleet with the variables of all hosts as they are written. */
const fleetAsWritten = oncePer((fleet: Fleet): Fleet => {
  const hosts = new Map([...fleet.hosts].map(([name, host]) => [name, hostAsWritten(host)]));
  return {
    ...fleet,
    hosts,
    vars: fleet.vars.asWritten?.() ?? fleet.vars,
    select: (pattern) => fleet.select(pattern).map((host) => hosts.get(host.name) ?? host),
    hostvars: (variablesOf, names) => fleet.hostvars(variablesOf, names),
  };
});

function hostAsWritten(host: Host): Host {
  return { ...host, vars: host.vars.asWritten?.() ?? host.vars };
}

/** The name of a task with its templates rendered, or as written if that fails: a name must not fail the task. */
export function templatedName(task: Pick<Task, 'name' | 'where'>, scope: Variables): string {
  if (!task.name.includes('{')) return task.name;
  return orElse(() => String(scope.template(task.name, task.where)), task.name);
}
