import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startDeadline } from '../core/deadline.ts';
import { FleetError } from '../core/errors.ts';
import { removeAtExit } from '../core/remove-at-exit.ts';
import { quote } from '../core/shell.ts';
import type { Channel } from './channel.ts';
import { ChannelConnection } from './channel-connection.ts';
import {
  algorithmsUnsupported,
  authFailed,
  connectionDropped,
  connectTimedOut,
  destinationOf,
  socketError,
} from './connect-errors.ts';
import type { Notice } from './connection.ts';
import {
  hostKeyAcceptedByOpenssh,
  hostKeyChangedForOpenssh,
  hostKeyRevokedForOpenssh,
  hostKeyUnknownToOpenssh,
  opensshFailed,
  sshClientMissing,
} from './error-codes.ts';
import { commandAborted, connectionLost } from './errors.ts';
import { spawnChannel } from './local-connection.ts';
import { withoutConflictingArgs } from './ssh-args.ts';
import type { Target } from './target.ts';

/** ssh's exit status if ssh itself fails, not the command. */
const SSH_FAILED = 255;
const STDERR_LIMIT = 8192;
/** If the master ends within this time after a client's status 255, it was the cause. */
const MASTER_GRACE_MS = 1000;

/**
 * One host over the system's ssh: a master process (ControlMaster) that is logged in, and for each channel a client process that uses
 * the master's private socket. Slower than ssh2 by a process per channel, but it supports every feature of the user's ssh.
 */
export class OpensshConnection extends ChannelConnection {
  readonly host: string;
  readonly loginUser: string;
  readonly closed: Promise<Error | undefined>;
  #closing = false;
  #gone = false;

  private constructor(
    target: Target,
    private readonly socket: string,
    private readonly master: Master,
  ) {
    super();
    this.host = target.name;
    this.loginUser = target.user;
    this.closed = master.ended.then((stderrText) => {
      this.#gone = true;
      return this.#closing
        ? undefined
        : connectionLost(this.host, new Error(stderrText.trim() || 'ssh ended'));
    });
  }

  /** @throws FleetError with the codes of the ssh2 transport, derived from ssh's messages; `SSH_CLIENT_MISSING` without an ssh. */
  static async open(
    target: Target,
    announce: (notice: Notice) => void,
    signal?: AbortSignal,
  ): Promise<OpensshConnection> {
    // A socket's path has at most about 100 bytes, and ssh appends a random suffix, so the directory's name is short.
    const dir = mkdtempSync(join(tmpdir(), 'fl-'));
    const socket = join(dir, 's');
    try {
      const master = await startMaster(target, dir, socket, signal);
      for (const line of master.stderrText().split('\n')) {
        if (/^Warning: Permanently added/.test(line)) {
          announce({ ...hostKeyAcceptedByOpenssh({ output: line.trim() }), host: target.name });
        }
      }
      master.ended.then(() => rmSync(dir, { recursive: true, force: true }));
      return new OpensshConnection(target, socket, master);
    } catch (error) {
      rmSync(dir, { recursive: true, force: true });
      throw error;
    }
  }

  async open(command: string, options: { readonly pty?: boolean } = {}): Promise<Channel> {
    if (this.#gone || this.#closing) throw connectionLost(this.host);
    const channel = spawnChannel(
      this.host,
      'ssh',
      [
        '-S',
        this.socket,
        '-oControlMaster=no',
        '-oBatchMode=yes',
        // If the master cannot open the session, ssh would connect to a host named `fleet`.
        '-oProxyCommand=false',
        // On a terminal `~` at the beginning of a line, or of a password, would be a command for ssh.
        '-oEscapeChar=none',
        '-F',
        'none',
        options.pty === true ? '-tt' : '-T',
        '--',
        'fleet',
        command,
      ],
      { lostStatus: SSH_FAILED },
    );
    // A command may also end with 255. The connection is lost only if the master has ended.
    const ended = channel.ended.then(async (end) => {
      if (end.lost === undefined || end.lost instanceof FleetError) return end;
      // The client may end a moment before its master.
      await Promise.race([this.closed, new Promise((resolve) => setTimeout(resolve, MASTER_GRACE_MS))]);
      return this.#gone ? end : { code: SSH_FAILED };
    });
    return { ...channel, ended };
  }

  async close(): Promise<void> {
    this.#closing = true;
    this.master.stop();
    await this.closed;
  }
}

interface Master {
  /** Resolves with the master's stderr when it exits. */
  readonly ended: Promise<string>;
  stderrText(): string;
  stop(): void;
}

function startMaster(
  target: Target,
  dir: string,
  socket: string,
  signal: AbortSignal | undefined,
): Promise<Master> {
  const forgetSecret = removeAtExit(join(dir, 'secret'));
  const askPassEnv = target.password === undefined ? undefined : askPass(dir, target.password.reveal());
  const child = spawn(
    'ssh',
    [
      '-N',
      // ssh uses the first mention of an option, so fleet's come before those of the inventory and of the config.
      '-oControlMaster=yes',
      `-oControlPath=${escapeTokens(socket)}`,
      '-oControlPersist=no',
      // Runs after login, when the socket exists: from then on channels can be opened.
      '-oPermitLocalCommand=yes',
      '-oLocalCommand=echo ready',
      '-oRemoteCommand=none',
      '-oRequestTTY=no',
      // ssh's messages are the only source for why a login failed.
      '-oLogLevel=INFO',
      `-oBatchMode=${askPassEnv === undefined ? 'yes' : 'no'}`,
      '-oNumberOfPasswordPrompts=1',
      // These values were resolved from the inventory and the config, in this order.
      `-oStrictHostKeyChecking=${target.hostKeyMode}`,
      `-oUserKnownHostsFile=${target.userKnownHostsFiles.map((file) => `"${escapeTokens(file)}"`).join(' ')}`,
      `-oConnectTimeout=${Math.max(1, Math.ceil(target.connectTimeoutMs / 1000))}`,
      `-oServerAliveInterval=${Math.ceil(target.keepaliveIntervalMs / 1000)}`,
      `-oServerAliveCountMax=${target.keepaliveCountMax}`,
      // Not `-i`, which leaves out keys that have only a public key file.
      ...(target.hasExplicitIdentities
        ? target.identityFiles.map((file) => `-oIdentityFile="${escapeTokens(file)}"`)
        : []),
      '-p',
      String(target.port),
      '-l',
      target.user,
      ...withoutConflictingArgs(target.sshArgs),
      '--',
      target.alias,
    ],
    {
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
      env: { ...process.env, ...askPassEnv, LC_ALL: 'C' },
    },
  );
  endWithThisProcess(child, dir);
  let stderrText = '';
  child.stderr.on('data', (chunk: Buffer) => {
    if (stderrText.length < STDERR_LIMIT) stderrText += chunk.toString('utf8');
  });
  const ended = new Promise<string>((resolve) => {
    child.on('close', () => resolve(stderrText));
    child.on('error', () => resolve(stderrText));
  });
  return new Promise((resolve, reject) => {
    const cancelDeadline = startDeadline(target.connectTimeoutMs, () =>
      fail(connectTimedOut(target, 'openssh')),
    );
    const onAbort = () => fail(commandAborted(target.name));
    const settle = () => {
      cancelDeadline();
      signal?.removeEventListener('abort', onAbort);
      rmSync(join(dir, 'secret'), { force: true });
      forgetSecret();
    };
    const fail = (problem: FleetError) => {
      settle();
      child.kill('SIGTERM');
      reject(problem);
    };
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted === true) onAbort();
    child.on('error', (error: NodeJS.ErrnoException) => {
      fail(
        new FleetError({
          ...sshClientMissing({ host: target.name, reason: error.message }),
          host: target.name,
        }),
      );
    });
    ended.then((text) => fail(errorFrom(target, text)));
    child.stdout.once('data', () => {
      settle();
      resolve({ ended, stderrText: () => stderrText, stop: () => child.kill('SIGTERM') });
    });
  });
}

/** A master gets no signal from the terminal, and would stay logged in after fleet was killed. A shell waits for the end of its stdin. */
function endWithThisProcess(master: ChildProcess, dir: string): void {
  if (master.pid === undefined) return;
  const watcher = spawn('/bin/sh', ['-c', 'read -r _; kill "$0"; rm -rf "$1"', String(master.pid), dir], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  watcher.on('error', () => {});
  master.once('exit', () => watcher.kill('SIGKILL'));
}

/** Escapes `%` in a path, for an option in which ssh expands tokens. */
function escapeTokens(path: string): string {
  return path.replaceAll('%', '%%');
}

/** ssh reads a password only from a terminal or from this program, which prints a file of mode 0600 that is deleted after login. */
function askPass(dir: string, password: string): Record<string, string> {
  const secret = join(dir, 'secret');
  const program = join(dir, 'ask');
  writeFileSync(secret, `${password}\n`, { mode: 0o600 });
  writeFileSync(program, `#!/bin/sh\nexec cat ${quote(secret)}\n`, { mode: 0o700 });
  chmodSync(program, 0o700);
  return { SSH_ASKPASS: program, SSH_ASKPASS_REQUIRE: 'force', DISPLAY: process.env.DISPLAY ?? ':0' };
}

function errorFrom(target: Target, text: string): FleetError {
  const cause = new Error(text.trim());
  const host = target.name;
  if (/REMOTE HOST IDENTIFICATION HAS CHANGED|Offending .*key/.test(text)) {
    const match = /Offending .* in (.*):(\d+)/.exec(text);
    const removeCommand = /ssh-keygen -f .*/.exec(text)?.[0]?.trim() ?? `ssh-keygen -R ${target.alias}`;
    const where = match === null ? undefined : { file: match[1] ?? '', line: Number(match[2]) };
    return new FleetError({
      ...hostKeyChangedForOpenssh({ host, entry: where, removeCommand }),
      host,
      where,
      cause,
    });
  }
  if (/REVOKED HOST KEY|marked as revoked/i.test(text)) {
    return new FleetError({ ...hostKeyRevokedForOpenssh({ host }), host, cause });
  }
  if (/Host key verification failed|No .* host key is known/i.test(text)) {
    return new FleetError({ ...hostKeyUnknownToOpenssh({ host }), host, cause });
  }
  if (/Permission denied|Too many authentication failures/i.test(text)) {
    return authFailed(target, { tried: [{ kind: 'openssh', output: text }] }, cause);
  }
  if (/Could not resolve hostname/i.test(text))
    return socketError(target, Object.assign(cause, { code: 'ENOTFOUND' }));
  if (/Connection refused/i.test(text))
    return socketError(target, Object.assign(cause, { code: 'ECONNREFUSED' }));
  if (/timed out/i.test(text)) return connectTimedOut(target, 'dial');
  if (/No route to host/i.test(text))
    return socketError(target, Object.assign(cause, { code: 'EHOSTUNREACH' }));
  if (/Network is unreachable/i.test(text))
    return socketError(target, Object.assign(cause, { code: 'ENETUNREACH' }));
  if (/Host is down/i.test(text)) return socketError(target, Object.assign(cause, { code: 'EHOSTDOWN' }));
  if (/no matching .* found/i.test(text)) return algorithmsUnsupported(target, cause);
  if (/kex_exchange_identification|Connection (closed|reset) by/i.test(text))
    return connectionDropped(target, cause);
  return new FleetError({ ...opensshFailed({ ...destinationOf(target), output: text }), host, cause });
}
