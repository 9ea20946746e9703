import type { Static, TSchema } from '@sinclair/typebox';
import { type DeclaredProblem, declared, type ErrorCode, type Occurrence } from '../core/declare-error.ts';
import type { Place, Problem } from '../core/errors.ts';
import type { Secret } from '../core/secrets/secret.ts';
import type { Answer } from '../ssh/connection.ts';
import type { Action } from './action.ts';
import type { Danger } from './danger.ts';
import type { Diff, ShortDiff } from './diff.ts';
import { refused } from './error-codes.ts';
import type { Queries } from './fact.ts';
import type { Fleet, Host, Variables } from './fleet.ts';
import type { ImpactCheck, Notice } from './impact.ts';
import type { NodeEffect, PossibleEffect } from './node-effect.ts';
import type { Phrase } from './phrase.ts';
import type { K3sTraits, ModuleTraits } from './step-traits.ts';

export type { Diff, Notice, ShortDiff };

/** The inventory data of a host that a step can read without a query. */
export interface HostView {
  readonly name: string;
  readonly groups: readonly string[];
  readonly vars: Variables;
  readonly fleet: Fleet;
  /** The directories in which local files are searched, in this order: the playbook's, then its `files/` or `templates/`. */
  readonly searchPath: readonly string[];
  /** Decrypts text of ansible-vault that the step finds on the control node. Absent outside of a run. */
  readonly decrypt?: (ciphertext: string) => Secret;
  /** The task's `environment`, with secrets revealed. Actions get it by themselves, facts do not. Absent outside of a task. */
  readonly environment?: () => Readonly<Record<string, string>>;
  /** For built-in steps: the error in `ansible_failed_result`, with its details. They can hold secrets, so no variable has them. */
  readonly rescued?: Problem;
}

/** A host as steps see it, without a task around it. */
export function viewOf({ name, groups, vars }: Host, fleet: Fleet): HostView {
  return { name, groups, vars, fleet, searchPath: [] };
}

/** A step's decision for one host. Check mode shows it, and a run does exactly this. */
export type Plan<Observed> = Unchanged | Change<Observed> | Refuse;

export interface Unchanged {
  readonly verdict: 'unchanged';
  readonly because: string;
  /** Fields of the registered result besides `changed: false`. */
  readonly result?: Readonly<Record<string, unknown>>;
  readonly warning?: Notice;
  /** For built-in steps: checks that can add warnings, or refuse. */
  readonly impact?: readonly ImpactCheck[];
}

export interface Change<Observed> {
  readonly verdict: 'change';
  readonly because: string;
  /** For built-in steps: what this change does, if the step's `does` is too vague: `install the chart traefik 34.2.0`. */
  readonly does?: readonly string[];
  readonly diff?: readonly Diff[];
  /** For built-in steps: what the short plan shows instead of `diff`. Plans are not compared by it. */
  readonly shortDiff?: readonly ShortDiff[];
  /** For built-in steps: files on the control node that its actions write besides their own paths, such as a backup. */
  readonly localFiles?: readonly string[];
  /** Checksums of the replaced files, to compare plans where the diff is hidden. */
  readonly replaces?: string;
  readonly actions: readonly [Action, ...Action[]];
  /**
   * The predicted results of the step's queries after the actions. In check mode later steps see these values. Results that are not
   * listed keep their value, unless `touches` lists them. Without `after`, all of them count as "known after apply".
   */
  readonly after?: Partial<Observed>;
  /**
   * Other facts of this host that the actions can change: keys, or `family:*`. Check mode shows tasks that read them as "known after
   * apply", and ignores `'everything'`, as Ansible does. A run does not depend on it: any action outdates all facts of its host.
   */
  readonly touches?: readonly string[] | 'everything';
  readonly warning?: Notice;
  /** Dangers to show before approval, besides those detected in the actions. */
  readonly dangers?: readonly Danger[];
  /** For built-in steps: checks that can add dangers, warnings and values. */
  readonly impact?: readonly ImpactCheck[];
  /** True if the actions only read or wait (`uri`, `pause`): they do not count as a change. */
  readonly changesNothing?: true;
  /** True for a step that acts whenever it runs (`command`, `reboot`). Its facts are not queried again to check the result. */
  readonly imperative?: true;
  /**
   * Builds the registered result from the output of the actions, in order. Actions that are not scripts have no output.
   * @param times by the clock of the control node
   */
  readonly result?: (
    answers: readonly (Answer | undefined)[],
    times?: { readonly start: Date; readonly end: Date },
  ) => Readonly<Record<string, unknown>>;
}

export interface Refuse {
  readonly verdict: 'refuse';
  readonly because: string;
  readonly fix: string;
  /** The error code. Default: `REFUSED`. */
  readonly code?: ErrorCode;
  readonly [declared]?: Occurrence;
  /** The step that failed, if this one only reports it. */
  readonly origin?: Pick<Problem, 'step' | 'where'>;
  /** Fields of the registered result besides the message. */
  readonly details?: Readonly<Record<string, unknown>>;
}

/** The equivalent of an Ansible module: ensures one piece of desired state on a host. */
export interface Step<Args extends TSchema, Observed> {
  /** As a playbook writes it. */
  readonly name: string;
  /** Other names that Ansible has for it. `ansible.builtin.` is accepted for all steps. */
  readonly aliases?: readonly string[];
  /** One sentence that describes the state of a host after the step. */
  readonly summary: string;
  /**
   * For built-in steps: what its change usually does. It also stands for a task that has failed, or that a plan cannot decide yet, whose
   * arguments may be unknown.
   */
  readonly does?: string | Phrase | ((args: Partial<Static<Args>>) => string | Phrase);
  /** Used for validation, editor help and the docs page. Every property needs a description. */
  readonly args: Args;
  /** The argument that a bare string stands for: `command: uptime`. */
  readonly freeForm?: string;
  /** Complete YAML for the docs page. A test parses each. */
  readonly examples: readonly [string, ...string[]];
  /**
   * What its change can do to a k3s node. A play with `strategy: rolling` changes all hosts at once only if every change is `live`.
   * Default: it may restart k3s.
   */
  readonly nodeEffect?: NodeEffect | readonly [NodeEffect, ...NodeEffect[]];
  /** For built-in steps that playbooks treat specially. */
  readonly module?: ModuleTraits;
  /** Present on fleet's own steps for k3s. */
  readonly k3s?: K3sTraits;
  /** True for a step that never changes anything, even if check mode cannot predict its result. */
  readonly readsOnly?: true;
  /** True if Ansible skips its module in check mode, although its change can be predicted. */
  readonly lacksCheckMode?: true;
  /** True if its actions only write files: they take effect when a service is started or restarted. */
  readonly onlyFiles?: true;
  /** True if its result can have `ansible_facts`, which the templates of the next task may read. */
  readonly setsFacts?: true;
  /** True if it can write files on the control node, which the templates of the next task may read. */
  readonly writesLocally?: true;
  /** True for custom steps: they get variables and arguments in the form of `Variables.asWritten`. */
  readonly takesWritten?: true;
  /**
   * The queries on the step's host whose results its change can alter. Default: all. If check mode cannot decide the step yet, or its
   * change has no `after`, only these count as "known after apply".
   */
  readonly alters?: readonly (keyof Observed & string)[];
  /** Arguments that hold a path on the host, or a list of them, besides those that the schema declares as paths. */
  moreHostPaths?(args: Static<Args>): readonly string[];
  /** If check mode cannot decide the step yet: the `touches` of any change that it may make. */
  mayTouch?(args: Static<Args>): readonly string[];
  /** If check mode cannot decide the step yet: the `impact` of any change that it may make. */
  mayImpact?(args: Static<Args>, host: HostView): readonly ImpactCheck[];
  /**
   * If check mode cannot decide the step yet: the query results that are guaranteed after it.
   * @param known the results that are known already
   */
  outcome?(known: Partial<Observed>, args: Static<Args>, host: HostView): Partial<Observed>;
  look(args: Static<Args>, host: HostView): Queries<Observed>;
  /**
   * For a step that only reads, or is `imperative`: queries that depend on the results of `look`, for one more round trip. `plan` gets the results of both.
   * `undefined` if there are none.
   */
  followUp?(observed: Observed, args: Static<Args>, host: HostView): Partial<Queries<Observed>> | undefined;
  plan(observed: Observed, args: Static<Args>, host: HostView): Plan<Observed>;
}

// biome-ignore lint/suspicious/noExplicitAny: steps differ in their argument and fact types, which are checked where each is defined.
export type AnyStep = Step<any, any>;

/** Infers the types of `look` and `plan` from the schema and from each other. */
export function defineStep<Args extends TSchema, Observed>(step: Step<Args, Observed>): Step<Args, Observed> {
  return step;
}

export function unchanged(because: string, result?: Readonly<Record<string, unknown>>): Unchanged {
  return { verdict: 'unchanged', because, result };
}

/** Unchanged, with a warning. */
export function unchangedBut(because: string, warning: Notice): Unchanged {
  return { verdict: 'unchanged', because, warning };
}

/** @param code for custom steps. Built-in steps declare their codes, and use `refuseWith` */
export function refuse(because: string, fix: string, code?: ErrorCode): Refuse {
  return { verdict: 'refuse', because, fix, code };
}

export function refuseWith(problem: DeclaredProblem): Refuse {
  return { ...refuse(problem.message, problem.fix ?? '', problem.code), [declared]: problem[declared] };
}

/** The error that a refusal is reported as. */
export function problemOf(refusal: Refuse): DeclaredProblem {
  const { because, fix, code } = refusal;
  return code === undefined
    ? refused({ because, fix })
    : { code, message: because, fix, [declared]: refusal[declared] };
}

export function change<Observed>(
  because: string,
  actions: readonly [Action, ...Action[]],
  more: Omit<Change<Observed>, 'verdict' | 'because' | 'actions'> = {},
): Change<Observed> {
  return { verdict: 'change', because, actions, ...more };
}

export type AnyChange = Change<Record<string, unknown>>;

/** The effects that a step declares, and the reboot among the actions of its change. */
export function effectsOf({ nodeEffect, readsOnly }: AnyStep, change?: AnyChange): readonly PossibleEffect[] {
  const usual: PossibleEffect = readsOnly === true ? 'live' : 'undeclared';
  const effects = nodeEffect === undefined ? [usual] : [nodeEffect].flat();
  return change?.actions.some(({ kind }) => kind === 'reboot') === true ? [...effects, 'reboot'] : effects;
}

export type AnyPlan = Plan<Record<string, unknown>>;

/** Coerces and checks a step's templated arguments. @throws FleetError(s) that name the argument. */
export type CheckArgs = (step: AnyStep, args: unknown, where: Place | undefined) => unknown;
