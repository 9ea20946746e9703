import type { Readable, Writable } from 'node:stream';
import { startDeadline } from '../core/deadline.ts';
import { deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import { quote } from '../core/shell.ts';
import { scaled } from '../core/timeout-factor.ts';
import { becomeCommand } from './become-command.ts';
import { becomeError, maskPassword } from './become-errors.ts';
import type { Channel, ChannelEnd, ChannelOpener } from './channel.ts';
import type { Become } from './connection.ts';
import { loginShellHangs } from './error-codes.ts';
import { connectionLost, noShell } from './errors.ts';
import { FrameSplitter, newNonce } from './frames.ts';
import { PasswordPrompt } from './password-prompt.ts';
import { SudoPrompt, withoutPromptText } from './sudo-prompt.ts';
import { openThroughTerminal } from './terminal-password.ts';

/** How much login output (banners, sudo messages) is kept to explain a failed start. */
const NOISE_LIMIT_BYTES = 4096;

/** Timeout for the login shell and sudo, which may wait for a directory service or a second factor. */
const START_DEADLINE_MS = 60_000;

/** A POSIX `sh` that runs on a host as the login or become user. */
export interface Program {
  /** May be written at once, unless `waitsForPassword`: then only after `started`. */
  readonly stdin: Writable;
  /** Resolves with the process id of the `sh`; rejects with a FleetError if it cannot start (become refused, no shell). */
  readonly started: Promise<number>;
  readonly ended: Promise<ChannelEnd>;
  /** Whether sudo or su reads stdin until the program has started. */
  readonly waitsForPassword: boolean;
  close(): void;
}

export interface ProgramOptions {
  readonly become: Become | undefined;
  /** POSIX sh that the program runs after its hello. Must not contain a secret, because it is in argv. */
  readonly body: string;
  readonly onStdout: (bytes: Buffer) => unknown;
  readonly onStderr: (bytes: Buffer) => void;
}

/**
 * Starts `sh` with `body` as the login or become user. It first prints a hello with a nonce, which separates its output from login
 * shells and banners. A password goes through stdin (sudo) or a separate terminal (doas, su), never through argv.
 * @throws FleetError when the channel cannot be opened.
 */
export async function startProgram(opener: ChannelOpener, options: ProgramOptions): Promise<Program> {
  const nonce = newNonce();
  // In two halves, so that a login shell with `set -x` or an error that quotes the command does not look like the hello.
  const halves = `${nonce.slice(0, 16)} ${nonce.slice(16)}`;
  const hello = `printf "%s%s hello\\n" ${halves} >&2; printf "%s%s hello %s\\n" ${halves} "$$"; ${options.body}`;
  const become = options.become?.user === opener.loginUser ? undefined : options.become;
  const hasPassword = become?.password !== undefined;
  const prompt = hasPassword && become.method === 'sudo' ? newNonce() : undefined;
  const channel =
    hasPassword && prompt === undefined
      ? await openThroughTerminal(opener, become, hello)
      : await opener.open(
          become === undefined ? `exec sh -c ${quote(hello)}` : becomeCommand(become, hello, prompt),
        );
  return attach(opener, channel, { ...options, become }, nonce, prompt);
}

/** @param prompt sudo's password prompt */
function attach(
  opener: ChannelOpener,
  channel: Channel,
  options: ProgramOptions,
  nonce: string,
  prompt: string | undefined,
): Program {
  let noise = '';
  let prompts = 0;
  let failure: FleetError | undefined;
  const { promise: started, resolve: resolveStarted, reject: rejectStarted } = deferred<number>();
  // A program that is closed before it started must not end the process by an unhandled rejection.
  started.catch(() => {});

  const fail = (error: FleetError) => {
    failure ??= error;
    rejectStarted(failure);
    channel.close();
  };
  const startupOutput = () =>
    maskPassword(prompt === undefined ? noise : withoutPromptText(noise, prompt), options.become);
  const cancelDeadline = startDeadline(scaled(START_DEADLINE_MS), () => {
    stdout.flush();
    stderr.flush();
    fail(loginHangs(opener, options.become, startupOutput()));
  });
  started.then(cancelDeadline, cancelDeadline);
  const sendPassword = () => {
    prompts += 1;
    // A second prompt means that the password was wrong.
    if (prompts === 1) channel.stdin.write(`${options.become?.password?.reveal() ?? ''}\n`);
    else fail(becomeError(opener, options.become, 'wrong-password', startupOutput()));
  };
  const sudoPrompt = prompt === undefined ? undefined : new SudoPrompt(prompt, sendPassword);
  const suPrompt = new PasswordPrompt(() => {
    // Without a terminal su asks on its stderr and would read the first script as the password.
    if (options.become?.method === 'su' && options.become.password === undefined)
      fail(becomeError(opener, options.become, 'asked', startupOutput()));
  });
  const stopAnswering = () => {
    sudoPrompt?.stop();
    suPrompt.stop();
  };
  started.then(stopAnswering, stopAnswering);
  const feed = (bytes: Buffer) => {
    if (noise.length < NOISE_LIMIT_BYTES) noise += bytes.toString('utf8').slice(0, NOISE_LIMIT_BYTES);
    suPrompt.feed(bytes);
  };

  let stdoutOpen = false;
  let stderrOpen = false;
  const stdout = new FrameSplitter(nonce, {
    data: (bytes) => {
      if (stdoutOpen) options.onStdout(bytes);
      else feed(bytes);
    },
    frame: ([word, pid]) => {
      if (stdoutOpen || word !== 'hello' || pid === undefined) return;
      stdoutOpen = true;
      resolveStarted(Number.parseInt(pid, 10));
    },
  });
  const stderr = new FrameSplitter(nonce, {
    data: (bytes) => {
      if (stderrOpen) options.onStderr(bytes);
      else feed(bytes);
    },
    frame: () => {
      stderrOpen = true;
    },
  });
  // After the hello a stream is no longer searched, so its splitter must hold nothing back.
  pipeUntil(
    channel.stdout,
    (bytes) => {
      stdout.push(bytes);
      if (stdoutOpen) stdout.flush();
    },
    options.onStdout,
    () => stdoutOpen,
  );
  pipeUntil(
    channel.stderr,
    (bytes) => {
      stderr.push(bytes);
      if (stderrOpen) stderr.flush();
      if (!stdoutOpen && !stderrOpen) sudoPrompt?.feed(bytes);
    },
    options.onStderr,
    () => stderrOpen,
  );
  channel.stdin.on('error', () => {});

  const ended = channel.ended.then((end) => {
    if (!stdoutOpen) {
      const text = startupOutput();
      failure ??=
        end.lost !== undefined
          ? connectionLost(opener.host, end.lost)
          : options.become === undefined || isLoginRefused(end, text)
            ? noShell(opener, end, text)
            : becomeError(opener, options.become, 'refused', text);
      rejectStarted(failure);
    }
    return end;
  });

  return {
    stdin: channel.stdin,
    started,
    ended,
    waitsForPassword: prompt !== undefined || options.become?.method === 'su',
    close: () => channel.close(),
  };
}

/** Passes a stream to `search` until the hello is found, then directly on: a download may have gigabytes. */
function pipeUntil(
  stream: Readable,
  search: (bytes: Buffer) => void,
  direct: (bytes: Buffer) => unknown,
  found: () => boolean,
): void {
  stream.on('data', (bytes: Buffer) => {
    if (!found()) return search(bytes);
    const consumed = direct(bytes);
    if (!(consumed instanceof Promise)) return;
    stream.pause();
    void consumed.then(() => stream.resume());
  });
  // `carrierDirectory` pauses the stream, and adding a listener does not resume a paused one.
  stream.resume();
}

function loginHangs(
  { host, loginUser }: ChannelOpener,
  become: Become | undefined,
  output: string,
): FleetError {
  const timeoutMs = scaled(START_DEADLINE_MS);
  return new FleetError({
    ...loginShellHangs({ host, loginUser, method: become?.method, timeoutMs, output }),
    host,
  });
}

/** Whether the login shell refused before sudo ran: `nologin` prints a message, `false` nothing; sudo, doas and su always print one. */
function isLoginRefused(end: ChannelEnd, text: string): boolean {
  return end.signal === undefined && /^\s*$|account is (?:currently )?not available/.test(text);
}
