import { type FleetError, usageError } from '../core/errors.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { PlannedCluster } from '../ui/plan-comment.ts';
import type { Invocation } from './command.ts';
import type { Console } from './console.ts';
import { flagValueMalformed } from './error-codes.ts';
import type { Parsed } from './parse.ts';
import type { Settings } from './settings.ts';

/** `--output markdown`: plans or their errors as a pull request comment. */

/** @throws FleetError for a label that could close the HTML comment that marks the plan */
export function refuseLabel({ own }: Parsed): void {
  const label = own.text('label');
  if (label !== undefined && !/^[\w./]+(?:-[\w./]+)*$/.test(label)) {
    throw usageError(flagValueMalformed({ name: 'label', value: label }));
  }
}

export async function writeComment(invocation: Invocation, events: readonly StampedEvent[]): Promise<void> {
  const sources = events.flatMap((event) => (event.kind === 'run-started' ? event.sources : []));
  const name = invocation.settings.cluster ?? sources.join(', ');
  await writePlansComment(invocation, [{ name, events }]);
}

/** @param remarks which clusters were left out, and why */
export async function writePlansComment(
  { console, flags }: Invocation,
  plans: readonly PlannedCluster[],
  remarks: readonly string[] = [],
): Promise<void> {
  const { planComment } = await import('../ui/plan-comment.ts');
  console.asIs(planComment(plans, { label: flags.text('label'), remarks }));
}

export type ReportErrors = (errors: readonly FleetError[]) => Promise<void>;

/** Errors that occur before there is a plan go into the comment too, because its readers see no log. */
export function commentOnErrors(
  { command, own }: Parsed,
  { output }: Settings,
  console: Console,
): ReportErrors {
  return async (errors) => {
    if (output !== 'markdown' || command.formats?.includes('markdown') !== true) return;
    const { planComment } = await import('../ui/plan-comment.ts');
    const problems = errors.map((error) => console.withoutSecrets(error.toFault()));
    console.asIs(planComment([], { label: own.text('label'), errors: problems }));
  };
}
