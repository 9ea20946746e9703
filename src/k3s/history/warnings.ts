import { declared, type ErrorCode } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';
import type { Event } from '../../engine/event.ts';
import { historyDamaged, historyFormatNewer } from './error-codes.ts';
import type { HistoryCopies } from './history.ts';

const codes: readonly ErrorCode[] = [
  'CHECKOUT_BEHIND',
  'CHECKOUT_UNKNOWN',
  'HISTORY_DAMAGED',
  'HISTORY_FORMAT',
];

/** The event as a warning about the history or the checkout, if it is one. Commands that hide other warnings show these. */
export function historyWarningIn(event: Event): Problem | undefined {
  return event.kind === 'warning' && codes.includes(event.code) ? warningOf(event) : undefined;
}

/** A warning event without its other fields, which reports must not contain. */
export function warningOf({ code, host, message, fix, [declared]: occurrence }: Problem): Problem {
  return { code, host, message, fix, [declared]: occurrence };
}

/** One problem for each copy that cannot be read. */
export function copyProblems(copies: HistoryCopies): readonly Problem[] {
  return [...copies].flatMap(([host, copy]): readonly Problem[] => {
    if (copy?.state === 'damaged') return [{ ...historyDamaged({ reason: copy.problem }), host }];
    return copy?.state === 'newer' ? [{ ...historyFormatNewer({ format: copy.format }), host }] : [];
  });
}
