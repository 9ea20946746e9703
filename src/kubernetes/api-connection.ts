import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { startDeadline } from '../core/deadline.ts';
import { scaled } from '../core/timeout-factor.ts';
import { ApiFailure, refusalOf } from './api-failure.ts';
import { Relay, type RunOnNode } from './relay.ts';

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly accept?: string | undefined;
  readonly contentType?: string | undefined;
  readonly body?: string | undefined;
  /** Default: 10 s. */
  readonly deadlineMs?: number | undefined;
}

interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

const defaultDeadlineMs = 10_000;
/** A relay needs one round trip to end. */
const closeDeadlineMs = 2000;

/** Sends requests to the API of one node. It connects when needed, with the credentials that the node has then. */
export class ApiConnection {
  #relay: Relay | undefined;
  /** The `Date` of the last response in Unix time: the clock by which the objects are dated. */
  nowS = 0;

  constructor(
    private readonly run: RunOnNode,
    private readonly kubeconfig: string,
  ) {}

  /** @returns the body @throws ApiFailure unless the status is a success; FleetError if SSH fails */
  async send(request: HttpRequest): Promise<string> {
    const deadlineMs = scaled(request.deadlineMs ?? defaultDeadlineMs);
    for (let waitedMs = 0; ; ) {
      const { status, headers, text } = await this.#exchange(request, deadlineMs - waitedMs);
      this.nowS = Date.parse(headers.date ?? '') / 1000 || this.nowS;
      if (status >= 200 && status < 300) return text;
      // k3s may have renewed the node's certificate.
      if (status === 401) this.#relay?.close();
      // The API asks for patience while it fills its caches, and under load.
      const pauseMs = Math.max(1, Number(headers['retry-after'])) * 1000;
      waitedMs += pauseMs;
      if (!(waitedMs < deadlineMs / 2)) throw refusalOf(status, text);
      await sleep(pauseMs);
    }
  }

  /** A response that does not end, such as a watch. Its caller must handle the errors of the stream. */
  async stream(request: HttpRequest): Promise<ClientHttp2Stream> {
    return (await this.#usable().session).request(headersOf(request));
  }

  async userName(): Promise<string> {
    const relay = this.#usable();
    await relay.session;
    return relay.userName;
  }

  async close(): Promise<void> {
    const relay = this.#relay;
    this.#relay = undefined;
    if (relay === undefined) return;
    relay.close();
    await endOf(relay);
  }

  #usable(): Relay {
    if (this.#relay?.isUsable !== true) {
      this.#relay?.close();
      this.#relay = new Relay(this.run, this.kubeconfig);
    }
    return this.#relay;
  }

  /**
   * A connection may have ended unnoticed, so a request that it cuts off is sent once more. A write bears that: it either has the same
   * effect twice, or is refused for its precondition or its name.
   */
  async #exchange(request: HttpRequest, deadlineMs: number, isRepeated = false): Promise<HttpResponse> {
    const relay = this.#usable();
    const session = await relay.session;
    const late = new AbortController();
    const cancelDeadline = startDeadline(deadlineMs, () => late.abort());
    try {
      const headers = { ...headersOf(request), 'accept-encoding': 'gzip' };
      const stream = session.request(headers, { endStream: request.body === undefined, signal: late.signal });
      if (request.body !== undefined) stream.end(request.body);
      return await responseOf(stream);
    } catch (error) {
      if (late.signal.aborted)
        throw new ApiFailure(`the API has not answered within ${Math.round(deadlineMs / 1000)} s`, {
          reasons: ['Timeout'],
        });
      if (isRepeated || this.#relay === undefined) {
        const cause = relay.isUsable ? undefined : await endOf(relay);
        throw cause ?? new ApiFailure(`the API has ended the request: ${(error as Error).message}`);
      }
    } finally {
      cancelDeadline();
    }
    return this.#exchange(request, deadlineMs, true);
  }
}

function headersOf({ method, path, accept, contentType }: HttpRequest): Record<string, string | undefined> {
  return {
    ':method': method,
    ':path': path,
    accept: accept ?? 'application/json, */*',
    'content-type': contentType,
    // The API records it as the manager of the fields that a write sets.
    'user-agent': 'fleet',
  };
}

async function responseOf(stream: ClientHttp2Stream): Promise<HttpResponse> {
  let headers: IncomingHttpHeaders | undefined;
  stream.once('response', (received) => {
    headers = received;
  });
  const body = await buffer(stream);
  // A stream that is reset ends without an error.
  if (headers === undefined || stream.rstCode) throw new Error('the answer is incomplete');
  const bytes = headers['content-encoding'] === 'gzip' ? await promisify(gunzip)(body) : body;
  return { status: Number(headers[':status']), headers, text: bytes.toString('utf8') };
}

function endOf({ ended }: Relay): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const cancelDeadline = startDeadline(closeDeadlineMs, () => resolve(undefined));
    void ended.then(resolve).finally(cancelDeadline);
  });
}
