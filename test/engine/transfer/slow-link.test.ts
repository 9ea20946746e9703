import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Upload } from '../../../src/engine/action.ts';
import { hasProgram } from '../../fleet/programs.ts';
import { deliver, type HostKind, type Link, randomFile } from './local-hosts.ts';

/** A release goes to every host until the link proves slow. Then one host tries its URL, and the others copy it from that one. */

const content = randomFile(9);
const three: readonly HostKind[] = ['any', 'any', 'any'];
const pieceBytes = 16 * 1024;

/** A link of 300 kB/s, until it is opened. */
class SlowLink {
  isOpen = false;
  /** The hosts that bytes have gone to, in their order. */
  readonly receivers: number[] = [];
  bytesPerMs = 300;
  #freeAt = 0;

  readonly carry: Link = (chunks, host) => this.#carry(chunks, host);

  async *#carry(chunks: AsyncIterable<Buffer>, host: number): AsyncIterable<Buffer> {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += pieceBytes) {
        const piece = chunk.subarray(at, at + pieceBytes);
        // A late timer is made up for, so that a busy machine does not change the rate.
        this.#freeAt = Math.max(performance.now() - 200, this.#freeAt) + piece.length / this.bytesPerMs;
        if (!this.isOpen) await delay(this.#freeAt - performance.now());
        this.receivers.push(host);
        yield piece;
      }
    }
  }
}

interface Case {
  readonly hosts?: readonly HostKind[];
  /** Answers the requests for the URL. Without it the hosts get none. */
  readonly page?: (response: ServerResponse, link: SlowLink) => unknown;
  /** The link becomes fast after this line. */
  readonly opensAt?: RegExp;
  /** The link becomes very slow after this line. */
  readonly narrowsAt?: RegExp;
  readonly isFast?: boolean;
  readonly pace?: Upload['pace'];
}

async function delivered({ hosts = three, page, opensAt, narrowsAt, isFast = false, pace }: Case) {
  const link = new SlowLink();
  link.isOpen = isFast;
  let requests = 0;
  const server = createServer((_request, response) => {
    requests += 1;
    page?.(response, link);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = page && `http://127.0.0.1:${(server.address() as AddressInfo).port}/k3s`;
  try {
    const { origins, sentBytes, lines } = await deliver({
      hosts,
      content,
      pace,
      spread: { onSlowLink: { url } },
      link: link.carry,
      onLine: (line) => {
        if (narrowsAt?.test(line)) link.bytesPerMs = 10;
        if (opensAt?.test(line)) link.isOpen = true;
      },
    });
    const said = lines.join('\n');
    return { origins, sorted: origins.toSorted(), copies: sentBytes / content.length, said, requests, link };
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

const serves = (response: ServerResponse): unknown => response.end(content);

it('on a fast link every host gets an upload, and none asks for the URL', async () => {
  expect(await delivered({ page: serves, isFast: true })).toMatchObject({
    origins: ['control', 'control', 'control'],
    copies: 3,
    requests: 0,
    said: '',
  });
});

describe.concurrent('on a slow link', () => {
  it('one host downloads the file, and the others copy it', async () => {
    const { sorted, copies, requests, said, link } = await delivered({ page: serves });
    expect({ sorted, requests }).toEqual({ sorted: ['host', 'host', 'url'], requests: 1 });
    expect(new Set(link.receivers).size).toBe(3);
    expect(copies).toBeLessThan(0.5);
    expect(said).toMatch(
      /the upload is slow \(.*B\/s\), so the other nodes wait.*\n.*trying to download http:/,
    );
  });

  it('a single host downloads it too', async () => {
    expect((await delivered({ hosts: ['any'], page: serves })).origins).toEqual(['url']);
  });

  it.skipIf(!hasProgram('wget'))('a host with wget downloads it too', async () => {
    expect((await delivered({ hosts: ['wget'], page: serves })).origins).toEqual(['url']);
  });

  it('hosts that wait for their turn get no upload', async () => {
    const { sorted, link } = await delivered({ page: serves, pace: { atOnce: 1 } });
    expect(sorted).toEqual(['host', 'host', 'url']);
    expect(new Set(link.receivers).size).toBe(1);
  });

  it('without a URL it is sent once, and the others say what they wait for', async () => {
    const { sorted, copies, said } = await delivered({ opensAt: /waiting for another node/ });
    expect(sorted).toEqual(['control', 'host', 'host']);
    expect(copies).toBeLessThan(1.3);
    expect(said).toMatch(/waiting for another node to pass the file on: host\d has \d+% of 9\.4 MB/);
  });

  it('the host that tries is one with a download program and without a proxy', async () => {
    const { origins } = await delivered({ hosts: ['perl', 'proxied', 'any'], page: serves });
    expect(origins).toEqual(['host', 'host', 'url']);
  });

  it('hosts that are closed to each other each download it', async () => {
    const { origins, requests } = await delivered({
      hosts: ['firewalled', 'firewalled', 'firewalled'],
      page: serves,
    });
    expect({ origins, requests }).toEqual({ origins: ['url', 'url', 'url'], requests: 3 });
  });

  it('a server that never answers delays nothing', async () => {
    const { sorted, requests } = await delivered({
      page: (_response, link) => {
        link.isOpen = true;
      },
    });
    expect({ sorted, requests }).toEqual({ sorted: ['control', 'host', 'host'], requests: 1 });
  });

  const endless = (response: ServerResponse): void => {
    response.write(content, (error) => error ?? endless(response));
  };

  it.each<[string, NonNullable<Case['page']>, RegExp]>([
    ['an error', (response) => response.writeHead(403).end(), /failed, and the upload goes on: curl: .*403/],
    ['another file', (response) => response.end(randomFile(9)), /failed.*another file than the control node/],
    ['a login page', (response) => response.end('<html>'), /failed.*another file than the control node/],
    ['an endless file', endless, /failed, and the upload goes on/],
    ['half of the file', (response) => response.write(content.subarray(0, 5e6)), /is slower than the upload/],
  ])('the upload goes on if the server sends %s', async (_what, page, message) => {
    const { sorted, copies, requests, said } = await delivered({ page, opensAt: /the download/ });
    expect({ sorted, requests }).toEqual({ sorted: ['control', 'host', 'host'], requests: 1 });
    expect(copies).toBeLessThan(1.3);
    expect(said).toMatch(message);
  });

  it('all uploads go on if one is no faster alone', async () => {
    const { copies, said } = await delivered({ narrowsAt: /is slow/, opensAt: /no faster alone/ });
    expect(said).toMatch(/the upload is no faster alone, so the others go on too/);
    expect(copies).toBe(3);
  });
});

it.concurrent('a host that waits for its turn to upload says so', async () => {
  const link = new SlowLink();
  const { lines } = await deliver({
    hosts: ['any', 'any', 'any'],
    content,
    pace: { atOnce: 2 },
    link: link.carry,
    onLine: () => {
      link.isOpen = true;
    },
  });
  expect(lines).toEqual([
    'host2: waiting for its turn to upload: the control node sends 2 files at a time (uploads)',
  ]);
});
