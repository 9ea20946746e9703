import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { usageError } from '../core/errors.ts';
import { Interrupted } from '../k3s/operation/context.ts';

/** Whether there is a terminal to ask on. Questions go to stderr, so stdout may be redirected. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/** Reads one line; Enter alone gives the preset. @throws FleetError without a terminal, Interrupted on Ctrl-C */
export async function ask(question: string, preset?: string): Promise<string> {
  const answer = await readLine(`${question}${preset === undefined ? '' : ` [${preset}]`}: `, process.stderr);
  return answer.trim() === '' && preset !== undefined ? preset : answer.trim();
}

/** Reads a line without echo. */
export async function askSecret(question: string): Promise<string> {
  process.stderr.write(`${question}: `);
  // readline echoes to its output, so it gets one that discards everything.
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  try {
    return await readLine('', nowhere);
  } finally {
    process.stderr.write('\n');
  }
}

/** A yes-or-no question; any other answer counts as no. */
export async function confirm(question: string): Promise<boolean> {
  return /^y(es)?$/i.test(await ask(`${question} [y/N]`));
}

function readLine(prompt: string, output: NodeJS.WritableStream): Promise<string> {
  if (!canAsk()) {
    throw usageError({
      code: 'NOBODY_TO_ASK',
      message: `there is no terminal to ask on${prompt === '' ? '' : `: ${prompt.trim()}`}`,
      fix: 'Give the answer by a flag.',
    });
  }
  const lines = createInterface({ input: process.stdin, output, terminal: true });
  return new Promise((resolve, reject) => {
    lines.on('SIGINT', () => {
      lines.close();
      reject(new Interrupted());
    });
    lines.on('close', () => reject(new Interrupted()));
    lines.question(prompt, (answer) => {
      resolve(answer);
      lines.close();
    });
  });
}
