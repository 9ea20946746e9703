import { formatDuration } from '../core/duration-text.ts';
import { visible } from '../core/terminal-text.ts';
import { indent, oneLine, taskTitle } from '../core/wording.ts';
import { isFailedLogin } from '../engine/events/event-error.ts';
import { stepNamed } from '../k3s/all-steps/step-library.ts';
import type { Palette } from './color.ts';
import { diffView } from './diff-view.ts';
import type { StampedEventOf } from './renderer.ts';

type TaskEnd = StampedEventOf<'task-finished'>;

interface Detail {
  readonly palette: Palette;
  readonly verbose: boolean;
  readonly diff: boolean;
}

/**
 * How a task ended, for a log: `enabled IP forwarding`, and the lines below that. The host is left out.
 * @param begunFor the reason that was printed at its start
 */
export function taskLines(event: TaskEnd, { palette, verbose, diff }: Detail, begunFor?: string): string {
  const { because, durationMs, error, output = '', status } = event;
  const took = !verbose || durationMs < 100 ? '' : ` (${formatDuration(durationMs)})`;
  const why = !verbose || error !== undefined || because === begunFor ? '' : `: ${oneLine(because)}`;
  const hasFailed = status === 'failed' || status === 'failed-ignored';
  return [
    `${outcomeOf(event, palette)}${took}${why}`,
    ...(diff ? (event.diff ?? []).map((one) => indent(diffView(one, palette), '    ')) : []),
    ...(hasFailed && (verbose || !isInRecap(event))
      ? [indent(visible(error?.message ?? because), '    ')]
      : []),
    ...((verbose || hasFailed) && output.trim() !== '' ? [indent(visible(output.trimEnd()), '    | ')] : []),
  ].join('\n');
}

/** The rescue of a k3s step reports its error again after the rollback. */
function isInRecap({ status, rescued, step }: TaskEnd): boolean {
  return status === 'failed' && (rescued !== true || stepNamed(step)?.k3s !== undefined);
}

function outcomeOf(event: TaskEnd, { green, yellow, cyan, red, bold }: Palette): string {
  const { status, summary } = event;
  if (event.error?.code === 'INTERRUPTED') return `${taskTitle(event)}: ${yellow('interrupted')}`;
  if (summary !== undefined && status === 'changed') return oneLine(summary.past);
  if (summary !== undefined && status === 'failed')
    return `${red(bold('FAILED'))} to ${oneLine(summary.imperative)}`;
  if (status === 'failed' && event.rescued !== true && isFailedLogin(event.error))
    return `${red(bold('FAILED'))} to log in`;
  const words = {
    unchanged: green('unchanged'),
    changed: yellow('changed'),
    'would-change': yellow('would change'),
    skipped: cyan('skipped'),
    failed: red(bold('FAILED')) + (event.rescued === true ? ', rescued' : ''),
    'failed-ignored': red('failed, ignored'),
  } as const satisfies Record<typeof status, string>;
  return `${taskTitle(event)}: ${words[status]}`;
}
