import { kept } from '../../core/once-per.ts';
import type { OpenConnection } from '../../engine/hosts/sessions.ts';
import type { Connection } from '../../ssh/connection.ts';

/** Lets operations that run at the same time, with the same settings, log in to each host once. */
export class SharedLogins {
  readonly #connections = new Map<string, Promise<Connection>>();

  /** Its connections stay open until `close`. */
  through(open: OpenConnection): OpenConnection {
    const connect = async (host: string): Promise<Connection> => {
      const connection = await kept(this.#connections, host, () => this.#logIn(open, host));
      return {
        host,
        loginUser: connection.loginUser,
        run: (script, options) => connection.run(script, options),
        openShell: (become) => connection.openShell(become),
        closed: connection.closed,
        close: async () => {},
      };
    };
    return { ...open, connect };
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#connections.values()].map(async (opening) => (await opening).close()));
  }

  #logIn(open: OpenConnection, host: string): Promise<Connection> {
    const opening = open.connect(host);
    const forget = (): void => void this.#connections.delete(host);
    opening.then(({ closed }) => closed.then(forget), forget);
    return opening;
  }
}
