import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Web } from '../../../src/engine/http/web.ts';
import type { Access } from '../../../src/engine/http/web-retry.ts';
import { makeCertificate } from '../../fleet/release-server.ts';

const servers: Server[] = [];
async function serve(answer: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> {
  const server = createServer(answer);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

beforeEach(() => {
  vi.stubEnv('NO_PROXY', '127.0.0.1');
  vi.stubEnv('no_proxy', '127.0.0.1');
});
afterEach(async () => {
  vi.unstubAllEnvs();
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});

/** Sends a token after the first challenge, and a new one after each later one. */
class Tokens implements Access {
  given = 0;
  async headers(): Promise<Readonly<Record<string, string>>> {
    return this.given === 0 ? {} : { authorization: `Bearer ${this.given}` };
  }
  async challenged(challenge: string) {
    if (challenge !== 'Bearer realm="x"') return false;
    this.given += 1;
    return true;
  }
}

describe('access to a server', () => {
  it('is sent to the server that asks for it, and not to the target of a redirect', async () => {
    const elsewhere: (string | undefined)[] = [];
    const other = await serve((request, response) => {
      elsewhere.push(request.headers.authorization);
      response.end('there');
    });
    const observed: (string | undefined)[] = [];
    const url = await serve((request, response) => {
      observed.push(request.headers.authorization);
      if (request.headers.authorization === undefined)
        response.writeHead(401, { 'www-authenticate': 'Bearer realm="x"' }).end();
      else response.writeHead(307, { location: `${other}/blob` }).end();
    });
    const access = new Tokens();
    expect(await new Web({ firstPauseMs: 1 }).text(url, { access })).toBe('there');
    expect(observed).toEqual([undefined, 'Bearer 1']);
    expect(elsewhere).toEqual([undefined]);
  });

  it('is renewed if a token expires during a download', async () => {
    const content = Buffer.alloc(200_000, 'k3s ');
    const half = content.length / 2;
    const folder = mkdtempSync(join(tmpdir(), 'fleet-web-'));
    const ranges: (string | undefined)[] = [];
    let cut = (): void => {};
    const url = await serve((request, response) => {
      const { authorization, range } = request.headers;
      // The first token is good for the first half, the second for the rest.
      const isRest = range !== undefined;
      if (authorization !== `Bearer ${isRest ? 2 : 1}`) {
        response.writeHead(401, { 'www-authenticate': 'Bearer realm="x"' }).end();
        return;
      }
      ranges.push(range);
      if (isRest) {
        response.writeHead(206, { 'content-range': `bytes ${half}-${content.length - 1}/${content.length}` });
        response.end(content.subarray(half));
      } else {
        response.writeHead(200, { 'content-length': content.length });
        response.write(content.subarray(0, half));
        cut = () => response.destroy();
      }
    });
    try {
      const path = join(folder, 'file');
      const sha256 = createHash('sha256').update(content).digest('hex');
      const onProgress = (doneBytes: number): void => {
        if (doneBytes === half) cut();
      };
      await new Web({ firstPauseMs: 1 }).file(url, path, sha256, onProgress, new Tokens());
      expect(readFileSync(path).equals(content)).toBe(true);
      expect(ranges).toEqual([undefined, `bytes=${half}-`]);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it('is requested once if the server refuses it', async () => {
    let asked = 0;
    const url = await serve((_request, response) => {
      asked += 1;
      response.writeHead(401, { 'www-authenticate': 'Bearer realm="x"' }).end();
    });
    const access = new Tokens();
    await expect(new Web({ firstPauseMs: 1 }).text(url, { access })).rejects.toMatchObject({
      code: 'DOWNLOAD_FAILED',
      message: expect.stringContaining('401'),
    });
    expect([asked, access.given]).toEqual([2, 1]);
  });
});

describe('a request that failed', () => {
  it('is repeated if it may succeed later, and says so', async () => {
    let asked = 0;
    const url = await serve((_request, response) => {
      asked += 1;
      response.writeHead(asked < 3 ? 503 : 200).end('there');
    });
    const told: string[] = [];
    const web = new Web({ firstPauseMs: 1, onRetry: (text) => told.push(text) });
    expect(await web.text(url)).toBe('there');
    expect(told).toEqual(Array(2).fill(`${url}: 503 Service Unavailable; the next attempt is in 1 s`));
  });

  it.each([
    ['an unknown scheme', 'oci://127.0.0.1/charts', 'DOWNLOAD_FAILED', /unknown scheme/],
    ['no URL', 'http://[', 'DOWNLOAD_FAILED', /Invalid URL/],
    ['a password in its address', 'http://me:word@127.0.0.1/', 'ADDRESS_PASSWORD', /^((?!word@).)*$/],
  ])('with %s is not', async (_what, url, code, message) => {
    const onRetry = vi.fn();
    const failure = new Web({ firstPauseMs: 1, onRetry }).text(url);
    await expect(failure).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
    expect(onRetry).not.toHaveBeenCalled();
  });

  it('by a certificate that is not trusted is not, and can be made by hand', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-web-'));
    const certificate = await makeCertificate(folder, ['127.0.0.1']);
    const server = createTlsServer(certificate, (_request, response) => response.end());
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/it's`;
    const onRetry = vi.fn();
    await expect(new Web({ firstPauseMs: 1, onRetry }).text(url)).rejects.toMatchObject({
      message: expect.stringMatching(/certificate/),
      fix: expect.stringContaining(`curl -fLo /dev/null '${url.replace("'", "'\\''")}'`),
    });
    expect(onRetry).not.toHaveBeenCalled();
    rmSync(folder, { recursive: true });
  });

  it('names FLEET_TIMEOUT_FACTOR only if a deadline has passed', async () => {
    const web = new Web({ attempts: 1, deadlineMs: 50 });
    await expect(web.text(await serve(() => {}))).rejects.toMatchObject({
      fix: expect.stringContaining('FLEET_TIMEOUT_FACTOR'),
    });
    const url = await serve((_request, response) => response.writeHead(404).end());
    await expect(new Web().text(url)).rejects.toMatchObject({
      fix: expect.not.stringContaining('FLEET_TIMEOUT_FACTOR'),
    });
  });

  it('is given up if the server asks to wait for too long', async () => {
    const url = await serve((_request, response) => response.writeHead(429, { 'retry-after': '3600' }).end());
    const pauses: number[] = [];
    vi.useFakeTimers({ toFake: ['setTimeout', 'Date'], shouldAdvanceTime: false });
    try {
      const failure = new Web({
        onRetry: (text) => {
          pauses.push(Number(/in (\d+) s/.exec(text)?.[1]));
          setImmediate(() => vi.advanceTimersByTime(120_000));
        },
      }).text(url);
      await expect(failure).rejects.toMatchObject({ message: expect.stringContaining('429') });
      expect(pauses).toEqual([120, 120]);
    } finally {
      vi.useRealTimers();
    }
  });
});
