import { expect, it, vi } from 'vitest';
import { Console } from '../../src/cli/console.ts';
import { PullBoard } from '../../src/ui/pull-board.ts';

it('files that are still to come count for the remaining time of a pull, even if their size is unknown', () => {
  vi.stubEnv('CI', '');
  vi.stubEnv('TERM', 'xterm');
  const drawn: string[] = [];
  const err = { isTTY: true, columns: 200, write: (text: string) => drawn.push(text) };
  const terminal = { stdout: err, stderr: err, env: {} } as unknown as NodeJS.Process;
  const board = new PullBoard(new Console({ color: 'never', quiet: false }, terminal), false);
  for (const path of ['a', 'b', 'c'])
    board.show({ path, doneBytes: 0, totalBytes: undefined, state: 'waiting' });
  board.show({ path: 'a', doneBytes: 100_000, totalBytes: 200_000, state: 'loading' });
  board.end();
  vi.unstubAllEnvs();
  expect(drawn.join('')).toMatch(/^100 kB of about 600 kB, .* {2}a/);
});
