import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { isIP, isIPv6 } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { startDeadline } from '../core/deadline.ts';
import { deferred } from '../core/deferred.ts';
import type { ShellScript } from '../core/shell.ts';
import { scaled } from '../core/timeout-factor.ts';
import type { Answer, RunOptions } from '../ssh/connection.ts';
import { ApiFailure } from './api-failure.ts';
import { type Credentials, credentialsIn } from './credentials.ts';
import { filesIn, noKubeconfig, relayScript } from './relay-script.ts';

/** Runs a script on a channel of its own. */
export type RunOnNode = (script: ShellScript, options: Omit<RunOptions, 'become'>) => Promise<Answer>;

/** A relay that gets this old is replaced at its next use. */
const lifetimeMs = 4 * 3600_000;
const handshakeDeadlineMs = 10_000;
/** Above the window of an SSH channel, so that HTTP/2 does not limit a distant link. */
const windowBytes = 4 * 1024 * 1024;

/** One HTTP/2 connection to the API of a node, through one SSH channel. */
export class Relay {
  /** Rejects with an `ApiFailure`, or with the `FleetError` of SSH. */
  readonly session: Promise<ClientHttp2Session>;
  /** Resolves when the channel has ended, with the error for the requests that it has cut off. */
  readonly ended: Promise<Error>;
  /** The common name in the node's certificate, once `session` has resolved. */
  userName = '';
  #isUsable = true;
  #address = '';
  #socket: Duplex | undefined;
  #session: ClientHttp2Session | undefined;
  readonly #toNode = new PassThrough();

  constructor(run: RunOnNode, kubeconfig: string) {
    const files = deferred<ReadonlyMap<string, string>>();
    let printed = '';
    const onStdout = (chunk: Buffer): void => {
      if (this.#socket !== undefined) return void this.#socket.push(chunk);
      printed += chunk.toString('latin1');
      const all = filesIn(printed);
      if (all !== undefined) files.resolve(all);
    };
    this.ended = run(relayScript(kubeconfig), { deadlineMs: lifetimeMs, stdin: this.#toNode, onStdout })
      .then((answer): Error => new ApiFailure(this.#whyEnded(answer), { relay: answer }))
      .catch((error: Error) => error)
      .finally(() => this.close());
    const connected = files.promise.then((all) => this.#connect(credentialsIn(all, kubeconfig)));
    this.session = Promise.race([connected, this.ended.then((error) => Promise.reject(error))]);
    this.session.catch(() => this.close());
  }

  /** False after the API has announced its end: requests that are on their way may still get their answers. */
  get isUsable(): boolean {
    return this.#isUsable && this.#session?.closed !== true;
  }

  /** The end of its input ends the relay on the node. */
  close(): void {
    this.#isUsable = false;
    // Without an error, Node would end half an answer like a whole one.
    this.#session?.destroy(new Error('the connection has ended'));
    this.#socket?.destroy();
    this.#toNode.end();
  }

  async #connect({ host, port, ...pem }: Credentials): Promise<ClientHttp2Session> {
    this.#address = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
    const toNode = this.#toNode;
    const send = (bytes: Buffer | string): unknown => toNode.writable && toNode.write(bytes);
    send(`${host} ${port}\n`);
    this.#socket = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _encoding, done) => {
        send(chunk);
        done();
      },
    });
    const tls = await this.#secured(this.#socket, host, pem);
    const session = connectHttp2(`https://${this.#address}`, {
      createConnection: () => tls,
      settings: { initialWindowSize: windowBytes },
      // In MB. With the default of 10, three lists that arrive together would end the session.
      maxSessionMemory: 256,
    });
    this.#session = session;
    this.userName = /^CN=(.*)/m.exec(new X509Certificate(pem.cert).subject)?.[1] ?? '';
    session.on('error', () => {}).on('close', () => this.close());
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(windowBytes));
    return session;
  }

  async #secured(socket: Duplex, host: string, pem: Omit<Credentials, 'host' | 'port'>): Promise<TLSSocket> {
    const late = new AbortController();
    const cancelDeadline = startDeadline(scaled(handshakeDeadlineMs), () => late.abort());
    void this.ended.then(cancelDeadline);
    try {
      const servername = isIP(host) === 0 ? host : undefined;
      const options = { socket, host, servername, ALPNProtocols: ['h2'], rejectUnauthorized: false };
      const tls = connectTls({ ...options, ...pem }).on('error', () => {});
      await once(tls, 'secureConnect', { signal: late.signal });
      if (!isOwnServer(tls, pem.ca))
        throw new Error(`its certificate is refused (${tls.authorizationError})`);
      return tls;
    } catch (error) {
      // The relay has the better reason.
      if (!this.#isUsable) throw await this.ended;
      const reason = late.signal.aborted ? 'no TLS handshake in time' : (error as Error).message.trim();
      throw new ApiFailure(`cannot connect to the API at ${this.#address}: ${reason}`);
    } finally {
      cancelDeadline();
    }
  }

  #whyEnded({ code, stderr }: Answer): string {
    if (code === noKubeconfig) return 'k3s has not started yet';
    if (/refused/i.test(stderr)) return `the connection to the API at ${this.#address} was refused`;
    const said = stderr.trim().split('\n').at(-1);
    if (this.#address === '')
      return `the credentials for the API cannot be read: ${said || `exit status ${code}`}`;
    return `the connection to the API at ${this.#address} has ended or was refused${said ? ` (${said})` : ''}`;
  }
}

/**
 * Dates do not count, because the clocks of the node and the control node may differ by years. OpenSSL reports only the last of its
 * errors, so the signature is checked again then.
 */
function isOwnServer(tls: TLSSocket, authorities: string): boolean {
  if (tls.authorized) return true;
  if (!['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'].includes(String(tls.authorizationError))) return false;
  const own = tls.getPeerX509Certificate();
  return (authorities.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).some((pem) =>
    own?.verify(new X509Certificate(pem).publicKey),
  );
}
