import pLimit, { type LimitFunction } from 'p-limit';
import type { Position } from './position.ts';
import { type Arrival, Turn } from './turn.ts';

interface Waiting {
  readonly arrival: Arrival;
  readonly resolve: (turn: Turn) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Keeps the hosts of a batch at one position of their play. A host that asks for its turn waits until all others wait too, or have
 * ended. Then those at the earliest position go on, in the order of the batch, at most `forks` at a time.
 */
export class Lockstep {
  /** In the order of the batch. */
  readonly #active: Set<string>;
  readonly #waiting = new Map<string, Waiting>();
  readonly #forks: LimitFunction;
  /** For each host that is at work: gives its fork to the next. */
  readonly #yieldFork = new Map<string, () => void>();
  #turn: Turn | undefined;

  /** @param onGathered called whenever no host is at work, before some go on */
  constructor(
    hosts: Iterable<string>,
    forks: number,
    private readonly onGathered: () => void,
  ) {
    this.#active = new Set(hosts);
    this.#forks = pLimit(forks);
  }

  /** Whether no other host is left that could tell in which order things happen. */
  get isAlone(): boolean {
    return this.#active.size < 2;
  }

  /** Takes a host through the play. The others wait for it until `play` has ended. */
  async run(host: string, play: () => Promise<void>): Promise<void> {
    await this.#takeFork(host);
    try {
      await play();
    } finally {
      this.#active.delete(host);
      this.#pause(host);
    }
  }

  /** @throws what a host of the turn before has passed to `Turn.failed` */
  turn(arrival: Arrival): Promise<Turn> {
    return new Promise<Turn>((resolve, reject) => {
      this.#waiting.set(arrival.host, { arrival, resolve, reject });
      this.#pause(arrival.host);
    });
  }

  /** Lets a waiting host go on, as soon as a fork is free. */
  #wake(host: string, settle: () => void): void {
    this.#waiting.delete(host);
    void this.#takeFork(host).then(settle);
  }

  #takeFork(host: string): Promise<void> {
    return new Promise((taken) => {
      void this.#forks(
        () =>
          new Promise<void>((done) => {
            this.#yieldFork.set(host, done);
            taken();
          }),
      );
    });
  }

  #pause(host: string): void {
    this.#yieldFork.get(host)?.();
    if (this.#waiting.size === 0 || this.#waiting.size < this.#active.size) return;
    this.onGathered();
    const all = [...this.#active].flatMap((name) => this.#waiting.get(name) ?? []);
    if (!this.#spreadFailure(all)) this.#release(all);
  }

  /** @returns whether a host was failed. It asks for another turn, perhaps at an earlier position than the others */
  #spreadFailure(all: readonly Waiting[]): boolean {
    const turn = this.#turn;
    this.#turn = undefined;
    let hasSpread = false;
    for (const { arrival, reject } of all) {
      const failure = turn?.failureFor(arrival.host);
      if (failure === undefined) continue;
      this.#wake(arrival.host, () => reject(failure));
      hasSpread = true;
    }
    return hasSpread;
  }

  #release(all: readonly Waiting[]): void {
    const isBefore = (one: Position, other: Position): boolean => one.compare(other) < 0;
    const { arrival: first } = all.reduce((earliest, one) =>
      isBefore(one.arrival.position, earliest.arrival.position) ? one : earliest,
    );
    const released = all.filter(
      ({ arrival }) => arrival.task === first.task && !isBefore(first.position, arrival.position),
    );
    const turn = new Turn(released.map(({ arrival }) => arrival));
    this.#turn = turn;
    for (const { arrival, resolve } of released) this.#wake(arrival.host, () => resolve(turn));
  }
}
