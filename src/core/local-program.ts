import type { ChildProcess } from 'node:child_process';
import { Readable } from 'node:stream';
import type { Options, Result, ResultPromise } from 'execa';
import { startDeadline } from './deadline.ts';
import { findProgram } from './local-system.ts';
import { whyFailed } from './system-failure.ts';
import { scaled } from './timeout-factor.ts';

export type { ChildProcess };

export interface ProgramOptions {
  /** Before FLEET_TIMEOUT_FACTOR. */
  readonly timeoutMs: number;
  /** Replaces the environment of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** For stdin, which is empty without it. Pass secrets here, never as arguments. */
  readonly input?: string | AsyncIterable<Uint8Array>;
  /** Default 64 MiB. */
  readonly maxOutputBytes?: number;
}

/** Omits the command line and the output, which may contain secrets. execa's errors include both, so they never leave this file. */
export interface ProgramFailure {
  readonly kind: 'not-found' | 'not-started' | 'timeout' | 'output-limit' | 'exit';
  /** `exit code 2`, `signal SIGSEGV`, `permission denied`, `took longer than 60 s`. */
  readonly reason: string;
  readonly exitCode?: number;
}

export interface ProgramResult {
  readonly stdout: string;
  readonly stderr: string;
  /** Absent after exit code 0. */
  readonly failure?: ProgramFailure;
}

const defaultMaxOutputBytes = 64 * 1024 * 1024;

const notFound: ProgramFailure = { kind: 'not-found', reason: 'no such file or directory' };

/** Runs a program on the control node, without a shell. A failure is returned, not thrown. */
export async function runProgram(
  file: string,
  args: readonly string[],
  options: ProgramOptions,
): Promise<ProgramResult> {
  return (await start(file, args, options, false)).result;
}

/** Like `runProgram`, for callers that cannot wait for a promise. Nothing else runs in this process meanwhile. */
export function runProgramSync(
  file: string,
  args: readonly string[],
  { timeoutMs }: Pick<ProgramOptions, 'timeoutMs'>,
): ProgramResult {
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  const { stdout, stderr, status, signal, error } = spawnSync(file, args, {
    input: '',
    encoding: 'utf8',
    timeout: scaled(timeoutMs),
    killSignal: 'SIGKILL',
    maxBuffer: defaultMaxOutputBytes,
  });
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  const ended = { isMaxBuffer: code === 'ENOBUFS', code, cause: error, signal: signal ?? undefined };
  const failure =
    code === 'ETIMEDOUT'
      ? timedOut(timeoutMs)
      : failureOf({ ...ended, exitCode: status ?? undefined }, defaultMaxOutputBytes);
  return { stdout: stdout ?? '', stderr: stderr ?? '', failure };
}

function timedOut(timeoutMs: number): ProgramFailure {
  return { kind: 'timeout', reason: `took longer than ${scaled(timeoutMs) / 1000} s` };
}

/** Starts this Node again, with a channel for messages. Signals to the process group, such as Ctrl-C, do not reach it. */
export function startNodeChild(args: readonly string[], env: NodeJS.ProcessEnv): ChildProcess {
  // Not imported, because most runs start no program.
  const { spawn } = process.getBuiltinModule('node:child_process');
  const child = spawn(process.execPath, args, {
    env,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    detached: true,
    windowsHide: true,
  });
  // Without a listener, a failed start would end this process. The child is then not `connected`.
  return child.on('error', () => {});
}

/** Like `runProgram`, but yields stdout as it arrives. The program is killed if the caller stops reading. */
export async function* streamProgram(
  file: string,
  args: readonly string[],
  options: ProgramOptions,
): AsyncGenerator<Uint8Array, ProgramResult> {
  const { child, result } = await start(file, args, options, true);
  try {
    if (child !== undefined) yield* child.readable();
  } catch (error) {
    if ((await result).failure === undefined) throw error;
  } finally {
    child?.kill();
  }
  return result;
}

async function start(
  file: string,
  args: readonly string[],
  { timeoutMs, env = process.env, input = '', maxOutputBytes = defaultMaxOutputBytes }: ProgramOptions,
  isStreamed: boolean,
): Promise<{ readonly child?: ResultPromise; readonly result: Promise<ProgramResult> }> {
  // On Windows execa passes an unknown program to cmd.exe, whose exit code 1 looks like a failure of the program.
  if (process.platform === 'win32' && (await findProgram(file, env)) === undefined)
    return { result: Promise.resolve({ stdout: '', stderr: '', failure: notFound }) };
  // Most runs start no program, so they do not load execa.
  const { execa } = await import('execa');
  const options: Options = {
    env,
    extendEnv: false,
    buffer: { stdout: !isStreamed, stderr: true },
    maxBuffer: maxOutputBytes,
    stripFinalNewline: false,
    reject: false,
    // Docker's client catches SIGTERM, and may then exit with 0 or keep waiting.
    killSignal: 'SIGKILL',
    // Installs no signal handlers in the process that uses fleet.
    cleanup: false,
    // NODE_DEBUG=execa would print the output.
    verbose: 'none',
    // A password program may open a window.
    windowsHide: false,
  };
  const child = execa(file, args, options);
  // The program did not start. Killing it now would signal pid 0, which is the process group of fleet.
  if (child.pid === undefined) return { result: child.then((ended) => resultOf(ended, maxOutputBytes)) };
  const source = Readable.from(input, { objectMode: false }).on('error', () => child.kill());
  // A program may exit before it has read all its input.
  if (child.stdin !== null) source.pipe(child.stdin.on('error', () => source.destroy()));
  let timeout: ProgramFailure | undefined;
  // After its own `timeout` execa still waits for the pipes, which children of the program may keep open.
  const cancelDeadline = startDeadline(scaled(timeoutMs), () => {
    timeout = timedOut(timeoutMs);
    child.kill();
    child.stdout?.destroy();
    child.stderr?.destroy();
  });
  const result = child.then((ended): ProgramResult => {
    cancelDeadline();
    source.destroy();
    const result = resultOf(ended, maxOutputBytes);
    return { ...result, failure: timeout ?? result.failure };
  });
  return { child, result };
}

function resultOf(ended: Result, maxOutputBytes: number): ProgramResult {
  const { stdout = '', stderr = '' } = ended;
  return { stdout: String(stdout), stderr: String(stderr), failure: failureOf(ended, maxOutputBytes) };
}

function failureOf(
  {
    isMaxBuffer,
    code,
    cause,
    signal,
    exitCode,
  }: Pick<Result, 'isMaxBuffer' | 'code' | 'cause' | 'signal' | 'exitCode'>,
  maxOutputBytes: number,
): ProgramFailure | undefined {
  if (isMaxBuffer)
    return { kind: 'output-limit', reason: `printed more than ${maxOutputBytes / 2 ** 20} MiB` };
  if (signal !== undefined) return { kind: 'exit', reason: `signal ${signal}` };
  if (exitCode === 0) return undefined;
  if (exitCode !== undefined) return { kind: 'exit', reason: `exit code ${exitCode}`, exitCode };
  return code === 'ENOENT' ? notFound : { kind: 'not-started', reason: whyFailed(cause) };
}
