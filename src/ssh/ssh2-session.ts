import type { Client, ClientChannel } from 'ssh2';
import { FleetError } from '../core/errors.ts';
import type { Channel, ChannelEnd } from './channel.ts';
import { channelRefused } from './error-codes.ts';
import { connectionLost } from './errors.ts';

/**
 * Opens a session and runs a command in it.
 * @throws FleetError `CHANNEL_REFUSED` or `CONNECTION_LOST`.
 */
export function openSession(
  host: string,
  client: Client,
  command: string,
  options: { readonly pty?: boolean } = {},
): Promise<Channel> {
  return new Promise((resolve, reject) => {
    const pty = options.pty === true ? { term: 'dumb', cols: 500 } : false;
    try {
      client.exec(command, { pty }, (error, channel) => {
        if (error) reject(refused(host, error));
        else resolve(adapt(channel));
      });
    } catch (error) {
      reject(connectionLost(host, error as Error));
    }
  });
}

function adapt(channel: ClientChannel): Channel {
  let end: ChannelEnd = { lost: new Error('the channel closed without an exit status') };
  channel.on('exit', (code: number | null, signal?: string) => {
    end = code === null ? { signal } : { code };
  });
  // ssh2 emits no errors on channels, but they are streams: an error without a listener would end the process.
  channel.on('error', () => {});
  return {
    stdin: channel,
    stdout: channel,
    stderr: channel.stderr,
    ended: new Promise((resolve) => {
      channel.on('close', () => resolve(end));
    }),
    close: () => channel.close(),
  };
}

function refused(host: string, error: Error & { reason?: unknown }): FleetError {
  // When the socket closes, ssh2 gives `No response from server` to every channel that is being opened.
  if (/no response from server|not connected/i.test(error.message)) return connectionLost(host, error);
  return new FleetError({ ...channelRefused({ host, reason: error.message }), host, cause: error });
}
