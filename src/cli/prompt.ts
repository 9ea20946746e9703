import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import type { PromptQuestion } from '../ansible/playbook/vars-prompt.ts';
import { usageError } from '../core/errors.ts';
import { Secret } from '../core/secrets/secret.ts';
import { oneLine } from '../core/wording.ts';
import { Interrupted } from '../k3s/operation/context.ts';
import { terminalColumns, wrapProse } from '../ui/wrap.ts';
import { changeWatchOf } from './change-watch.ts';
import { promptNeedsTerminal, stepFlagNeedsTerminal } from './error-codes.ts';

/** Whether there is a terminal to prompt on. Prompts go to stderr, so stdout may be redirected. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/** Reads one line; an empty one returns `preset`. @throws FleetError without a terminal, Interrupted on Ctrl-C */
export async function ask(question: string, preset?: string): Promise<string> {
  const answer = await readLine(
    promptOf(`${question}${preset === undefined ? '' : ` [${preset}]`}`),
    process.stderr,
  );
  return answer.trim() === '' && preset !== undefined ? preset : answer.trim();
}

/** Reads a line without echo. */
export async function askSecret(question: string): Promise<string> {
  process.stderr.write(promptOf(question));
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

function promptOf(question: string): string {
  return `${wrapProse(`${question}:`, terminalColumns(process.stderr))} `;
}

function readLine(prompt: string, output: NodeJS.WritableStream): Promise<string> {
  if (!canAsk()) {
    throw usageError(promptNeedsTerminal({ prompt }));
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

/** Asks whether a paused rollout continues. Ctrl-C counts as no, because no action is running. */
export function confirmContinue(question: string): Promise<boolean> {
  return confirm(oneLine(question)).catch((thrown: unknown) => {
    if (thrown instanceof Interrupted) return false;
    throw thrown;
  });
}

/** `--step`: asks before each step; answers are no, yes, and yes to all that follow. Hosts ask one after the other. */
export function stepByStep(
  aside: (ask: () => Promise<string>) => Promise<string>,
): (name: string) => Promise<boolean> {
  if (!canAsk()) {
    throw usageError(stepFlagNeedsTerminal());
  }
  let skipsQuestions = false;
  let last: Promise<unknown> = Promise.resolve();
  return (name) => {
    const answered = last.then(async () => {
      if (skipsQuestions) return true;
      const answer = await aside(() => ask(`Run ${oneLine(name)}? (N)o, (y)es, (c)ontinue to the end`));
      skipsQuestions = /^c/i.test(answer);
      return skipsQuestions || /^y/i.test(answer);
    });
    last = answered.catch(() => {});
    return answered;
  };
}

/** `vars_prompt`. Private answers are Secrets. */
export async function promptVariable(question: PromptQuestion): Promise<string | Secret> {
  if (!question.isPrivate) return ask(question.text, question.byDefault);
  for (;;) {
    const answer = await askSecret(question.text);
    if (!question.confirm || answer === (await askSecret(`${question.text} (again)`)))
      return new Secret(answer);
    process.stderr.write('The values do not match.\n');
  }
}

/** The confirmation prompt after a plan. */
export async function confirmChange(
  console: { note(text: string): void },
  question: string,
): Promise<boolean> {
  if (await confirm(`\n${question}`)) return true;
  changeWatchOf(console).declined();
  return false;
}
