import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { AbstractConnector } from 'ioredis';
import { dialOptions } from '../core/dial-options.ts';

/** The options of the client, with the defaults of ioredis. */
interface Options {
  readonly host: string;
  readonly port: number;
  readonly tls?: ConnectionOptions;
  readonly connectTimeout: number;
  readonly disconnectTimeout: number;
}

/** Opens the sockets of ioredis, whose built-in connector takes no socket options without TLS. */
export class RedisConnector extends AbstractConnector {
  readonly #options: Options;

  constructor(options: unknown) {
    super((options as Options).disconnectTimeout);
    this.#options = options as Options;
  }

  async connect(): Promise<Socket> {
    const { host, port, tls, connectTimeout } = this.#options;
    this.connecting = true;
    // A client that is closed at once must not dial. BullMQ recognizes that case by this message.
    await setImmediate();
    if (!this.connecting) throw new Error('Connection is closed.');
    const target = { host, port, ...dialOptions(connectTimeout) };
    this.stream = tls === undefined ? connect(target) : connectTls({ ...target, ...tls });
    return this.stream.once('error', (error) => {
      this.firstError = error;
    });
  }
}
