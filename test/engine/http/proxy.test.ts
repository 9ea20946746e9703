import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { proxyFor } from '../../../src/engine/http/proxy.ts';
import { Web } from '../../../src/engine/http/web.ts';
import { hasProgram } from '../../fleet/programs.ts';
import { makeCertificate } from '../../fleet/release-server.ts';

/**
 * Which proxy is used for what, and what the proxy is asked: measured at a proxy on the loopback interface, by curl if it is there.
 * Names end in .localhost, so that curl asks no name server.
 */

const names = ['http_proxy', 'https_proxy', 'all_proxy', 'no_proxy'].flatMap((name) => [
  name,
  name.toUpperCase(),
]);
/** `GET http://…`, or `GET /` where nothing was in between. */
const asked: string[] = [];
const answering = (socket: Socket): void => {
  let text = '';
  socket.on('error', () => {});
  socket.on('data', (bytes) => {
    text += bytes.toString('latin1');
    // A TLS handshake, which would wait for an answer until its timeout.
    if (text.startsWith('\x16')) socket.destroy();
    if (!text.includes('\r\n\r\n')) return;
    const of = (header: string): string => new RegExp(`^${header}: (.*)\r$`, 'im').exec(text)?.[1] ?? '';
    const [method, target] = text.split(' ', 2);
    asked.push([method, target, of('host'), of('proxy-authorization')].join(' ').trimEnd());
    const status =
      method === 'CONNECT' ? '407 Who are you' : target?.endsWith('/moved') ? '302 Moved' : '200 OK';
    socket.end(`HTTP/1.1 ${status}\r\nlocation: /new\r\ncontent-length: 4\r\nconnection: close\r\n\r\nfine`);
    text = '';
  });
};
const proxy = createServer(answering);
const server = createServer(answering);
const portOf = (one: Server): number => (one.address() as AddressInfo).port;

beforeAll(async () => {
  for (const one of [proxy, server])
    await new Promise<void>((resolve) => one.listen(0, '127.0.0.1', resolve));
});
afterAll(() => {
  proxy.close();
  server.close();
});
beforeEach(() => {
  asked.length = 0;
  for (const name of names) vi.stubEnv(name, undefined);
  return () => vi.unstubAllEnvs();
});

const variablesIn = (environment: string): Record<string, string> =>
  Object.fromEntries(
    filled(environment)
      .split('|')
      .filter((setting) => setting !== '')
      .map((setting) => [setting.split('=', 1)[0] ?? '', setting.slice(setting.indexOf('=') + 1)]),
  );
const set = (environment: string): void => {
  for (const [variable, value] of Object.entries(variablesIn(environment))) vi.stubEnv(variable, value);
};

/** P is the port of the proxy, T that of the server. */
const filled = (text: string): string =>
  text.replaceAll(/\b[PT]\b/g, (letter) => String(portOf(letter === 'P' ? proxy : server)));
const through = 'http_proxy=http://127.0.0.1:P';
const name = 'http://mirror.localhost:T/k3s';
const address = 'http://127.0.0.1:T/k3s';

type Row = readonly [environment: string, url: string, isProxied: boolean];
const sparing = (list: string, url: string, matchesNoProxy: boolean): Row => [
  `${through}|no_proxy=${list}`,
  url,
  !matchesNoProxy,
];
const rows: readonly Row[] = [
  ['', name, false],
  [through, name, true],
  [through, address, true],
  [through, 'https://mirror.localhost:T/k3s', false],
  ['https_proxy=http://127.0.0.1:P', 'https://mirror.localhost:T/k3s', true],
  ['https_proxy=http://127.0.0.1:P', name, false],
  ['HTTPS_PROXY=http://127.0.0.1:P', 'https://127.0.0.1:T/k3s', true],
  ['HTTP_PROXY=http://127.0.0.1:P', 'https://127.0.0.1:T/k3s', false],
  ['ALL_PROXY=http://127.0.0.1:P', 'https://127.0.0.1:T/k3s', true],
  ['all_proxy=http://127.0.0.1:P', name, true],
  ['ALL_PROXY=http://127.0.0.1:1|http_proxy=127.0.0.1:P', name, true],
  ['all_proxy=|ALL_PROXY=http://127.0.0.1:P|http_proxy=', name, true],
  [`${through}|no_proxy=|NO_PROXY=mirror.localhost`, name, false],
  [`${through}|no_proxy=other|NO_PROXY=mirror.localhost`, name, true],
  ...['mirror.localhost', 'MIRROR.localhost', '.localhost', 'localhost', '.mirror.localhost', '*'].map(
    (list) => sparing(list, name, true),
  ),
  ...['mirror.localhost.', 'other, mirror.localhost', 'other ,mirror.localhost', ',,mirror.localhost'].map(
    (list) => sparing(list, name, true),
  ),
  ...[
    'ror.localhost',
    '*.localhost',
    'mirror.localhost:T',
    '*,other',
    'other;mirror.localhost',
    'localhost/8',
  ].map((list) => sparing(list, name, false)),
  ...[
    '127.0.0.1',
    '127.0.0.0/8',
    '126.0.0.0/7',
    '10.0.0.0/8,127.0.0.0/16',
    '127.0.0.1/32',
    '127.0.0.1/0',
  ].map((list) => sparing(list, address, true)),
  ...[
    '127.0.0.1:T',
    '127.0.0',
    '0.0.1',
    '.0.0.1',
    '10.0.0.0/8',
    '10.0.0.0/0',
    '127.0.0.0/33',
    '127.0.0.0',
  ].map((list) => sparing(list, address, false)),
  sparing('127.0.0.1', 'http://127.1:T/k3s', true),
  sparing('::1', 'http://[::1]:T/k3s', true),
  sparing('[::1]', 'http://[::1]:T/k3s', false),
];

describe('a proxy is used', () => {
  it.each(rows)('%j for %s: %s', (environment, url, isProxied) => {
    expect(proxyFor(new URL(filled(url)), variablesIn(environment))?.host).toBe(
      isProxied ? `127.0.0.1:${portOf(proxy)}` : undefined,
    );
  });

  it.runIf(hasProgram('curl'))('as curl does', async () => {
    const curl = promisify(execFile);
    for (const [environment, url, isProxied] of rows) {
      const before = asked.length;
      const env = { PATH: process.env.PATH, ...variablesIn(environment) };
      await curl('curl', ['-sko', '/dev/null', '--max-time', '10', filled(url)], { env }).catch(() => {});
      const observed = asked.slice(before).some((line) => /^(CONNECT|GET http)/.test(line));
      expect(observed, `${environment} ${url}`).toBe(isProxied);
    }
  });
});

describe('beyond curl, or its older releases', () => {
  it.each<[string, string, boolean]>([
    ['HTTP_PROXY=http://127.0.0.1:P', address, true],
    ['HTTP_PROXY=http://127.0.0.1:1|http_proxy=http://127.0.0.1:P', address, true],
    // Networks of IPv6 are compared since curl 8.18.
    [`${through}|no_proxy=fd00::/8`, 'http://[fd12:3::1]/k3s', false],
    [`${through}|no_proxy=fd00::/15`, 'http://[fd02::1]/k3s', true],
    [`${through}|no_proxy=0:0:0:0:0:0:0:1`, 'http://[::1]/k3s', false],
    [`${through}|no_proxy=::/129,::1/x,::1/`, 'http://[::1]/k3s', true],
  ])('%j for %s: %s', (environment, url, isProxied) => {
    expect(proxyFor(new URL(filled(url)), variablesIn(environment)) !== undefined).toBe(isProxied);
  });
});

describe('the address of a proxy', () => {
  it.each([
    ['proxy', 'http://proxy:1080', undefined],
    ['proxy:3128', 'http://proxy:3128', undefined],
    ['http://proxy:80/', 'http://proxy:80', undefined],
    ['HTTPS://proxy', 'https://proxy:443', undefined],
    ['[fd00::1]:3128', 'http://[fd00::1]:3128', undefined],
    ['http://me:p%40s%3as@proxy:1', 'http://proxy:1', 'me:p@s:s'],
    ['me:100%@proxy:1', 'http://proxy:1', 'me:100%'],
    ['me@proxy:1', 'http://proxy:1', 'me:'],
    ['http://m%C3%A9:é@proxy:1', 'http://proxy:1', 'mé:é'],
  ])('%s', (address, origin, user) => {
    const found = proxyFor(new URL('http://mirror/k3s'), { http_proxy: address });
    const authorization = user && `Basic ${Buffer.from(user).toString('base64')}`;
    expect(found).toMatchObject({ origin, authorization });
  });

  it.each([
    ['http://me:p@ss@proxy:3128', /http_proxy is not a valid proxy URL/],
    ['http://me:p/ss@proxy:3128', /http_proxy is not a valid proxy URL/],
    [' http://proxy:3128', /http_proxy is not a valid proxy URL/],
    ['proxy:99999', /http_proxy is not a valid proxy URL/],
    ['socks5h://me:pass@proxy:1080', /http_proxy names a socks5h proxy/],
  ])('%s is refused without its password', async (address, message) => {
    vi.stubEnv('http_proxy', address);
    const failure = await new Web().text('http://127.0.0.1/k3s').catch((error: Error) => error);
    expect(failure).toMatchObject({ code: 'PROXY_ADDRESS', message: expect.stringMatching(message) });
    expect(JSON.stringify(failure)).not.toMatch(/me:/);
  });
});

describe('a download through a proxy', () => {
  it('asks it for http addresses, and follows redirects by the same rules', async () => {
    set('http_proxy=me:p%40ss@127.0.0.1:P');
    const host = `127.0.0.1:${portOf(server)}`;
    const by = `Basic ${Buffer.from('me:p@ss').toString('base64')}`;
    expect(await new Web().text(filled('http://127.0.0.1:T/moved'))).toBe('fine');
    expect(asked).toEqual([`GET http://${host}/moved ${host} ${by}`, `GET http://${host}/new ${host} ${by}`]);
  });

  it('asks it for a tunnel to https addresses, once if it refuses, and names it', async () => {
    set('https_proxy=http://me:word@127.0.0.1:P');
    const url = filled('https://127.0.0.1:T/k3s');
    const failure = await new Web().text(url).catch((error: Error) => error);
    expect(failure).toMatchObject({
      code: 'DOWNLOAD_FAILED',
      message: `cannot fetch ${url} through the proxy http://127.0.0.1:${portOf(proxy)} (https_proxy): the proxy answered 407`,
    });
    expect(asked).toHaveLength(1);
    expect(asked[0]).toMatch(/^CONNECT 127\.0\.0\.1:\d+ \S+ Basic bWU6d29yZA==$/);
  });

  it.each([
    ['127.0.0.1:443', '127.0.0.1'],
    ['a,*.0.0.1, [127.0.0.1]', '127.0.0.1'],
  ])('says that %s in NO_PROXY spares nothing', async (list, better) => {
    set(`https_proxy=http://127.0.0.1:P|no_proxy=${list}`);
    await expect(new Web().text(filled('https://127.0.0.1:T/k3s'))).rejects.toMatchObject({
      fix: expect.stringContaining(`In NO_PROXY write ${better} instead of ${list.split(' ').at(-1)}.`),
    });
  });

  it('reaches a proxy that speaks TLS', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'fleet-proxy-'));
    const certificate = await makeCertificate(folder, ['127.0.0.1']);
    const targets: (string | undefined)[] = [];
    const secure = createTlsServer(certificate, (request, response) => {
      targets.push(request.url);
      response.end('fine');
    });
    await new Promise<void>((resolve) => secure.listen(0, '127.0.0.1', resolve));
    try {
      vi.stubEnv('http_proxy', `https://127.0.0.1:${(secure.address() as AddressInfo).port}`);
      const web = new Web({ caFiles: [certificate.caFile] });
      expect(await web.text(filled(address))).toBe('fine');
      expect(targets).toEqual([filled(address)]);
    } finally {
      secure.closeAllConnections();
      secure.close();
      await rm(folder, { recursive: true });
    }
  });
});
