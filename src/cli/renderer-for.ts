import type { StageView } from '../airgap/stage-view.ts';
import { JsonRenderer } from '../ui/json.ts';
import { PlainRenderer } from '../ui/plain.ts';
import { QuietRenderer } from '../ui/quiet.ts';
import type { Renderer, RunDisplay } from '../ui/renderer.ts';
import { StageLines } from '../ui/stage-lines.ts';
import type { Console, Outlet } from './console.ts';
import type { Settings } from './settings.ts';

let log: PlainRenderer | undefined;

/** A log holds lines back for a moment. A second Ctrl-C or a crash ends the process without another event. */
function flushLog(): void {
  void log?.end();
}

/** Chooses how a run is shown: JSON lines on request, the live view on a terminal, otherwise plain lines. */
export async function rendererFactory(
  settings: Pick<Settings, 'output' | 'quiet' | 'verbose' | 'diff'>,
  console: Console,
): Promise<(run: RunDisplay) => Renderer> {
  const { out, err, errPalette: palette } = console;

  if (settings.output === 'json') return () => new JsonRenderer(out);
  if (settings.quiet) return () => new QuietRenderer({ out: err, palette });
  // The live view has no room for unchanged steps and differences.
  if (isInteractive(console) && !settings.verbose && !settings.diff) {
    // Only a stream of the process itself can be a terminal.
    const { TerminalRenderer } = await import('../ui/terminal.ts');
    return (run) => new TerminalRenderer({ screen: process.stderr, palette, ...run });
  }
  process.off('exit', flushLog).on('exit', flushLog);
  return (run) => {
    log = new PlainRenderer({ out: err, palette, verbose: settings.verbose, diff: settings.diff, ...run });
    return log;
  };
}

/** Chooses how the work outside of a run is shown: downloads, and the start of machines. */
export async function stageViewFor(
  settings: Pick<Settings, 'output' | 'quiet'>,
  console: Console,
): Promise<StageView> {
  const isText = !settings.quiet && settings.output !== 'json';
  if (!isText || !canRedraw(console.err)) return new StageLines((text) => console.note(text), isText);
  const { LiveStages } = await import('../ui/live-stages.ts');
  return new LiveStages({ screen: process.stderr, palette: console.errPalette }, console);
}

/** Whether the output is an interactive terminal, which may be redrawn. */
export function isInteractive({ out, err }: Console): boolean {
  return canRedraw(out) && canRedraw(err);
}

/** A pseudo-terminal whose size was never set has 0 columns. */
function canRedraw({ isTTY, columns }: Outlet): boolean {
  return isTTY === true && columns !== 0 && process.env.TERM !== 'dumb' && !process.env.CI;
}
