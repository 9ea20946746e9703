import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { PassThrough } from 'node:stream';
import { startDeadline } from '../../core/deadline.ts';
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
/** With fewer hosts, peer-to-peer transfer saves too little. */
const minPeers = 3;
/** How many hosts fetch from one at the same time. Each round triples the number of hosts that have the file. */
const servedAtOnce = 2;
/** If direct uploads make no progress for this long, the other hosts stop waiting for them. */
const stalledAfterMs = 15_000;
const untilListeningMs = 10_000;

/** A host that has a file and can serve it to others. */
interface Seeder {
  readonly session: HostSession;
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

/** The two ways to bring a file to a host. */
export interface TransferMethods {
  /** Uploads from the control node. After the last byte, the host checksums and flushes the file without reporting progress. */
  readonly direct: (onProgress: (isAll: boolean) => void) => Promise<void>;
  /** Lets the host fetch the file from a peer. */
  readonly fetch: (offer: Offer) => Promise<Fetched>;
}

/**
 * Distributes one file to many hosts: it is uploaded to the first host, then copied from peer to peer in a tree. Hosts that cannot fetch
 * get a direct upload. If the first host cannot serve, others get an upload until one can. Nothing is relayed through the control node:
 * that would cost its uplink as much as an upload, and its downlink too.
 */
class Swarm {
  readonly #donors: Seeder[] = [];
  #direct = 0;
  #lastProgress = 0;
  #wake: (() => void)[] = [];

  async bring(of: Receiver, methods: TransferMethods): Promise<void> {
    for (let isAble = true; ; ) {
      const able = this.#donors.filter((seeder) => seeder.isAble);
      const [free] = able
        .filter(({ serving }) => serving < servedAtOnce)
        .sort((a, b) => a.serving - b.serving);
      if (isAble && free !== undefined) {
        const outcome = await this.#fetchFrom(free, methods);
        if (outcome === 'fetched') return this.#join(of);
        if (outcome !== 'no offer') isAble = false;
        continue;
      }
      if (!isAble || (able.length === 0 && this.#mayBeSentDirectly())) return this.#sendDirectly(of, methods);
      await this.#nextChange();
    }
  }

  /**
   * At first one host gets an upload and the others wait. If no host that has the file can serve it, the number of parallel uploads grows
   * to the number of those hosts.
   */
  #mayBeSentDirectly(): boolean {
    const isStalled = this.#direct > 0 && performance.now() - this.#lastProgress > stalledAfterMs;
    return this.#direct < Math.max(1, this.#donors.length) || isStalled;
  }

  #join(of: Receiver): void {
    this.#donors.push({ ...of, serving: 0, isAble: true });
    this.#wakeAll();
  }

  async #sendDirectly(of: Receiver, methods: TransferMethods): Promise<void> {
    this.#direct += 1;
    this.#lastProgress = performance.now();
    try {
      await methods.direct((isAll) => {
        this.#lastProgress = isAll ? Number.POSITIVE_INFINITY : performance.now();
      });
      // Before the waiting hosts are woken, which would otherwise find no host that has the file.
      this.#join(of);
    } finally {
      this.#direct -= 1;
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

  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, stalledAfterMs);
      this.#wake.push(() => {
        clearTimeout(timer);
        resolve();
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
 * By sha256, for the whole run: a server that got a file early can pass it to the agents later. Hosts of other runs in this process
 * belong to other clusters, whose networks may have the same addresses.
 */
const swarmsOf = oncePer((_run: object) => new Map<string, Swarm>());

/** Whether a file is distributed from peer to peer. */
export function isSpread(upload: Upload, file: LocalFile): boolean {
  return upload.spread !== undefined && upload.spread.peers >= minPeers && file.size >= spreadFromBytes;
}

/** Transfers a file to a host, from a peer or directly. @throws the errors of `methods.direct` */
export async function spreadFile(
  session: HostSession,
  upload: Upload,
  file: LocalFile,
  methods: TransferMethods,
): Promise<void> {
  const named = upload.spread?.address ?? '';
  const address = isIP(named) ? named : await addressReached(session);
  // Without an address other hosts cannot reach it.
  if (address === '') return methods.direct(() => {});
  const swarm = kept(swarmsOf(session.clock), file.sha256, () => new Swarm());
  await swarm.bring({ session, address, path: upload.path, sizeBytes: file.size }, methods);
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
  const lifeS = serverLifeS(seeder.sizeBytes);
  const secret = randomBytes(24).toString('hex');
  const stdin = new PassThrough();
  let stdout = '';
  const { promise: listening, resolve: onPort } = deferred<number | undefined>();
  const ended = seeder.session
    .runBeside(serveScript(seeder.address, seeder.path, secret, scaled(lifeS)), {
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
  return { offer: { address: seeder.address, port, secret }, stop };
}
