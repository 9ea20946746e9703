import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { inject } from 'vitest';
import { quote } from '../../src/core/shell.ts';
import { EmulatedTerminal } from '../ui/emulated-terminal.ts';
import type { FleetCli } from './fleet-cli.ts';

/** What a command has printed before and after its question. */
export interface Dialogue {
  readonly code: number | null;
  readonly before: string;
  readonly after: string;
}

/**
 * Runs a command on a terminal, and answers its question.
 * @param answer gives the line to type; it may change the cluster first
 */
export function onTerminal(
  cli: FleetCli,
  args: readonly string[],
  answer: () => string | Promise<string>,
): Promise<Dialogue> {
  const command = [process.execPath, inject('fleetCommand'), ...args, '--inventory', cli.inventory];
  const child = spawn('script', ['-qec', command.map(quote).join(' '), '/dev/null'], {
    cwd: cli.folder,
    env: { PATH: process.env.PATH, HOME: cli.home, NO_COLOR: '1', CI: '1' },
  });
  let text = '';
  let asked: number | undefined;
  const plain = (part: string): string => stripVTControlCharacters(part).replaceAll('\r', '');
  return new Promise((resolve, reject) => {
    child.stdout.setEncoding('utf8').on('data', (more: string) => {
      text += more;
      if (asked !== undefined || !/\[y\/N\]|to continue:/.test(text)) return;
      asked = text.length;
      Promise.resolve(answer()).then((line) => child.stdin.write(`${line}\n`), reject);
    });
    child.on('error', reject);
    child.on('close', (code) =>
      resolve({ code, before: plain(text.slice(0, asked)), after: plain(text.slice(asked ?? text.length)) }),
    );
  });
}

/** What stays on an interactive terminal of 80 × 24 after a command. @param answer is typed at its question */
export async function onScreen(cli: FleetCli, args: readonly string[], answer = 'y'): Promise<string> {
  const command = [process.execPath, inject('fleetCommand'), ...args].map(quote).join(' ');
  const child = spawn('script', ['-qec', `stty cols 80 rows 24 && exec ${command}`, '/dev/null'], {
    cwd: cli.folder,
    env: { PATH: process.env.PATH, HOME: cli.home, TERM: 'xterm-256color' },
  });
  const terminal = new EmulatedTerminal();
  let isAnswered = false;
  child.stdout.setEncoding('utf8').on('data', (more: string) => {
    terminal.stream.write(more);
    if (isAnswered || !/\[y\/N\]:|continue:/.test(terminal.written)) return;
    isAnswered = true;
    child.stdin.write(`${answer}\n`);
  });
  await once(child, 'close');
  return (await terminal.unbrokenLines()).join('\n');
}
