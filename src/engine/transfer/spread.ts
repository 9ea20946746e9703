import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { PassThrough } from 'node:stream';
import { startDeadline } from '../../core/deadline.ts';
import { deferred } from '../../core/deferred.ts';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { formatBytes } from '../../core/wording.ts';
import type { Origin } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { serveScript } from './file-server-script.ts';
import { waitReportedAfterMs } from './upload-pace.ts';

/** How many hosts fetch from one at the same time. Each round triples the number of hosts that have the file. */
const servedAtOnce = 2;
/** If direct uploads make no progress for this long, the other hosts stop waiting for them. */
const stalledAfterMs = 15_000;
const untilListeningMs = 10_000;

/** A host that has a file and can serve it to others. */
interface Seeder {
  readonly session: HostSession;
  /** For a name, the address that ssh has reached is used. */
  readonly address: string;
  readonly path: string;
  readonly sizeBytes: number;
  serving: number;
  isAble: boolean;
}

type Receiver = Pick<Seeder, 'session' | 'address' | 'path' | 'sizeBytes'>;

/** Where a host can fetch a file from, for one fetch. */
export interface Offer {
  readonly address: string;
  readonly port: number;
  readonly secret: string;
}

/** `unable`: the host has no program to fetch with. */
export type Fetched = 'fetched' | 'failed' | 'unable';

/** The ways to bring a file to a host. */
interface TransferMethods {
  /**
   * Without a peer. After the last byte, the host checksums and flushes the file without reporting progress.
   * @returns `undefined` if it has given way to another host
   */
  readonly direct: (onProgress: (arrivedBytes: number) => void) => Promise<Origin | undefined>;
  /** Lets the host fetch the file from a peer. */
  readonly fetch: (offer: Offer) => Promise<Fetched>;
  /** While it holds, the host neither waits for a peer nor fetches from one. */
  readonly isDirectForAll: () => boolean;
  /** After this time without a peer the host gets the file directly. */
  readonly waitMs: number;
  readonly onWait: (reason: string) => void;
}

/**
 * Distributes one file to many hosts: it is uploaded to the first host, then copied from peer to peer in a tree. Hosts that cannot fetch
 * get a direct upload. If the first host cannot serve, others get an upload until one can. Nothing is relayed through the control node:
 * that would cost its uplink as much as an upload, and its downlink too.
 */
export class Swarm {
  readonly #donors: Seeder[] = [];
  /** The hosts that are getting the file directly, and how many bytes they have. */
  readonly #direct = new Map<Receiver, number>();
  #lastProgress = 0;
  #wake: (() => void)[] = [];

  /** @throws the errors of `methods.direct` */
  async bring(of: Receiver, methods: TransferMethods): Promise<Origin> {
    const began = performance.now();
    for (let isAble = true; ; ) {
      const able = this.#donors.filter((seeder) => seeder.isAble);
      const [free] = able
        .filter(({ serving }) => serving < servedAtOnce)
        .sort((a, b) => a.serving - b.serving);
      if (
        !isAble ||
        methods.isDirectForAll() ||
        (free === undefined && performance.now() - began > methods.waitMs) ||
        (able.length === 0 && this.#mayBeSentDirectly())
      ) {
        const origin = await this.#sendDirectly(of, methods);
        if (origin !== undefined) return origin;
      } else if (free !== undefined) {
        const outcome = await this.#fetchFrom(free, methods);
        if (outcome === 'fetched') {
          this.#join(of);
          return { from: 'host', host: free.session.host };
        }
        if (outcome !== 'no offer') isAble = false;
      } else if (!(await this.#nextChange())) methods.onWait(this.#waitReason(of));
    }
  }

  /**
   * At first one host gets an upload and the others wait. If no host that has the file can serve it, the number of parallel uploads grows
   * to the number of those hosts.
   */
  #mayBeSentDirectly(): boolean {
    const { size } = this.#direct;
    const isStalled = size > 0 && performance.now() - this.#lastProgress > stalledAfterMs;
    return size < Math.max(1, this.#donors.length) || isStalled;
  }

  #waitReason({ sizeBytes }: Receiver): string {
    const [furthest] = [...this.#direct].sort(([, one], [, other]) => other - one);
    if (furthest === undefined || this.#donors.some(({ isAble }) => isAble))
      return 'the nodes that have it are serving others';
    const [{ session }, arrived] = furthest;
    return `${session.host} has ${Math.floor((100 * arrived) / sizeBytes)}% of ${formatBytes(sizeBytes)}`;
  }

  #join(of: Receiver): void {
    this.#donors.push({ ...of, serving: 0, isAble: true });
    this.#wakeAll();
  }

  async #sendDirectly(of: Receiver, methods: TransferMethods): Promise<Origin | undefined> {
    this.#direct.set(of, 0);
    this.#lastProgress = performance.now();
    try {
      const origin = await methods.direct((arrived) => {
        this.#direct.set(of, arrived);
        this.#lastProgress = arrived === of.sizeBytes ? Number.POSITIVE_INFINITY : performance.now();
        if (methods.isDirectForAll()) this.#wakeAll();
      });
      // Before the waiting hosts are woken, which would otherwise find no host that has the file.
      if (origin !== undefined) this.#join(of);
      return origin;
    } finally {
      this.#direct.delete(of);
      this.#wakeAll();
    }
  }

  async #fetchFrom(seeder: Seeder, methods: TransferMethods): Promise<Fetched | 'no offer'> {
    seeder.serving += 1;
    try {
      const served = await serve(seeder);
      if (served === undefined) {
        seeder.isAble = false;
        return 'no offer';
      }
      try {
        return await methods.fetch(served.offer);
      } finally {
        await served.stop();
      }
    } finally {
      seeder.serving -= 1;
      this.#wakeAll();
    }
  }

  /** @returns false if nothing has changed for some seconds */
  #nextChange(): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, waitReportedAfterMs, false);
      this.#wake.push(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  }

  #wakeAll(): void {
    const waking = this.#wake;
    this.#wake = [];
    for (const wake of waking) wake();
  }
}

/**
 * The address at which ssh reached the host, from sshd. Names are not looked up: with `airgap_dir` no DNS server may be contacted. Empty
 * if sshd does not report it.
 */
async function addressReached(session: HostSession): Promise<string> {
  try {
    const connection = await session.connect();
    const answer = await connection.run(sh`echo "$SSH_CONNECTION"`, { deadlineMs: untilListeningMs });
    const address = answer.stdout.split(' ')[2] ?? '';
    return isIP(address) ? address : '';
  } catch {
    // Sending the file directly will show what is wrong with the connection.
    return '';
  }
}

/** Enough for a slow transfer. After a crash of fleet the server ends by then at the latest. */
function serverLifeS(sizeBytes: number): number {
  return Math.ceil(60 + sizeBytes / 500_000);
}

async function serve(
  seeder: Seeder,
): Promise<{ readonly offer: Offer; readonly stop: () => Promise<void> } | undefined> {
  const address = isIP(seeder.address) ? seeder.address : await addressReached(seeder.session);
  if (address === '') return undefined;
  const lifeS = serverLifeS(seeder.sizeBytes);
  const secret = randomBytes(24).toString('hex');
  const stdin = new PassThrough();
  let stdout = '';
  const { promise: listening, resolve: onPort } = deferred<number | undefined>();
  const ended = seeder.session
    .runBeside(serveScript(address, seeder.path, secret, scaled(lifeS)), {
      stdin,
      deadlineMs: lifeS * 1000,
      onStdout: (chunk) => {
        stdout += chunk.toString('latin1');
        const port = /^port (\d+)\n/.exec(stdout)?.[1];
        if (port !== undefined) onPort(Number(port));
      },
    })
    // Without a server the file is sent directly.
    .then(
      () => onPort(undefined),
      () => onPort(undefined),
    );
  const cancelDeadline = startDeadline(scaled(untilListeningMs), () => onPort(undefined));
  const port = await listening;
  cancelDeadline();
  const stop = async (): Promise<void> => {
    stdin.end();
    await ended;
  };
  if (port === undefined) {
    stdin.end();
    return undefined;
  }
  return { offer: { address, port, secret }, stop };
}
