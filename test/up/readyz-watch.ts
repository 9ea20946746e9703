/** Records whether the servers of a cluster answer during an operation. */
import { type Agent, request } from 'node:https';
import type { FakeNode } from '../fleet/nodes.ts';
import { apiAccess } from './api-client.ts';

/** The answers of all servers to one simultaneous request. */
export interface Round {
  /** Those that said `ok`. */
  readonly ready: readonly string[];
  /** Servers with no listener on the API port: their k3s was not running. A server without a leader listens, but is not ready. */
  readonly away: readonly string[];
}

type Answer = 'ready' | 'not ready' | 'away';

/** Each request costs a TLS handshake, and a restart takes seconds. */
const everyMs = 250;
/** Long enough for a busy machine. A port without a listener is refused at once, whatever this says. */
const answerWithinMs = 5_000;

/** Requests /readyz from every server, with the admin's certificate, until it is stopped. */
export class ReadyzWatch {
  readonly rounds: Round[] = [];
  readonly #agent: Agent;
  readonly #servers: readonly FakeNode[];
  #isOver = false;
  readonly #asking: Promise<void>;

  private constructor(servers: readonly FakeNode[], agent: Agent) {
    this.#servers = servers;
    this.#agent = agent;
    this.#asking = this.#ask();
  }

  /** @param kubeconfig the file that fleet wrote, with only this cluster in it */
  static async start(servers: readonly FakeNode[], kubeconfig: string): Promise<ReadyzWatch> {
    const { agent } = await apiAccess(kubeconfig);
    return new ReadyzWatch(servers, agent);
  }

  /** The largest number of servers that were down at the same time. */
  get mostAway(): number {
    return Math.max(...this.rounds.map(({ away }) => away.length));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#asking;
    this.#agent.destroy();
  }

  async #ask(): Promise<void> {
    while (!this.#isOver) {
      const answers = await Promise.all(this.#servers.map((node) => this.#answerOf(node.address)));
      const names = (desired: Answer): string[] =>
        this.#servers.filter((_, index) => answers[index] === desired).map(({ name }) => name);
      this.rounds.push({ ready: names('ready'), away: names('away') });
      await new Promise((resolve) => setTimeout(resolve, everyMs));
    }
  }

  #answerOf(address: string): Promise<Answer> {
    return new Promise((resolve) => {
      let listens = false;
      const asked = request(
        { host: address, port: 6443, path: '/readyz', agent: this.#agent, timeout: answerWithinMs },
        (response) => {
          response.resume();
          resolve(response.statusCode === 200 ? 'ready' : 'not ready');
        },
      );
      asked.on('socket', (socket) =>
        socket.on('connect', () => {
          listens = true;
        }),
      );
      asked.on('timeout', () => asked.destroy());
      asked.on('error', () => resolve(listens ? 'not ready' : 'away'));
      asked.end();
    });
  }
}
