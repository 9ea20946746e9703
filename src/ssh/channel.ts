import type { Readable, Writable } from 'node:stream';

export interface ChannelEnd {
  /** The exit status; `undefined` if a signal killed the program or the connection was lost. */
  readonly code?: number;
  /** e.g. `SIGKILL`. */
  readonly signal?: string;
  /** Why there is neither status nor signal. */
  readonly lost?: Error;
}

/** A running program on a host, with its three streams. The only primitive that a transport must provide. */
export interface Channel {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Empty if a terminal was requested, which has one output only. */
  readonly stderr: Readable;
  /** Resolves when the program has ended and both outputs were read to their end; never rejects. */
  readonly ended: Promise<ChannelEnd>;
  /** Closes the channel without waiting. The program may run on until it next writes. */
  close(): void;
}

/** Starts programs on one host. */
export interface ChannelOpener {
  /** The inventory name, for errors. */
  readonly host: string;
  /** The user that programs run as without `Become`. */
  readonly loginUser: string;
  /**
   * Starts a command line in the login user's shell. Resolves as soon as stdin can be written.
   * @throws FleetError `CHANNEL_REFUSED` or `CONNECTION_LOST`.
   */
  open(command: string, options?: { readonly pty?: boolean }): Promise<Channel>;
}
