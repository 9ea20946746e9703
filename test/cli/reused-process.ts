/**
 * Runs commands of the built fleet in the process of the previous command: see "One process for several commands" in test/README.md.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { inject } from 'vitest';
import { commandLoopFlag, endMarker } from './command-loop.ts';

export interface ProcessSettings {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

export interface CommandOutput {
  /** `null` for a process that was killed. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface LoopProcess {
  readonly settings: ProcessSettings;
  readonly child: ChildProcess;
  readonly exitCode: Promise<number | null>;
}

/** The process whose command has ended last. It ends when its channel closes, at the latest with this process. */
let idle: LoopProcess | undefined;

/** Starts a new process unless the idle one has the same settings. */
export async function runInReusedProcess(
  args: readonly string[],
  settings: ProcessSettings,
): Promise<CommandOutput> {
  const loop = takeIdle(settings) ?? startLoop(settings);
  loop.child.send([...args]);
  const [stdout, stderr] = await Promise.all([outputOf(loop.child.stdout), outputOf(loop.child.stderr)]);
  if (stdout.code !== undefined) {
    idle?.child.kill();
    idle = loop;
  }
  return { code: stdout.code ?? (await loop.exitCode), stdout: stdout.text, stderr: stderr.text };
}

function takeIdle(settings: ProcessSettings): LoopProcess | undefined {
  const loop = idle;
  if (!loop?.child.connected || !isDeepStrictEqual(loop.settings, settings)) return undefined;
  idle = undefined;
  return loop;
}

function startLoop(settings: ProcessSettings): LoopProcess {
  const child = fork(inject('fleetCommand'), [commandLoopFlag], {
    ...settings,
    execArgv: [],
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  return { settings, child, exitCode: once(child, 'exit').then(([code]) => code) };
}

/** The output of one command. The exit code is missing if the process has ended. */
function outputOf(stream: Readable | null): Promise<{ readonly text: string; readonly code?: number }> {
  return new Promise((resolve) => {
    let received = '';
    const onClose = (): void => resolve({ text: received });
    const onData = (chunk: string): void => {
      received += chunk;
      const [text = '', code] = received.split(endMarker);
      if (!code?.endsWith('\n')) return;
      stream?.off('data', onData).off('close', onClose);
      resolve({ text, code: Number(code) });
    };
    stream?.setEncoding('utf8').on('data', onData).on('close', onClose);
  });
}
