import type { Problem } from '../../core/errors.ts';
import type { Event } from '../../engine/event.ts';

const codes: readonly string[] = ['CHECKOUT_BEHIND', 'CHECKOUT_UNKNOWN', 'HISTORY_DAMAGED', 'HISTORY_FORMAT'];

/** The event as a warning about the history or the checkout, if it is one. Commands that hide other warnings show these. */
export function historyWarningIn(event: Event): Problem | undefined {
  if (event.kind !== 'warning' || !codes.includes(event.code)) return undefined;
  const { code, message, fix, host } = event;
  return { code, message, fix, host };
}
