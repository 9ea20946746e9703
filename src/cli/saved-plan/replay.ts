import type { StampedEvent } from '../../engine/event.ts';
import { showPlan } from '../../k3s/operation/run.ts';
import { JsonRenderer } from '../../ui/json.ts';
import type { Invocation } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

/** Shows the events of a saved plan as `plan` showed them, with the exit code that it had. */
export async function replay(invocation: Invocation, events: readonly StampedEvent[]): Promise<ExitCode> {
  const { within, settings, console } = invocation;
  const renderer =
    within?.renderer ?? (settings.output === 'json' ? new JsonRenderer(console.out) : undefined);
  for (const event of events) renderer?.handle(event);
  await showPlan(invocation, events);
  const end = events.findLast((event) => event.kind === 'run-finished');
  return end?.status === 'unchanged' ? exit.ok : exit.changes;
}
