import type { FleetError, Place } from '../core/errors.ts';
import type { Fleet, Host, Variables } from './fleet.ts';
import type { AnyStep } from './step.ts';

/** A Jinja expression without braces, or a constant. */
export interface Condition {
  readonly expression: string | boolean;
  readonly where?: Place;
}

/** Fields shared by tasks and includes. Their templates are not rendered yet. */
interface Written {
  readonly name: string;
  readonly where?: Place;
  readonly when: readonly Condition[];
  readonly tags: readonly string[];
  readonly vars: Readonly<Record<string, unknown>>;
  readonly loop?: Loop;
  /** Defaults of the task's role: the lowest precedence. */
  readonly defaults?: Readonly<Record<string, unknown>>;
  /** Parameters of the role and of enclosing includes. As in Ansible, they override registered results and facts. */
  readonly params?: Readonly<Record<string, unknown>>;
  /** Absent for handlers, which run even if their role has ended or has run before. */
  readonly role?: RoleUse;
  /** For the handler of a role. As in Ansible, it counts as a task of that role once it has run. */
  readonly handlerOf?: RoleUse;
  /** Loop variables of enclosing includes. They override registered results and facts. */
  readonly loopVars?: Readonly<Record<string, unknown>>;
  readonly args?: unknown;
  /** For `ansible_failed_task`: the name without the role prefix (empty if unnamed), and the step as written. */
  readonly declared?: { readonly name: string; readonly action: string };
  /** A failure on one host ends the run for all. */
  readonly anyErrorsFatal?: boolean;
  /** The first host runs it for all. */
  readonly runOnce: boolean;
  readonly templated?: TemplatedSettings;
}

export interface Task extends Written {
  readonly kind: 'task';
  readonly step: AnyStep;
  readonly args: unknown;
  readonly register?: string;
  readonly until?: Until;
  readonly changedWhen?: readonly Condition[];
  readonly failedWhen?: readonly Condition[];
  readonly ignoreErrors: boolean;
  /** A host that cannot be reached continues with the next task. */
  readonly ignoreUnreachable?: boolean;
  readonly notify: readonly string[];
  /** Other names that notify a handler. */
  readonly listen: readonly string[];
  /** The host to run on instead, with the variables of the original host. */
  readonly delegateTo?: string;
  /** `delegateTo` stands for `connection: local`, which changes no variable. */
  readonly isLocalConnection?: boolean;
  /** Facts that the task sets belong to the host in `delegateTo`. */
  readonly delegateFacts?: boolean;
  /** Default: the inventory's settings. */
  readonly become?: TaskBecome;
  readonly environment: Readonly<Record<string, unknown>>;
  readonly noLog: boolean;
  /** `false` makes the change even in check mode; `true` only shows it in any mode. */
  readonly checkMode?: boolean;
  readonly deadlineMs?: number;
  readonly searchPath: readonly string[];
  /** For `meta:` tasks. Their `step` does nothing. */
  readonly meta?: MetaAction;
  /** The implicit `flush_handlers` between two sections of a play. */
  readonly isImplicit?: true;
  readonly diff?: boolean;
  /** How many hosts run it at the same time. */
  readonly throttle?: number;
  /** The task in the included file, shared by all hosts. By it, hosts recognise that they are at the same task. */
  readonly origin?: Task;
  /** The original task, if this one is a copy with its keyword templates rendered. */
  readonly unrendered?: Task;
  /** The text of the template files that it renders, as far as they are known before the run. */
  readonly templateSources?: readonly string[];
}

/** One use of a role in a play. A role that is listed twice, or that two roles depend on, has two. */
export interface RoleUse {
  readonly name: string;
  /** Shared by the uses that repeat each other: see `identityOf`. */
  readonly identity: symbol;
  /** Whether its tasks run on a host that has completed a use with the same identity. */
  readonly allowsDuplicates: boolean;
}

/** A role that a play lists, imports or includes. Dependencies are part of the role that needs them. */
export interface PlayRole {
  readonly name: string;
  readonly dependencyNames: readonly string[];
  /** What all tasks of the play see of it. Absent unless it is public. */
  readonly exported?: RoleVariables;
}

/** What the roles in an include add to the play, for all hosts of the batch. */
export interface PlayAdditions {
  readonly roles: readonly PlayRole[];
  readonly handlers: readonly Handler[];
}

export interface RoleVariables {
  readonly vars: Readonly<Record<string, unknown>>;
  readonly defaults: Readonly<Record<string, unknown>>;
}

export const metaActions = [
  'flush_handlers',
  'end_play',
  'end_host',
  'end_batch',
  'end_role',
  'clear_host_errors',
  'clear_facts',
  'noop',
  'reset_connection',
] as const;

export type MetaAction = (typeof metaActions)[number];

/**
 * Keywords that are written as templates (`ignore_errors: "{{ ansible_check_mode }}"`). Once rendered, they replace the task's constants
 * of the same name, unless they yield `omit`. Until then `noLog` is true, and the others keep their inherited values.
 */
export interface TemplatedSettings {
  readonly become?: string;
  readonly ignoreErrors?: string;
  readonly ignoreUnreachable?: string;
  readonly delegateFacts?: string;
  readonly runOnce?: string;
  readonly noLog?: string;
  readonly checkMode?: string;
  readonly diff?: string;
  readonly anyErrorsFatal?: string;
  readonly retries?: string;
  readonly delaySeconds?: string;
  readonly deadlineSeconds?: string;
  readonly throttle?: string;
  /** Mappings, or templates that yield one. Later entries override earlier ones. */
  readonly environment?: readonly (string | Readonly<Record<string, unknown>>)[];
}

export interface TaskBecome {
  readonly enabled: boolean;
  readonly method?: string;
  readonly user?: string;
  /** Variables that the play or task sets. They override the inventory's.. */
  readonly variables?: {
    readonly ansible_become?: boolean;
    readonly ansible_become_user?: string;
    readonly ansible_become_method?: string;
  };
}

/** `loop:` with its `loop_control`. */
export interface Loop {
  /** A list, or a template that gives one. */
  readonly over: unknown;
  readonly variable: string;
  readonly indexVariable?: string;
  readonly label?: string;
  readonly pauseMs: number;
  /** For the `with_…` forms: makes the items from `over`. @throws FleetError for a value of the wrong form */
  readonly expand?: (templated: unknown) => readonly unknown[];
  /** For `with_first_found`: a name with an undefined variable is left out. */
  readonly skipsUndefined?: boolean;
  /** Sets `ansible_loop`. */
  readonly extended?: boolean;
  /** Leaves `allitems` out of `ansible_loop`. */
  readonly omitsAllItems?: boolean;
  /** The loop ends after an item for which all of these conditions are true. */
  readonly breakWhen?: readonly Condition[];
  /** The keys of `loop_control` that are written as templates. */
  readonly templated?: Readonly<Record<string, string>>;
}

export interface Until {
  readonly conditions: readonly Condition[];
  readonly retries: number;
  readonly delayMs: number;
}

export interface Block {
  readonly kind: 'block';
  readonly name?: string;
  /** Set if the block consists of the tasks of a role, without those of its dependencies. */
  readonly role?: RoleUse;
  readonly tasks: readonly Entry[];
  readonly rescue: readonly Entry[];
  readonly always: readonly Entry[];
}

/** An include that is read during the run, because it depends on a host's variables. */
export interface DynamicInclude extends Written {
  readonly kind: 'include';
  /** @throws FleetError for a file that does not exist or is not valid */
  readonly load: (scope: Variables) => readonly Entry[];
  /** Call after `load`, with the same scope. */
  readonly additions?: (scope: Variables) => PlayAdditions;
  /** Other names that notify a handler. */
  readonly listen?: readonly string[];
}

export type Entry = Task | Block | DynamicInclude;

export type Handler = (Task | DynamicInclude) & {
  /** The full and the short name of its role. Each may precede its name and its topics: `role : name`. */
  readonly roleNames?: readonly string[];
  /** Whether it is the first of a `block`, or of a list of handlers outside of blocks. */
  readonly beginsBlock?: boolean;
};

export interface Play {
  readonly name: string;
  readonly where?: Place;
  /** In the order in which they run. */
  readonly hosts: readonly Host[];
  /** Their names in the order of the pattern, if `order` has changed it. */
  readonly matched?: readonly string[];
  /** The inventory for `hostvars`, if variables beside the playbook make it differ from the run's. */
  readonly fleet?: Fleet;
  readonly tasks: readonly Entry[];
  /** In the order in which they run. Those of included roles follow during the run. */
  readonly handlers: readonly Handler[];
  /** The roles that it lists or imports. Their variables are in `vars` and `defaults` already. */
  readonly roles?: readonly PlayRole[];
  readonly vars: Readonly<Record<string, unknown>>;
  /**
   * Reads `vars_files`, whose names may be templates. They override `vars`. Names that need facts are skipped until there are facts.
   * @throws FleetError for a file that does not exist
   */
  readonly varsFiles?: (scope: Variables, hasFacts: boolean) => Readonly<Record<string, unknown>>;
  /** The sizes of the batches; the last one repeats: `[1]`, `[1, '25%']`. Empty: all hosts at once. */
  readonly serial: readonly (number | string)[];
  /** A failed host ends the run for all. */
  readonly anyErrorsFatal: boolean;
  /** The run ends if more hosts of a batch fail. */
  readonly maxFailPercentage?: number;
  /** Adds what the operation knows to the error of a task, such as its cause in the inventory. Without it, the place of an error is its task. */
  readonly explain?: (error: FleetError, host: string) => FleetError;
  /** Receives the result of each task that succeeds. */
  readonly onResult?: (step: AnyStep, result: Readonly<Record<string, unknown>>) => void;
  /** At least one task has `ignore_unreachable`. */
  readonly ignoresUnreachable?: true;
  /** Defaults of all roles in the play: the lowest precedence. */
  readonly defaults?: Readonly<Record<string, unknown>>;
  /**
   * `linear`: all hosts of a batch finish a task before the next begins. `free`: each goes at its own pace. `rolling`: as `free`, and the
   * state of the cluster decides which hosts are next.
   */
  readonly strategy: 'linear' | 'free' | 'rolling';
  /** Notified handlers run even if a task failed. */
  readonly forceHandlers?: boolean;
}

/** The task as the playbook has it, which is the same object for all hosts and for all passes of an include. */
export function writtenTask(task: Task): Task {
  return task.origin ?? task.unrendered ?? task;
}
