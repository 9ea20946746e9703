import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { type OnProgress, partOf, Web } from '../../../src/engine/http/web.ts';
import type { WebOptions } from '../../../src/engine/http/web-retry.ts';
import { type Certificate, makeCertificate } from '../../fleet/release-server.ts';
import { type RawServer, type Reply, rawServer, relay } from './raw-server.ts';

const content = Buffer.from(randomBytes(100_000).toString('hex'));
const size = content.length;
const half = size / 2;
const [front, back] = [content.subarray(0, half), content.subarray(half)];

type Part = string | Buffer;
const joined = (parts: readonly Part[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
const closing =
  (...parts: readonly Part[]): Reply =>
  ({ socket }) =>
    socket.end(joined(parts));
const staying =
  (...parts: readonly Part[]): Reply =>
  ({ socket }) =>
    socket.write(joined(parts));
const head = (status: string, ...headers: readonly string[]): string =>
  [`HTTP/1.1 ${status}`, ...headers, '', ''].join('\r\n');
const sized = (body: Buffer, ...headers: readonly string[]): Buffer =>
  joined([head('200 OK', `content-length: ${body.length}`, ...headers), body]);
const chunk = (bytes: Buffer): Buffer => joined([`${bytes.length.toString(16)}\r\n`, bytes, '\r\n']);
const range = (from: number, to: number): Reply =>
  closing(
    head('206 Partial', `content-range: bytes ${from}-${to - 1}/${size}`, `content-length: ${to - from}`),
    content.subarray(from, to),
  );
const moved = (location: string, status = 302): string =>
  head(`${status} Moved`, `location: ${location}`, 'content-length: 0');

const announced = head('200 OK', `content-length: ${size}`);
const chunked = head('200 OK', 'transfer-encoding: chunked');
const noLength = 'HTTP/1.0 200 OK\r\n\r\n';
const whole = closing(announced, content);
const noRest = closing(head('416 No', 'content-length: 0'));

let root: string;
let folder: string;
let path: string;
let certificate: Certificate;
let web: Web;
let impatient: Web;

const client = (options: WebOptions = {}): Web =>
  new Web({ attempts: 3, firstPauseMs: 1, caFiles: [certificate.caFile], ...options });

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'fleet-faults-'));
  certificate = await makeCertificate(root, ['127.0.0.1']);
  web = client();
  impatient = client({ attempts: 2, idleMs: 30 });
});
afterAll(() => rmSync(root, { recursive: true }));
beforeEach(() => {
  folder = mkdtempSync(join(root, 'to-'));
  path = join(folder, 'file');
  vi.stubEnv('no_proxy', '*');
  return () => vi.unstubAllEnvs();
});

function useProxy({ origin }: RawServer): void {
  vi.stubEnv('no_proxy', 'none.invalid');
  for (const name of ['http_proxy', 'https_proxy']) vi.stubEnv(name, origin);
}

async function expectFile(url: string, bytes: Buffer = content, onProgress: OnProgress = () => {}) {
  await web.file(url, path, createHash('sha256').update(bytes).digest('hex'), onProgress);
  expect(readFileSync(path).equals(bytes)).toBe(true);
  expect(readdirSync(folder)).toEqual(['file']);
}

const failed = (reason: string | RegExp): object => ({
  code: 'DOWNLOAD_FAILED',
  message: expect.stringMatching(reason),
});
const rangesOf = ({ requests }: RawServer): number[] =>
  requests.map((request) => Number(/^range: bytes=(\d+)-/im.exec(request)?.[1] ?? 0));
const expectClosed = ({ connections }: RawServer): Promise<void> =>
  expect.poll(() => connections.every(({ destroyed }) => destroyed), { interval: 2 }).toBe(true);

describe.each([
  ['directly', 'http', undefined],
  ['through a proxy', 'http', 'http'],
  ['through a tunnel', 'https', 'https'],
])('%s, over %s', (_way, scheme, proxy) => {
  const tls = (of: string): Certificate | undefined => (of === 'https' ? certificate : undefined);
  const serve = (...replies: readonly Reply[]): Promise<RawServer> => rawServer(replies, tls(scheme));
  beforeEach(async () => {
    if (proxy !== undefined) useProxy(await rawServer([relay], tls(proxy)));
  });

  it('a file arrives if the server closes the connection while the disk is busy', async () => {
    // Each size fills another buffer just as the connection ends.
    for (const bytes of [20_000, 65_536, 100_000, 131_072].map((length) => content.subarray(0, length))) {
      const server = await serve(
        closing(`HTTP/1.0 200 OK\r\ncontent-length: ${bytes.length}\r\n\r\n`, bytes),
      );
      await expectFile(server.origin, bytes);
      expect(server.requests).toHaveLength(1);
    }
  });

  it.each<[string, readonly Reply[]]>([
    ['no length', [closing(noLength, content)]],
    ['chunks', [closing(chunked, chunk(front), chunk(back), '0\r\n\r\n')]],
    ['bytes after its length', [closing(announced, content, 'and more')]],
    ['half of its length at first', [closing(announced, front), whole]],
    ['half of its chunks at first', [closing(chunked, chunk(front)), whole]],
    ['no length, and half of it at first', [closing(noLength, front), closing(noLength, content)]],
    ['a reset at first', [({ tcp }) => tcp.resetAndDestroy(), whole]],
    ['half a header at first', [closing('HTTP/1.1 200 OK\r\nconte'), whole]],
  ])('a file and a text arrive with %s', async (_what, replies) => {
    await expectFile((await serve(...replies)).origin);
    expect((await web.answer((await serve(...replies)).origin)).bytes.equals(content)).toBe(true);
  });

  it.each<[string, Reply]>([
    ['a length', closing(announced, front)],
    ['chunks', closing(chunked, chunk(front))],
    ['no length', closing(noLength, front)],
  ])('a file with %s continues at the byte where it broke off', async (_what, cut) => {
    const server = await serve(cut, range(half, size));
    await expectFile(server.origin);
    expect(rangesOf(server)).toEqual([0, half]);
  });

  it('a reset is not taken for the end of a file without a length', async () => {
    const server = await serve(staying(noLength, front), closing(head('404 Gone')));
    const onRetry = vi.fn();
    const reset: OnProgress = (doneBytes) => doneBytes === half && server.connections[0]?.resetAndDestroy();
    await expect(client({ onRetry }).file(server.origin, path, '', reset)).rejects.toMatchObject(
      failed('404'),
    );
    expect(onRetry.mock.calls).toEqual([[expect.stringContaining('the connection was reset')]]);
  });

  it.each<[string, Reply, string | RegExp]>([
    ['breaks off', closing(announced, front), `it ended after ${half} of ${size} bytes \\(3 attempts`],
    ['breaks off in a chunk', closing(chunked, 'ff\r\nabc'), /it ended after 3 bytes \(3 attempts/],
    ['speaks no HTTP', staying('SSH-2.0-OpenSSH_9.2\r\n'), /the answer is not valid HTTP/],
    ['garbles a chunk', staying(chunked, chunk(front), 'zz\r\n'), /the answer is not valid HTTP/],
    [
      'changes the protocol',
      staying(head('101 Go', 'connection: upgrade', 'upgrade: x')),
      /101 Go|no answer/,
    ],
    ['redirects in a loop', staying(moved('/')), /it redirects more than 20 times$/],
    ['redirects nowhere', staying(head('302 Found', 'content-length: 9')), /302 Found$/],
    ['redirects to a file', staying(moved('file:///k3s')), /it redirects to an address that is not HTTP$/],
    ['redirects to no URL', staying(moved('http://[')), /it redirects to an address that is not HTTP$/],
    ['redirects to a password', staying(moved('//me:word@127.0.0.1:1')), /an address with a password$/],
    ['sends a range unasked', range(half, size), /it sent a range that was not requested$/],
  ])('a server that %s gives an error', async (_what, reply, reason) => {
    const { origin } = await serve(reply);
    await expect(web.text(origin)).rejects.toMatchObject(failed(reason));
    await expect(expectFile(origin)).rejects.toMatchObject(failed(reason));
  });

  it.each<[string, Reply]>([
    ['before its headers', () => {}],
    ['in a body without a length', staying(noLength, 'some')],
  ])('a server that stalls %s is tried again and given up', async (_what, reply) => {
    const server = await serve(reply);
    await expect(impatient.text(server.origin)).rejects.toMatchObject({
      ...failed(/ 0.03 s \(2 attempts\)$/),
      fix: expect.stringContaining('FLEET_TIMEOUT_FACTOR'),
    });
    await expectClosed(server);
  });

  it('a relative redirect is followed without its endless body', async () => {
    const endless = staying(
      head('302 Found', 'location: ../é?a=b#c', 'transfer-encoding: chunked'),
      chunk(front),
    );
    const server = await serve(endless, whole);
    await expectFile(`${server.origin}/a/b/k3s`);
    expect(server.requests[1]).toMatch(/^GET \S*\/a\/%C3%A9\?a=b HTTP/);
    await expectClosed(server);
  });

  it('a connection is used again, and costs no attempt if the server has dropped it', async () => {
    const fine = staying(sized(Buffer.from('fine')));
    const server = await serve(fine, closing(), fine);
    const once = client({ attempts: 1 });
    expect([await once.text(server.origin), await once.text(server.origin)]).toEqual(['fine', 'fine']);
    expect([server.requests.length, server.connections.length]).toEqual([3, 2]);
  });
});

describe('the rest of a file', () => {
  it.each<[string, readonly Reply[], readonly number[]]>([
    ['the whole file', [whole], [half]],
    ['an earlier range', [range(10, size)], [half]],
    ['a later range', [range(half + 10, size), whole], [half, 0]],
    ['a shorter range', [range(half, half + 10), range(half + 10, size)], [half, half + 10]],
    ['no range in a 206', [closing(head('206 Partial'), back), whole], [half, 0]],
    ['416', [noRest, whole], [half, 0]],
  ])('may be answered with %s', async (_what, replies, ranges) => {
    writeFileSync(partOf(path), front);
    const server = await rawServer(replies);
    await expectFile(server.origin);
    expect(rangesOf(server)).toEqual(ranges);
  });

  it('is not requested if only the last chunk is missing', async () => {
    const server = await rawServer([closing(chunked, chunk(content))]);
    await expectFile(server.origin);
    expect(server.requests).toHaveLength(1);
  });

  it.each<[string, Reply, object]>([
    [
      'no length',
      closing(noLength, back),
      { code: 'DOWNLOAD_DAMAGED', fix: expect.stringMatching('broken off') },
    ],
    ['no last chunk', closing(chunked, chunk(back)), failed('it ended after')],
  ])('is not requested forever from a server with a wrong file and %s', async (_what, reply, error) => {
    const server = await rawServer([(peer) => (/^range:/im.test(peer.request) ? noRest : reply)(peer)]);
    await expect(expectFile(server.origin)).rejects.toMatchObject(error);
    expect(rangesOf(server)).toEqual([0, half, 0, half, 0]);
  });
});

describe('a content encoding that was not requested', () => {
  const packed = gzipSync(content);

  it.each<[string, string, Buffer, Buffer]>([
    ['gzip', 'k3s', packed, content],
    ['deflate', 'k3s', deflateSync(content), content],
    ['br', 'k3s', brotliCompressSync(content.subarray(0, 99)), content.subarray(0, 99)],
    ['UTF-8', 'k3s', content, content],
    ['x-gzip', 'labelled.tar.gz', packed, packed],
    ['gzip', 'twice.tgz', gzipSync(packed), packed],
  ])('%s gives %s as it was published', async (encoding, name, sent, published) => {
    const { origin } = await rawServer([closing(sized(sent, `content-encoding: ${encoding}`))]);
    await expectFile(`${origin}/${name}`, published);
    expect((await web.answer(`${origin}/${name}`)).bytes.equals(published)).toBe(true);
  });

  it('does not lift the limit of a text', async () => {
    const { origin } = await rawServer([closing(sized(packed, 'content-encoding: gzip'))]);
    await expect(web.text(origin, { largestBytes: size - 1 })).rejects.toMatchObject({
      code: 'DOWNLOAD_TOO_LARGE',
    });
  });

  it('is an error if it is damaged', async () => {
    const { origin } = await rawServer([closing(sized(packed.subarray(0, 99), 'content-encoding: gzip'))]);
    await expect(web.text(origin)).rejects.toMatchObject(failed('its gzip encoding is damaged'));
    await expect(expectFile(origin)).rejects.toMatchObject({ code: 'DOWNLOAD_DAMAGED' });
    expect(readdirSync(folder)).toEqual([]);
  });
});

it('the deadline also ends a body without a length', async () => {
  const server = await rawServer([staying(noLength, 'some')]);
  await expect(client({ deadlineMs: 50 }).text(server.origin)).rejects.toMatchObject(failed(/timeout$/));
  await expectClosed(server);
});

it('a text without a length may differ each time', async () => {
  const { origin } = await rawServer([closing(noLength, 'one token'), closing(noLength, 'another')]);
  expect(await web.text(origin)).toBe('another');
});

it.each([
  [302, /^GET \/next (?![\s\S]*(content-|a=b))/],
  [303, /^GET \/next (?![\s\S]*(content-|a=b))/],
  [307, /^POST \/next [\s\S]*x-www-form-urlencoded[\s\S]*\r\n\r\na=b\+c$/],
])('a form after a redirect with %i', async (status, request) => {
  const server = await rawServer([staying(moved('/next', status)), whole]);
  await web.answer(server.origin, { form: { a: 'b c' } });
  expect(server.requests[1]).toMatch(request);
});

it('a request names fleet, accepts any type, and keeps its access on the same server', async () => {
  const server = await rawServer([staying(moved('/next')), whole]);
  const access = { headers: async () => ({ authorization: 'Bearer 1' }), challenged: async () => false };
  await web.text(server.origin, { access });
  for (const header of ['user-agent: fleet/', 'accept: */*', 'encoding: identity', 'authorization: Bearer 1'])
    expect(server.requests[1]).toContain(header);
});

describe('a proxy that is asked for a tunnel', () => {
  const url = 'https://mirror.invalid/k3s';

  it.each<[string, Reply, RegExp]>([
    ['never answers', () => {}, / 0.03 s \(2 attempts\)$/],
    [
      'relays nothing',
      ({ request, socket }) => /^CONNECT/.test(request) && socket.write(head('200 OK')),
      / 0.03 s /,
    ],
  ])('and %s is given up', async (_what, reply, reason) => {
    const proxy = await rawServer([reply]);
    useProxy(proxy);
    await expect(impatient.text(url)).rejects.toMatchObject(failed(reason));
    await expectClosed(proxy);
  });

  it.each<[string, Reply, RegExp]>([
    ['hangs up', closing(), /the connection was reset \(3 attempts\)$/],
    ['speaks no HTTP', staying('\x05\x00'), /the answer is not valid HTTP/],
    ['is busy', staying(head('503 Busy')), /the proxy answered 503 \(3 attempts\)$/],
  ])('and %s gives an error', async (_what, reply, reason) => {
    const proxy = await rawServer([reply]);
    useProxy(proxy);
    await expect(web.text(url)).rejects.toMatchObject(failed(reason));
    expect(proxy.requests[0]).toMatch(/^CONNECT mirror\.invalid:443 /);
    await expectClosed(proxy);
  });

  it('cannot pass off a server with the certificate of another name', async () => {
    const { origin } = await rawServer([whole], certificate);
    useProxy(await rawServer([relay]));
    await expect(web.text(origin.replace('127.0.0.1', 'mirror.invalid'))).rejects.toMatchObject(
      failed(/mirror.invalid.* is not /),
    );
  });

  it('is left at the deadline of the request', async () => {
    const proxy = await rawServer([() => {}]);
    useProxy(proxy);
    await expect(client({ deadlineMs: 50 }).text(url)).rejects.toMatchObject(failed(/timeout$/));
    await expectClosed(proxy);
  });

  it('does not keep the process alive with an idle tunnel', async () => {
    const server = await rawServer([staying(sized(Buffer.from('fine')))], certificate);
    useProxy(await rawServer([relay], certificate));
    const script = `import { Web } from '${new URL('../../../src/engine/http/web.ts', import.meta.url)}';
      await new Web({ caFiles: [process.argv[1]] }).text('${server.origin}');
      const done = performance.now();
      process.on('exit', () => console.log(performance.now() - done));`;
    const args = ['--import', 'tsx', '--input-type=module', '-e', script, certificate.caFile];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    // An idle connection is closed after 4 s.
    expect(Number.parseFloat(stdout)).toBeLessThan(3_000);
  });
});
