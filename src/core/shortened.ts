import { oneLine } from './wording.ts';

const LONGEST_LINE = 2000;
const MOST_LINES = 200;

/** A text without the middle of its very long lines, and of its very many. Mask secrets first: a part of one is not recognized. */
export function shortened(text: string): string {
  const lines = text.split('\n');
  if (lines.length <= MOST_LINES) return lines.map(shortenedLine).join('\n');
  const kept = MOST_LINES / 2 - 1;
  const omitted = `[… ${lines.length - 2 * kept} lines omitted …]`;
  return [...lines.slice(0, kept), omitted, ...lines.slice(-kept)].map(shortenedLine).join('\n');
}

function shortenedLine(line: string): string {
  if (line.length <= LONGEST_LINE) return line;
  const kept = LONGEST_LINE / 5;
  const omitted = `[… ${line.length - 2 * kept} characters omitted …]`;
  return `${line.slice(0, kept)} ${omitted} ${line.slice(-kept)}`;
}

/** Characters of a reason that are kept: at most so many of its start, and at least so many of its end. */
const REASON_START = 50;
const REASON_END = 80;
const LONGEST_CAUSE = 400;

/** One line. An error is a chain `action: step: cause`, so only steps are left out, and the cause keeps its first words. */
export function shortReason(reason: string): string {
  const line = oneLine(reason);
  const start = line.slice(0, Math.max(0, line.lastIndexOf(' ', REASON_START)));
  const causeAt = line.lastIndexOf(': ', line.length - REASON_END) + 2;
  const text = causeAt > start.length + REASON_START / 2 ? `${start} … ${line.slice(causeAt)}` : line;
  return text.length <= LONGEST_CAUSE
    ? text
    : `${text.slice(0, LONGEST_CAUSE - REASON_END)} … ${text.slice(-REASON_END)}`;
}

/** An error or a warning whose message and fix stay short, whatever list or value they quote. */
export function shortenedProblem<Shown extends { readonly message: string; readonly fix?: string }>(
  problem: Shown,
): Shown {
  const { message, fix } = problem;
  return { ...problem, message: shortened(message), ...(fix === undefined ? {} : { fix: shortened(fix) }) };
}
