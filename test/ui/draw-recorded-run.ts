/**
 * Draws a recorded run on the terminal, with a pause in ms after each event. To watch it:
 * `npx tsx test/ui/draw-recorded-run.ts 900`, or 300 hosts: `npx tsx test/ui/draw-recorded-run.ts 30 large`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { createPalette, wantsColor } from '../../src/ui/color.ts';
import { TerminalRenderer } from '../../src/ui/terminal.ts';
import { largeRun } from './large-run.ts';
import { recordedRun, stamp } from './recorded-run.ts';

const pauseMs = Number(process.argv[2] ?? 20);
const color = wantsColor({ choice: 'auto', env: process.env, isTerminal: process.stderr.isTTY === true });
const renderer = new TerminalRenderer({ screen: process.stderr, palette: createPalette(color) });
for (const event of process.argv[3] === 'large' ? stamp(largeRun()) : recordedRun) {
  renderer.handle({ ...event, at: new Date().toISOString() });
  await pause(pauseMs);
}
await renderer.end();
