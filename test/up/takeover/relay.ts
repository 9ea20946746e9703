/** A TCP relay on loopback to the sshd of one node, with which a test cuts one run off, or makes its link long. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Document } from 'yaml';
import type { FakeNode } from '../../fleet/nodes.ts';

/** `stall` holds all bytes back and delivers them later, as TCP does after a short outage. `drop` closes every connection. */
export type LinkState = 'open' | 'stall' | 'drop';

export class Relay {
  readonly #server: Server = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  readonly #held: (() => void)[] = [];
  #state: LinkState = 'open';

  /**
   * @param onConnected gets the client port that the node sees
   * @param delayMs in each direction
   */
  constructor(
    readonly node: FakeNode,
    private readonly onConnected: (clientPort: number) => void,
    private readonly delayMs = 0,
  ) {}

  /** @returns the port */
  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  /** Begins to listen, and makes the node's host in an inventory connect through it. */
  async enterInto(inventory: Document): Promise<void> {
    const { name, role, address } = this.node;
    inventory.setIn(['k3s_cluster', 'children', role, 'hosts', name], {
      ansible_host: address,
      ansible_port: await this.listen(),
      ansible_ssh_extra_args: `-o HostName=127.0.0.1 -o HostKeyAlias=${address}`,
    });
  }

  set(state: LinkState): void {
    this.#state = state;
    if (state === 'drop') for (const socket of this.#sockets) socket.destroy();
    if (state !== 'stall') for (const deliver of this.#held.splice(0)) deliver();
  }

  close(): void {
    this.set('drop');
    this.#server.close();
  }

  #accept(client: Socket): void {
    if (this.#state === 'drop') {
      client.destroy();
      return;
    }
    const sshd = connect({ host: this.node.address, port: this.node.port, noDelay: true });
    sshd.on('connect', () => this.onConnected(sshd.localPort ?? 0));
    this.#forward(client, sshd);
    this.#forward(sshd, client);
  }

  #forward(from: Socket, to: Socket): void {
    const send = (deliver: () => void): void => {
      if (this.#state === 'stall') this.#held.push(deliver);
      else if (this.delayMs > 0) setTimeout(deliver, this.delayMs);
      else deliver();
    };
    this.#sockets.add(from);
    from.on('data', (bytes) => send(() => to.write(bytes)));
    // `close` follows each error.
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      send(() => to.end());
    });
  }
}
