import { Socket } from 'node:net';

/**
 * A socket that sends the writes of one tick together. ssh2 writes the length, the content and the tag of each packet separately; without
 * Nagle's algorithm each would be a system call and a TCP segment.
 */
export class GatheringSocket extends Socket {
  /** A stream keeps further writes until this one is done, and then passes them all to `_writev`. */
  override _write(chunk: Buffer, encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    super._write(chunk, encoding, (error) => process.nextTick(done, error));
  }
}
