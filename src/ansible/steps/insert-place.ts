import { flag, text } from './arguments.ts';
import { pythonPattern } from './step-pattern.ts';

/** The insert position arguments of `lineinfile` and `blockinfile`. */
export const insertArguments = {
  insertafter: text(
    'New lines go after the last match of this regular expression, or to the end (EOF, default).',
  ),
  insertbefore: text('New lines go before the last match of this regular expression, or to the start (BOF).'),
  create: flag('Creates the file if it does not exist.'),
};

/** Where to insert new lines. Without a pattern or a match, they are appended. */
export interface Placement {
  readonly atStart?: boolean;
  readonly before?: boolean;
  readonly pattern?: RegExp;
}

/** Returns an error message if the arguments are invalid. */
export function placement(args: { insertafter?: string; insertbefore?: string }): Placement | string {
  const { insertafter, insertbefore } = args;
  if (insertafter !== undefined && insertbefore !== undefined)
    return 'both insertafter and insertbefore are given';
  if (insertbefore === 'BOF') return { atStart: true };
  const source = insertbefore ?? (insertafter === 'EOF' ? undefined : insertafter);
  if (source === undefined) return {};
  const pattern = pythonPattern(source);
  return typeof pattern === 'string' ? pattern : { pattern, before: insertbefore !== undefined };
}
