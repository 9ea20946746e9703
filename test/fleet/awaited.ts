/** Waits without polling: for the output of a program, for a file, and for a pipe that a test opens. */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, watch, writeSync } from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { onTestFinished } from 'vitest';

/**
 * Waits until the output of a program on one of its streams matches.
 * @throws with its output, if it ends earlier or cannot be started
 */
export function untilSaid(child: ChildProcess, stream: Readable, desired: RegExp): Promise<RegExpExecArray> {
  return new Promise((resolve, reject) => {
    let said = '';
    const listen = (chunk: Buffer): void => {
      said += chunk.toString();
      const found = desired.exec(said);
      if (found === null) return;
      stream.off('data', listen).resume();
      resolve(found);
    };
    stream.on('data', listen);
    child.once('error', reject);
    child.once('close', (code) =>
      reject(new Error(`${child.spawnfile} ended with ${code} before it said ${desired}: ${said}`)),
    );
  });
}

/** Waits until a program has ended, if it has not yet. Resolves with its exit status: null after a signal. */
export async function untilEnded(child: ChildProcess): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
  return child.exitCode;
}

/** Waits until a file exists. Its folder must exist already. */
export async function untilThere(file: string): Promise<void> {
  const watcher = watch(path.dirname(file));
  try {
    while (!existsSync(file)) await once(watcher, 'change');
  } finally {
    watcher.close();
  }
}

/**
 * Creates a named pipe that blocks a shell in `read -r _ < file`. Each `open()` lets one reader continue, whether it waits already or
 * comes later. At the end of the test all readers continue.
 */
export function doorAt(file: string): { open(): void } {
  execFileSync('mkfifo', [file]);
  // Opened for reading too: this call then does not block, and a later reader finds what was written.
  const pipe = openSync(file, 'r+');
  onTestFinished(() => closeSync(pipe));
  return { open: () => void writeSync(pipe, '\n') };
}
