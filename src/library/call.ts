import { wordedForLibrary } from '../core/declare-error.ts';
import { asFleetErrors, FleetErrors, type Problem, usageError } from '../core/errors.ts';
import type { StampedEvent } from '../engine/event.ts';
import { stagesIn } from '../engine/events/plan-counts.ts';
import {
  Interrupted,
  type OperationContext,
  type OperationEvent,
  type PlanReady,
} from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import type { RunOutcome } from '../k3s/operation/run.ts';
import { SharedLogins } from '../ssh/shared-logins.ts';
import { summarizePlan } from '../ui/plan-summary.ts';
import { withoutRepeats } from '../ui/problem-view.ts';
import type { Confirm, FleetEvent, OperationOptions, Plan } from './api.ts';
import { aborted, planNotConfirmed } from './error-codes.ts';
import { type ErrorDetails, FleetError } from './fleet-error.ts';
import { textsForObject } from './object-wording.ts';

/** Runs an operation for a user of the library: adapts the callbacks, masks secrets, and turns every failure into one error. */
export async function call<Result>(
  inventory: InventoryOptions,
  { emit, confirm, signal }: OperationOptions & { readonly confirm?: Confirm },
  operation: (context: OperationContext) => Promise<Result>,
): Promise<Result> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  let isOver = false;
  let callbackFailure: { readonly error: unknown } | undefined;
  // An exception must not unwind through the engine, which would leave locks and half a change behind.
  const onCallbackError = (error: unknown): void => {
    callbackFailure ??= { error };
    abort();
  };
  const logins = new SharedLogins();
  const context: OperationContext = {
    logins,
    signal: stop.signal,
    emit: async (event) => {
      if (emit === undefined || isOver || callbackFailure !== undefined || event.kind === 'plan-ready')
        return;
      try {
        await emit(publicEvent(event, inventory));
      } catch (error) {
        onCallbackError(error);
      }
    },
    confirm: async (request) => {
      try {
        return (await confirm?.(planOf(request.plan, inventory))) === true;
      } catch (error) {
        onCallbackError(error);
        return false;
      }
    },
  };
  signal?.addEventListener('abort', abort, { once: true });
  try {
    if (signal?.aborted) throw new Interrupted();
    const result = await operation(context);
    if (callbackFailure === undefined) return result;
  } catch (thrown) {
    if (callbackFailure === undefined) throw publicError(thrown, inventory);
  } finally {
    isOver = true;
    signal?.removeEventListener('abort', abort);
    await logins.close();
  }
  throw callbackFailure.error;
}

/** @throws unless the run has planned or applied everything */
export function requireSuccess<Outcome extends RunOutcome>(outcome: Outcome): Outcome {
  if (outcome.status === 'interrupted') throw new Interrupted();
  FleetErrors.throwIfAny(outcome.status === 'failed' ? outcome.errors : []);
  if (outcome.status !== 'declined') return outcome;
  throw usageError(planNotConfirmed());
}

export function publicError(thrown: unknown, inventory: InventoryOptions): FleetError {
  if (thrown instanceof Interrupted) return new FleetError([detailsOf(aborted(), inventory)]);
  const [first, ...more] = asFleetErrors(thrown);
  return new FleetError([detailsOf(first, inventory), ...more.map((error) => detailsOf(error, inventory))]);
}

export function detailsOf(problem: Problem, inventory: InventoryOptions): ErrorDetails {
  const { code, message, fix, host, step, where } = publicProblem(problem, inventory);
  return { code, message, fix, host, step, where };
}

/** The problem with its secrets masked, options in place of flags, and a path in place of a position in an object. */
function publicProblem<Shown extends Problem>(
  problem: Shown,
  { redactor, isObject }: InventoryOptions,
): Shown {
  const { where } = problem;
  const isInObject = where === undefined ? isObject === true : where.path !== undefined;
  const reworded = wordedForLibrary(problem);
  const masked = maskProblem({ ...reworded, ...(isInObject && textsForObject(reworded)) }, redactor) as Shown;
  const path = masked.where?.path;
  // After masking, which would take the path for a part of a secret at the end of the message.
  return path === undefined
    ? masked
    : { ...masked, message: `${masked.message} (at ${path})`, where: undefined };
}

function publicEvent(event: Exclude<OperationEvent, PlanReady>, inventory: InventoryOptions): FleetEvent {
  if (event.kind === 'note') return { kind: 'note', message: inventory.redactor.mask(event.message, 'own') };
  if (event.kind === 'notice') return { kind: 'notice', warning: detailsOf(event.warning, inventory) };
  // A copy, because the approval is derived from the same events.
  return structuredClone(worded(event, inventory));
}

/** The event with its problems as users of the library get them. */
function worded(event: StampedEvent, inventory: InventoryOptions): StampedEvent {
  const reworded = <Shown extends Problem>(problem: Shown): Shown => publicProblem(problem, inventory);
  if (event.kind === 'warning')
    return { ...reworded(event), ...(event.leftOut && { leftOut: reworded(event.leftOut) }) };
  return 'error' in event && event.error !== undefined ? { ...event, error: reworded(event.error) } : event;
}

export function planOf(events: readonly StampedEvent[], inventory: InventoryOptions): Plan {
  const { dangers, errors } = summarizePlan(events.map((event) => worded(event, inventory)));
  return {
    changes: [
      ...stagesIn(events).map(({ host, text, stage }) => ({
        host,
        task: text,
        reason: stage,
        knownAfterApply: false,
      })),
      ...events.flatMap((event) =>
        event.kind === 'task-finished' && (event.status === 'would-change' || event.status === 'changed')
          ? {
              host: event.host,
              task: event.task,
              item: event.item,
              reason: event.because,
              knownAfterApply: event.knownAfterApply === true,
            }
          : [],
      ),
    ],
    dangers: dangers.map(({ kind, text }) => ({ kind, description: text })),
    errors: withoutRepeats(errors).map(({ code, message, fix, host, step, where }) => ({
      code,
      message,
      fix,
      host,
      step,
      where,
    })),
  };
}
