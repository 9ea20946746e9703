import { spawn } from 'node:child_process';
import { deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import { userName } from '../core/local-system.ts';
import type { Channel, ChannelEnd } from './channel.ts';
import { ChannelConnection } from './channel-connection.ts';
import { terminalStart } from './control-node.ts';
import { channelProgramNotStarted } from './error-codes.ts';

/** `ansible_connection: local`: runs commands on the control node, as child processes. */
export class LocalConnection extends ChannelConnection {
  readonly loginUser = userName();
  readonly #end = deferred<Error | undefined>();
  readonly closed = this.#end.promise;
  readonly #open = new Set<Channel>();

  constructor(readonly host: string) {
    super();
  }

  async open(command: string, options: { readonly pty?: boolean } = {}): Promise<Channel> {
    const { file, args } =
      options.pty === true ? terminalStart(command) : { file: '/bin/sh', args: ['-c', command] };
    const channel = spawnChannel(this.host, file, args);
    this.#open.add(channel);
    channel.ended.then(() => this.#open.delete(channel));
    return channel;
  }

  async close(): Promise<void> {
    for (const channel of this.#open) channel.close();
    this.#end.resolve(undefined);
  }
}

/** A child process as a channel. `lostStatus` is the exit status, such as ssh's 255, that means a lost connection. */
export function spawnChannel(
  host: string,
  file: string,
  args: readonly string[],
  options: { readonly lostStatus?: number; readonly env?: NodeJS.ProcessEnv } = {},
): Channel {
  const child = spawn(file, args, {
    stdio: ['pipe', 'pipe', 'pipe'],
    // In a separate process group, so that Ctrl-C on the terminal reaches only fleet.
    detached: true,
    env: options.env,
  });
  child.stdin.on('error', () => {});
  const ended = new Promise<ChannelEnd>((resolve) => {
    child.on('error', (error) =>
      resolve({
        lost: new FleetError({ ...channelProgramNotStarted({ program: file, reason: error.message }), host }),
      }),
    );
    child.on('close', (code, signal) => {
      if (code !== null && code === options.lostStatus)
        resolve({ lost: new Error(`${file} ended with status ${code}`) });
      else if (code !== null) resolve({ code });
      else resolve(signal === null ? {} : { signal });
    });
  });
  return {
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    ended,
    close: () => {
      child.stdin.destroy();
      child.stdout.destroy();
      child.stderr.destroy();
      child.kill('SIGHUP');
    },
  };
}
