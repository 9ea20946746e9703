import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createPalette } from '../../src/ui/color.ts';
import { TerminalRenderer } from '../../src/ui/terminal.ts';
import { recordedRun } from './recorded-run.ts';

// `script` (util-linux) gives the process a terminal; without one fleet never draws this way.
test.skipIf(!existsSync('/usr/bin/script')).each([
  ['', 20],
  [', of plays that were over before they could be drawn too', 0],
])('the terminal view leaves a readable summary%s', (_, pauseMs) => {
  const demo = join(import.meta.dirname, 'draw-recorded-run.ts');
  const { stdout } = spawnSync(
    'script',
    ['-qec', `stty cols 120 rows 40; exec ${process.execPath} --import tsx ${demo} ${pauseMs}`, '/dev/null'],
    { encoding: 'utf8', env: { ...process.env, TERM: 'xterm', NO_COLOR: '1', CI: '' } },
  );
  const left = screenText(stdout);
  expect(left).toContain('✖ Servers  3 hosts · 1 changed · 1 failed');
  expect(left).toContain('  ✔ server1');
  expect(left).toContain('  ✖ server3  Install k3s v1.33.1+k3s1: no room for 68 MB under /usr/local/bin');
  expect(left).toContain('warning[EVEN_SERVERS] server2');
  expect(left).toContain('fix: Free some space: df -h /usr/local/bin');
  expect(left).toMatch(/Failed \(2 changed, 1 of 3 hosts failed, 18s\)/);
  // What was drawn on the way is gone, and the cursor is back.
  expect(left).not.toContain('Checking');
  expect(stdout.lastIndexOf('\u001b[?25h')).toBeGreaterThan(stdout.lastIndexOf('\u001b[?25l'));
});

test('text without an event appears once, above the list', () => {
  let written = '';
  const write = (text: string): boolean => {
    written += text;
    return true;
  };
  const screen = { columns: 120, rows: 40, write } as NodeJS.WriteStream;
  const renderer = new TerminalRenderer({ screen, palette: createPalette(false) });
  const [first] = recordedRun;
  if (first !== undefined) renderer.handle(first);
  renderer.print('a new host key\n');
  expect(screenText(written)).toMatch(/^a new host key *\n *▸ Checking 3 hosts/);
});

test('nothing is drawn during a question, and later events are drawn after the answer', async () => {
  let written = '';
  const write = (text: string): boolean => {
    written += text;
    return true;
  };
  const screen = { columns: 120, rows: 40, write } as NodeJS.WriteStream;
  const renderer = new TerminalRenderer({ screen, palette: createPalette(false) });
  const [first, ...others] = recordedRun;
  if (first !== undefined) renderer.handle(first);
  expect(written).toContain('Checking 3 hosts');
  const answer = await renderer.aside(async () => {
    written = '';
    for (const event of others) renderer.handle(event);
    expect(written).toBe('');
    return 'yes';
  });
  expect(answer).toBe('yes');
  await renderer.end();
  expect(written).toContain('✖ Servers  3 hosts');
  expect(written).toContain('Failed (2 changed, 1 of 3 hosts failed, 18s)');
});

/** The text on the screen at the end, of a terminal that knows line ends, three ways to erase, and moves of the cursor. */
function screenText(written: string): string {
  const lines = [''];
  let row = 0;
  let column = 0;
  for (const [token, count, command] of written.matchAll(/\u001b\[([0-9;?]*)([A-Za-z])|\r|\n|[\s\S]/g)) {
    const line = lines[row] ?? '';
    if (token === '\n') row += 1;
    else if (token === '\r' || command === 'G') column = 0;
    else if (command === 'K') lines[row] = count === '2' ? '' : line.slice(0, column);
    else if (command === 'A') row = Math.max(0, row - Number(count || 1));
    else if (command === 'B') row += Number(count || 1);
    else if (command === undefined) {
      lines[row] = line.slice(0, column).padEnd(column) + token + line.slice(column + 1);
      column += 1;
    }
  }
  return Array.from(lines, (line) => line ?? '').join('\n');
}
