import type { PromptQuestion } from '../../ansible/playbook/vars-prompt.ts';
import { deferred } from '../../core/deferred.ts';
import type { FleetError, Problem } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { StampedEvent } from '../../engine/event.ts';
import type { SharedLogins } from '../../ssh/shared-logins.ts';

/** Progress or a warning that belongs to no run. The receiver masks secrets before it shows one. */
export type OperationNotice =
  | { readonly kind: 'note'; readonly message: string }
  | { readonly kind: 'notice'; readonly warning: Problem };

/** A plan is complete. */
export interface PlanReady {
  readonly kind: 'plan-ready';
  readonly events: readonly StampedEvent[];
  /** `result`: a dry run ends here. `confirm`: a prompt follows, unless nothing would change. `apply`: it matches a saved plan. */
  readonly purpose: 'result' | 'confirm' | 'apply';
}

export type OperationEvent = StampedEvent | OperationNotice | PlanReady;

export interface ConfirmRequest {
  readonly question: string;
  /** The events of the plan, with its dangers. */
  readonly plan: readonly StampedEvent[];
  readonly hasFailedHosts: boolean;
  /** If set, the only valid answer is this name. */
  readonly clusterName?: string;
}

/** How an operation talks to its caller. A callback is absent if nobody can answer it. */
export interface OperationContext {
  /** Joins the journals of several clusters: see `invocation` of the event `run-started`. */
  readonly invocation?: string;
  readonly emit: (event: OperationEvent) => void;
  /** Whoever makes the context closes them. Without them each run has its own connections. */
  readonly logins?: SharedLogins | undefined;
  readonly confirm?: (request: ConfirmRequest) => Promise<boolean | string>;
  /** Called before each action that may change something. */
  readonly onChange?: () => void;
  /** On abort, running actions finish and no new one starts. */
  readonly signal: AbortSignal;
  /** Whether a rollout continues after `pause_after: ask`. */
  readonly confirmPause?: (question: string) => Promise<boolean>;
  /** Whether the next task runs. */
  readonly confirmTask?: (name: string) => Promise<boolean>;
  /** Answers the prompt of a `pause` task. */
  readonly promptInput?: (text: string, isPrivate: boolean) => Promise<string>;
  /** Answers `vars_prompt`. */
  readonly promptVariable?: (question: PromptQuestion) => Promise<string | Secret>;
}

/** The operation was cancelled outside of a run, so no change is half done. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
}

export function note({ emit }: Pick<OperationContext, 'emit'>, message: string): void {
  emit({ kind: 'note', message });
}

export function warn({ emit }: Pick<OperationContext, 'emit'>, warning: Problem): void {
  emit({ kind: 'notice', warning });
}

export function isNotice(event: OperationEvent): event is OperationNotice {
  return event.kind === 'note' || event.kind === 'notice';
}

/** The same context for a run whose events are not reported. */
export function withNoticesOnly(context: OperationContext): OperationContext {
  return {
    ...context,
    emit: (event) => {
      if (isNotice(event)) context.emit(event);
    },
  };
}

/** Waits for work that changes nothing, and so can be abandoned. @throws Interrupted */
export async function unlessAborted<Result>(
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result> {
  if (signal.aborted) throw new Interrupted();
  const aborted = deferred<never>();
  const onAbort = (): void => aborted.reject(new Interrupted());
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([aborted.promise, (async () => work())()]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

export function warnAll(context: Pick<OperationContext, 'emit'>, warnings: readonly FleetError[]): void {
  for (const warning of warnings) warn(context, warning.toFault());
}
