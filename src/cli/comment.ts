import { type FleetError, usageError } from '../core/errors.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { PlannedCluster } from '../ui/plan-comment.ts';
import type { Invocation } from './command.ts';
import type { Console } from './console.ts';
import type { Parsed } from './parse.ts';
import type { Settings } from './settings.ts';

/** `--output markdown`: plans, and why there is none, as a comment for a pull request. */

/** @throws FleetError for a label that would end the mark in the comment */
export function refuseLabel({ own }: Parsed): void {
  const label = own.text('label');
  if (label !== undefined && !/^[\w./]+(?:-[\w./]+)*$/.test(label)) {
    throw usageError({
      code: 'FLAG_VALUE',
      message: `--label takes letters, digits, dots, slashes and single hyphens, not ${JSON.stringify(label)}`,
      fix: 'Write for example --label production.',
    });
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

export type TellErrors = (errors: readonly FleetError[]) => Promise<void>;

/** Errors that end a command before there is a plan belong into the comment too, since its readers see no log. */
export function commentOnErrors(
  { command, own }: Parsed,
  { output }: Settings,
  console: Console,
): TellErrors {
  return async (errors) => {
    if (output !== 'markdown' || command.formats?.includes('markdown') !== true) return;
    const { planComment } = await import('../ui/plan-comment.ts');
    const faults = errors.map((error) => console.withoutSecrets(error.toFault()));
    console.asIs(planComment([], { label: own.text('label'), faults }));
  };
}
