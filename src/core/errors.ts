import { type DeclaredProblem, declared, type ErrorCode, type Occurrence } from './declare-error.ts';
import { fileRefused, internal } from './error-codes.ts';
import { whyFailed } from './system-failure.ts';
import { visible } from './terminal-text.ts';

/** A position in a file. Lines and columns count from 1. */
export interface Place {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
  /** In an object that was passed to the library, which has no lines: `inventory.server.vars.token`. */
  readonly path?: string;
}

/** `file:line:column`, as editors and terminals understand it. */
export function formatPlace(place: Place): string {
  return place.path ?? [place.file, place.line, place.column].filter((part) => part !== undefined).join(':');
}

/**
 * The cause of an error, which decides the exit code: `usage` (flags, inventory, playbook; 64), `run` (a host, the network, a
 * refused plan; 1) or `fleet` (a bug in fleet; 70).
 */
export type Blame = 'usage' | 'run' | 'fleet';

/** An error or a warning, as data. Its code, message and fix come from a declaration: see `declare-error.ts`. */
export interface Problem extends DeclaredProblem {
  readonly host?: string;
  readonly step?: string;
  /** The argument of the step that is wrong, as it is written. Used to find its position, and not part of `toFault`. */
  readonly argument?: string;
  readonly where?: Place;
  readonly blame?: Blame;
}

type ProblemWithCause = Problem & { readonly cause?: unknown };

/** An error for users: a message, a position and a fix. Never shown with a stack trace. */
export class FleetError extends Error implements Problem {
  override readonly name = 'FleetError';
  readonly code: ErrorCode;
  readonly fix?: string;
  readonly host?: string;
  readonly step?: string;
  readonly argument?: string;
  readonly where?: Place;
  readonly blame: Blame;
  readonly [declared]?: Occurrence;

  constructor(problem: ProblemWithCause, options: { cause?: unknown } = problem) {
    super(problem.message, options);
    this.code = problem.code;
    this.blame = problem.blame ?? 'run';
    this.fix = problem.fix;
    this.host = problem.host;
    this.step = problem.step;
    this.argument = problem.argument;
    this.where = problem.where;
    this[declared] = problem[declared];
  }

  /** The same error, with a host, step or position if it had none. */
  within(context: Pick<Problem, 'host' | 'step' | 'where'>): FleetError {
    const { host = context.host, step = context.step, where = context.where } = this;
    const { argument, cause } = this;
    return new FleetError({ ...this.toFault(), argument, host, step, where, cause });
  }

  toFault(): Problem {
    return {
      code: this.code,
      message: this.message,
      blame: this.blame,
      fix: this.fix,
      host: this.host,
      step: this.step,
      where: this.where,
      [declared]: this[declared],
    };
  }
}

/** Several errors, such as all errors of an inventory. Never empty. */
export class FleetErrors extends Error {
  override readonly name = 'FleetErrors';

  constructor(readonly errors: readonly [FleetError, ...FleetError[]]) {
    super(errors.map((error) => error.message).join('\n'));
  }

  /** Throws the errors, if there are any. */
  static throwIfAny(errors: readonly FleetError[]): void {
    const [first, ...rest] = errors;
    if (first === undefined) return;
    throw rest.length === 0 ? first : new FleetErrors([first, ...rest]);
  }
}

/** File system errors on the control node, which are not bugs in fleet. */
const fileSystemErrorCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EROFS', 'EACCES'];

/** The FleetErrors in a thrown value. Anything else becomes an `INTERNAL` error that asks for a bug report. */
export function asFleetErrors(thrown: unknown): readonly [FleetError, ...FleetError[]] {
  if (thrown instanceof FleetErrors) return thrown.errors;
  if (thrown instanceof FleetError) return [thrown];
  if (
    thrown instanceof Error &&
    'syscall' in thrown &&
    'code' in thrown &&
    fileSystemErrorCodes.includes(thrown.code)
  ) {
    const path = 'path' in thrown ? String(thrown.path) : undefined;
    return [new FleetError({ ...fileRefused({ path, reason: whyFailed(thrown) }), cause: thrown })];
  }
  const reason = thrown instanceof Error ? thrown.message : String(thrown);
  return [new FleetError({ ...internal({ reason }), blame: 'fleet', cause: thrown })];
}

/** No other flag or file would have helped against these. */
const diskFailures: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'EIO', 'ESTALE']);

/** An error in the user's files or flags, whose text is made safe for terminals. A full or failing disk as its cause is no wrong usage. */
export function usageError(problem: ProblemWithCause): FleetError {
  const blame = diskFailures.has((problem.cause as NodeJS.ErrnoException | undefined)?.code)
    ? 'run'
    : 'usage';
  return new FleetError({ blame, ...problem, message: visible(problem.message) });
}
