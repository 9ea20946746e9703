import { FleetErrors } from '../../core/errors.ts';
import { warningOf } from '../history/warnings.ts';
import { Interrupted, type OperationContext, warn, withNoticesOnly } from '../operation/context.ts';
import type { RunOutcome } from '../operation/run.ts';

/** Reports only the warnings of a short run, whose last line would say that all is done. @throws its errors, or Interrupted */
export async function quietly<Outcome extends RunOutcome>(
  context: OperationContext,
  run: (quiet: OperationContext) => Promise<Outcome>,
): Promise<Outcome> {
  const { emit } = withNoticesOnly(context);
  const outcome = await run({
    ...context,
    emit: (event) => (event.kind === 'warning' ? warn(context, warningOf(event)) : emit(event)),
  });
  if (outcome.status === 'interrupted') throw new Interrupted();
  FleetErrors.throwIfAny(outcome.errors);
  return outcome;
}
