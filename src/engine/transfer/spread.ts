import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { PassThrough } from 'node:stream';
import { deferred } from '../../core/deferred.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Upload } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { serveScript } from './file-server-script.ts';
import type { LocalFile } from './local-file.ts';

/** For smaller files, starting a server takes longer than sending them. */
const spreadFromBytes = 16 * 1024 * 1024;
/** With fewer hosts, passing files on saves too little. */
const fewestPeers = 3;
/** How many hosts fetch from one at the same time. Each round triples the number of hosts that have the file. */
const servedAtOnce = 2;
/** If the hosts that are sent the file have received nothing for so long, the others no longer wait for them. */
const stalledAfterMs = 15_000;
const untilListeningMs = 10_000;

/** A host that has a file and can pass it on. */
interface Donor {
  readonly session: HostSession;
  readonly address: string;
  readonly path: string;
  readonly sizeBytes: number;
  serving: number;
  isAble: boolean;
}

type Receiver = Pick<Donor, 'session' | 'address' | 'path' | 'sizeBytes'>;

/** Where a host can fetch a file from, for one fetch. */
export interface Offer {
  readonly address: string;
  readonly port: number;
  readonly secret: string;
}

/** `unable`: the host has no program to fetch with. */
export type Fetched = 'fetched' | 'failed' | 'unable';

/** The two ways to bring a file to a host. */
export interface Ways {
  /** Sends it from the control machine. Once all bytes are sent, the host sums and flushes the file in silence. */
  readonly direct: (onProgress: (isAll: boolean) => void) => Promise<void>;
  /** Lets the host fetch it from another one. */
  readonly fetch: (offer: Offer) => Promise<Fetched>;
}

/**
 * One file on its way to many hosts: it is sent to the first one, and then passed on in a tree. Hosts that cannot fetch are sent
 * it directly. If the first host cannot serve, others are sent the file until one can. Nothing is relayed through the control
 * machine: that would cost its uplink as much as sending the file, and its downlink too.
 */
class Swarm {
  readonly #donors: Donor[] = [];
  #direct = 0;
  #lastProgress = 0;
  #wake: (() => void)[] = [];

  async bring(of: Receiver, ways: Ways): Promise<void> {
    for (let isAble = true; ; ) {
      const able = this.#donors.filter((donor) => donor.isAble);
      const [free] = able
        .filter(({ serving }) => serving < servedAtOnce)
        .sort((a, b) => a.serving - b.serving);
      if (isAble && free !== undefined) {
        const outcome = await this.#fetchFrom(free, ways);
        if (outcome === 'fetched') return this.#join(of);
        if (outcome !== 'no offer') isAble = false;
        continue;
      }
      if (!isAble || (able.length === 0 && this.#mayBeSentDirectly())) return this.#sendDirectly(of, ways);
      await this.#change();
    }
  }

  /**
   * At first one host is sent the file and the others wait. If the hosts that have it cannot serve, as many more are sent it at
   * once.
   */
  #mayBeSentDirectly(): boolean {
    const isStalled = this.#direct > 0 && performance.now() - this.#lastProgress > stalledAfterMs;
    return this.#direct < Math.max(1, this.#donors.length) || isStalled;
  }

  #join(of: Receiver): void {
    this.#donors.push({ ...of, serving: 0, isAble: true });
    this.#tellAll();
  }

  async #sendDirectly(of: Receiver, ways: Ways): Promise<void> {
    this.#direct += 1;
    this.#lastProgress = performance.now();
    try {
      await ways.direct((isAll) => {
        this.#lastProgress = isAll ? Number.POSITIVE_INFINITY : performance.now();
      });
      // Before the waiting hosts are woken, which else would find no host that has the file.
      this.#join(of);
    } finally {
      this.#direct -= 1;
      this.#tellAll();
    }
  }

  async #fetchFrom(donor: Donor, ways: Ways): Promise<Fetched | 'no offer'> {
    donor.serving += 1;
    try {
      const served = await serve(donor);
      if (served === undefined) {
        donor.isAble = false;
        return 'no offer';
      }
      try {
        return await ways.fetch(served.offer);
      } finally {
        await served.stop();
      }
    } finally {
      donor.serving -= 1;
      this.#tellAll();
    }
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, stalledAfterMs);
      this.#wake.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  #tellAll(): void {
    const waking = this.#wake;
    this.#wake = [];
    for (const wake of waking) wake();
  }
}

/**
 * By sha256, for the whole run: a server that got a file early can pass it to the agents later. Hosts of other runs in this process
 * belong to other clusters, whose networks may have the same addresses.
 */
const swarmsOf = oncePer((_run: object) => new Map<string, Swarm>());

/** Whether hosts pass a file on to each other. */
export function isSpread(upload: Upload, file: LocalFile): boolean {
  return upload.spread !== undefined && upload.spread.peers >= fewestPeers && file.size >= spreadFromBytes;
}

/** Brings a file to a host, from another one or directly. @throws what `ways.direct` throws */
export async function bringSpread(
  session: HostSession,
  upload: Upload,
  file: LocalFile,
  ways: Ways,
): Promise<void> {
  const named = upload.spread?.address ?? '';
  const address = isIP(named) ? named : await addressReached(session);
  // Without an address other hosts cannot reach it.
  if (address === '') return ways.direct(() => {});
  const swarm = kept(swarmsOf(session.clock), file.sha256, () => new Swarm());
  await swarm.bring({ session, address, path: upload.path, sizeBytes: file.size }, ways);
}

/**
 * The address at which ssh reached the host, from sshd. Names are not looked up: with `airgap_dir` no name server may be asked.
 * Empty if sshd does not tell it.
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
  donor: Donor,
): Promise<{ readonly offer: Offer; readonly stop: () => Promise<void> } | undefined> {
  const lifeS = serverLifeS(donor.sizeBytes);
  const secret = randomBytes(24).toString('hex');
  const stdin = new PassThrough();
  let said = '';
  const { promise: listening, resolve: onPort } = deferred<number | undefined>();
  const ended = donor.session
    .runBeside(serveScript(donor.address, donor.path, secret, scaled(lifeS)), {
      stdin,
      deadlineMs: lifeS * 1000,
      onStdout: (chunk) => {
        said += chunk.toString('latin1');
        const port = /^port (\d+)\n/.exec(said)?.[1];
        if (port !== undefined) onPort(Number(port));
      },
    })
    // Without a server the file is sent directly.
    .then(
      () => onPort(undefined),
      () => onPort(undefined),
    );
  const timer = setTimeout(() => onPort(undefined), scaled(untilListeningMs));
  const port = await listening;
  clearTimeout(timer);
  const stop = async (): Promise<void> => {
    stdin.end();
    await ended;
  };
  if (port === undefined) {
    stdin.end();
    return undefined;
  }
  return { offer: { address: donor.address, port, secret }, stop };
}
