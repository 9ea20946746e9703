import { JsonRenderer } from '../ui/json.ts';
import { PlainRenderer } from '../ui/plain.ts';
import { QuietRenderer } from '../ui/quiet.ts';
import type { Renderer, RunDisplay } from '../ui/renderer.ts';
import type { Console } from './console.ts';
import type { Settings } from './settings.ts';

/** Chooses how a run is shown: JSON lines on request, a live list on a terminal, otherwise plain lines. */
export async function rendererFactory(
  settings: Pick<Settings, 'output' | 'quiet' | 'verbose' | 'diff'>,
  console: Console,
): Promise<(run: RunDisplay) => Renderer> {
  const { out, err, errPalette: palette } = console;

  if (settings.output === 'json') return () => new JsonRenderer(out);
  if (settings.quiet) return () => new QuietRenderer({ out: err, palette });
  // The live list has no room for unchanged steps and differences.
  if (isInteractive(console) && !settings.verbose && !settings.diff) {
    // Only a stream of the process itself can be a terminal.
    const { TerminalRenderer } = await import('../ui/terminal.ts');
    return (run) => new TerminalRenderer({ screen: process.stderr, palette, ...run });
  }
  return (run) =>
    new PlainRenderer({
      out: err,
      palette,
      verbose: settings.verbose,
      diff: settings.diff,
      ...run,
    });
}

/** Whether the output is an interactive terminal, which may be redrawn. */
export function isInteractive({ out, err }: Console): boolean {
  return out.isTTY === true && err.isTTY === true && process.env.TERM !== 'dumb' && !process.env.CI;
}
