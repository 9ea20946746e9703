import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { resolveVersions } from '../../../src/airgap/releases.ts';
import { cacheFolder } from '../../../src/core/cache-folder.ts';
import type { FleetError } from '../../../src/core/errors.ts';
import { checksumIn, fetchText, fetchVerified } from '../../../src/engine/http/download.ts';
import { installScript } from '../../../src/k3s/facts/install-script.ts';
import { desiredRelease } from '../../../src/k3s/facts/release.ts';

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

const content = Buffer.alloc(300_000, 'k3s ');
const sha256 = createHash('sha256').update(content).digest('hex');
const whole: Answer = (response) =>
  response.writeHead(200, { 'content-length': content.length }).end(content);
/** Announces the length, sends half of it and closes the connection. */
const cut: Answer = (response) => {
  response.writeHead(200, { 'content-length': content.length });
  response.write(content.subarray(0, content.length / 2), () => response.destroy());
};
const status =
  (code: number, headers: Record<string, string> = {}): Answer =>
  (response) =>
    response.writeHead(code, headers).end(`this is ${code}`);

let server: Server;
let url: string;
let answers: Answer[];
let asked: string[];
let cache: string;

beforeEach(async () => {
  cache = mkdtempSync(join(tmpdir(), 'fleet-cache-'));
  vi.stubEnv('FLEET_CACHE', cache);
  vi.stubEnv('NO_PROXY', '127.0.0.1');
  vi.stubEnv('no_proxy', '127.0.0.1');
  answers = [];
  asked = [];
  server = createServer((request, response) => {
    asked.push(request.url ?? '');
    // The last answer repeats.
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    answer?.(response, request);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/k3s`;
});
afterEach(async () => {
  vi.unstubAllEnvs();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  rmSync(cache, { recursive: true, force: true });
});

/** All files in the cache. */
function cached(): string[] {
  return readdirSync(cache, { recursive: true, encoding: 'utf8' }).filter((name) =>
    statSync(join(cache, name)).isFile(),
  );
}

describe('a verified download', () => {
  it('is cached under its checksum, and only its owner can read it', async () => {
    answers = [whole];
    const path = await fetchVerified(url, sha256);
    expect(readFileSync(path).equals(content)).toBe(true);
    expect(cached()).toEqual([join('sha256', sha256)]);
    expect(statSync(path).mode & 0o077).toBe(0);
  });

  it('is fetched once, and then used from the cache', async () => {
    answers = [whole];
    await fetchVerified(url, sha256);
    answers = [status(500)];
    expect(readFileSync(await fetchVerified(`${url}-elsewhere`, sha256)).equals(content)).toBe(true);
    expect(asked).toHaveLength(1);
  });

  it('is fetched again if the cache is damaged', async () => {
    answers = [whole];
    const path = await fetchVerified(url, sha256);
    writeFileSync(path, 'damaged');
    expect(readFileSync(await fetchVerified(url, sha256)).equals(content)).toBe(true);
    expect(asked).toHaveLength(2);
  });

  it('reports progress', async () => {
    answers = [whole];
    const told: (readonly [number, number | undefined])[] = [];
    await fetchVerified(url, sha256, (done, total) => told.push([done, total]));
    expect(told.at(-1)).toEqual([content.length, content.length]);
    expect(told.map(([done]) => done)).toEqual(told.map(([done]) => done).toSorted((a, b) => a - b));
  });

  it.each<[string, Answer]>([
    ['cut in its middle', cut],
    ['refused for a moment', status(503)],
    ['slowed down', status(429, { 'retry-after': '0' })],
    ['slowed down until a date', status(429, { 'retry-after': 'Wed, 21 Oct 2015 07:28:00 GMT' })],
    ['hung up on', (response) => response.destroy()],
  ])('that is %s is tried again', async (_what, problem) => {
    answers = [problem, whole];
    expect(readFileSync(await fetchVerified(url, sha256)).equals(content)).toBe(true);
    expect(asked).toHaveLength(2);
    expect(cached()).toEqual([join('sha256', sha256)]);
  });

  it('waits as long as it is asked to', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout'], shouldAdvanceTime: true, advanceTimeDelta: 200 });
    try {
      const pauses: number[] = [];
      const real = globalThis.setTimeout;
      vi.spyOn(globalThis, 'setTimeout').mockImplementation(((work: () => void, ms?: number) => {
        if (ms === 7000) pauses.push(ms);
        return real(work, ms === 7000 ? 0 : ms);
      }) as typeof setTimeout);
      answers = [status(429, { 'retry-after': '7' }), whole];
      await fetchVerified(url, sha256);
      expect(pauses).toEqual([7000]);
    } finally {
      vi.restoreAllMocks();
      vi.useRealTimers();
    }
  });

  it.each([
    ['404', 404],
    ['403', 403],
    ['401', 401],
  ])('that answers %s fails at once, and says what to do', async (_name, code) => {
    answers = [status(code)];
    await expect(fetchVerified(url, sha256)).rejects.toMatchObject({
      code: 'DOWNLOAD_FAILED',
      message: expect.stringMatching(new RegExp(`${url}.*${code}`)),
      fix: expect.stringContaining('HTTPS_PROXY'),
    });
    expect(asked).toHaveLength(1);
    expect(cached()).toEqual([]);
  });

  it('with a wrong checksum is neither used, nor tried again, nor kept', async () => {
    answers = [(response) => response.end('something else')];
    await expect(fetchVerified(url, sha256)).rejects.toMatchObject({
      code: 'DOWNLOAD_DAMAGED',
      message: expect.stringContaining(sha256),
    });
    expect(asked).toHaveLength(1);
    expect(cached()).toEqual([]);
  });

  it('follows redirects', async () => {
    answers = [status(302, { location: '/mirror/k3s' }), whole];
    await fetchVerified(url, sha256);
    expect(asked).toEqual(['/k3s', '/mirror/k3s']);
  });

  it('fails after several attempts, and leaves no incomplete file', async () => {
    answers = [cut];
    await expect(fetchVerified(url, sha256)).rejects.toMatchObject({ code: 'DOWNLOAD_FAILED' });
    expect(asked.length).toBeGreaterThan(2);
    expect(cached()).toEqual([]);
  });

  it('is complete in both of two simultaneous runs', async () => {
    answers = [whole];
    const paths = await Promise.all([fetchVerified(url, sha256), fetchVerified(url, sha256)]);
    for (const path of paths) expect(readFileSync(path).equals(content)).toBe(true);
    expect(cached()).toHaveLength(1);
  });
});

describe('a small text', () => {
  it('is returned unchanged', async () => {
    answers = [(response) => response.end('sums é\n')];
    expect(await fetchText(url)).toBe('sums é\n');
  });

  it('is fetched again if it arrives incomplete, and says so', async () => {
    answers = [cut, (response) => response.end('sums')];
    const told: string[] = [];
    expect(await fetchText(url, { onRetry: (text) => told.push(text) })).toBe('sums');
    expect(told).toEqual([expect.stringMatching(`^${url}: .*; the next attempt is in 1 s$`)]);
  });

  it('that is too large is refused before it fills the memory', async () => {
    let sent = 0;
    answers = [
      (response) => {
        const more = (): void => {
          while (!response.destroyed && sent < 100_000_000) {
            sent += 65_536;
            if (!response.write(Buffer.alloc(65_536))) {
              response.once('drain', more);
              return;
            }
          }
        };
        more();
      },
    ];
    await expect(fetchText(url)).rejects.toMatchObject({ code: 'DOWNLOAD_TOO_LARGE' });
    expect(sent).toBeLessThan(50_000_000);
    expect(asked).toHaveLength(1);
  });

  it('fails with the reason if no server answers', async () => {
    answers = [status(404)];
    await expect(fetchText(url)).rejects.toMatchObject({
      code: 'DOWNLOAD_FAILED',
      message: expect.stringContaining('404'),
    });
  });
});

describe('a list of checksums', () => {
  const list = `${'a'.repeat(64)}  k3s\n${'b'.repeat(64)} *k3s-airgap-images-amd64.tar.zst\r\n${'c'.repeat(64)}  k3s-arm64\n`;

  it.each([
    ['k3s', 'a'],
    ['k3s-airgap-images-amd64.tar.zst', 'b'],
    ['k3s-arm64', 'c'],
  ])('gives the checksum of %s', (name, letter) => {
    expect(checksumIn(list, name, url)).toBe(letter.repeat(64));
  });

  it.each([
    [list, 'k3s-armhf'],
    ['<html>', 'k3s'],
    ['', 'k3s'],
    [`${'a'.repeat(63)}  k3s`, 'k3s'],
  ])('that lacks the file is an error: the check is never left out', (text, name) => {
    expect(() => checksumIn(text, name, 'https://x/sums.txt')).toThrow(
      expect.objectContaining({ code: 'SUM_MISSING', message: expect.stringContaining(name) }),
    );
  });
});

it('environment variables decide where the cache is', () => {
  expect(cacheFolder()).toBe(cache);
  vi.stubEnv('FLEET_CACHE', undefined);
  vi.stubEnv('XDG_CACHE_HOME', '/xdg');
  expect(cacheFolder()).toBe('/xdg/fleet');
  expect(existsSync('/xdg/fleet')).toBe(false);
});

describe('the error of a download', () => {
  const errorOf = (download: Promise<unknown>): Promise<FleetError> =>
    download.then(
      () => expect.unreachable(),
      (error) => error,
    );
  const signed = 'https://assets.invalid/p4th?sig=s1gned';

  it.each([() => fetchText(url), () => fetchVerified(url, sha256)])(
    'names the host of a redirect, without its signature',
    async (download) => {
      vi.stubEnv('no_proxy', '*');
      answers = [status(302, { location: signed })];
      const { message, fix } = await errorOf(download());
      expect(message).toBe(
        `cannot fetch ${url}, redirected to https://assets.invalid: the name does not resolve`,
      );
      expect(fix).toContain('the network also allows https://assets.invalid.');
      expect(fix).not.toMatch(/p4th|s1gned/);
    },
  );

  it('names the proxy that refuses only the second host', async () => {
    const { origin } = new URL(url);
    vi.stubEnv('https_proxy', origin);
    server.on('connect', (_request, socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n'));
    answers = [status(302, { location: signed })];
    const { message, fix } = await errorOf(fetchText(url));
    expect(message).toContain(
      `https://assets.invalid through the proxy ${origin} (https_proxy): the proxy answered 403`,
    );
    expect(fix).toContain('the proxy also allows');
  });

  it.each([
    ['a channel', () => desiredRelease('stable', url).read(), 'exact version for stable (k3s_version'],
    ['a channel for a bundle', () => resolveVersions(['v1.34'], false, url, {}), 'exact version for v1.34'],
    ['the install script', () => installScript({ from: url }).read(), 'set k3s_install_script'],
    ['a file on a mirror', () => fetchVerified(url, sha256), 'set airgap_dir'],
  ])('advises a setting that helps for %s', async (_what, download, advice) => {
    answers = [status(403)];
    const { fix } = await errorOf(download());
    expect(fix).toContain(advice);
    expect(fix).not.toContain('artifact_url');
  });
});
