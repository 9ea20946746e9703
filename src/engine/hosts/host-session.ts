import pLimit, { type LimitFunction } from 'p-limit';
import { FleetError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { kept } from '../../core/once-per.ts';
import { retry } from '../../core/retry.ts';
import type { ShellScript } from '../../core/shell.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Watcher } from '../../kubernetes/api-reader.ts';
import type {
  Answer,
  BatchOptions,
  Become,
  Connection,
  Item,
  RunOptions,
  Shell,
} from '../../ssh/connection.ts';
import { readFact } from '../combined-facts.ts';
import { type AnyFact, type ApiFact, type AskOnHost, type Fact, isShellFact, kindOf } from '../fact.ts';
import type { ActionClock, Stamp } from './action-clock.ts';
import { factMissing, factUnparsable } from './error-codes.ts';
import { FactStore, type Known } from './fact-store.ts';
import { asHostError } from './host-error.ts';
import { NodeApi } from './node-api.ts';

const queryDeadlineMs = 120_000;

/** Gathering the output starts five processes on the host, which cost more than the packets of a few queries. A wait polls one. */
const gatheredFromQueries = 10;

const reconnectForMs = 60_000;
const reconnectEveryMs = 1_000;

/** The queries of a round trip that has not begun, and its results; both by key. */
interface NextRoundTrip {
  readonly facts: Map<string, Fact<unknown>>;
  readonly known: Promise<ReadonlyMap<string, Known>>;
}

/**
 * The connection to one host as one user: an open shell, and the facts that are known. Queries that arrive during a round trip share the
 * next one.
 */
export class HostSession {
  readonly facts: FactStore;
  /** The same for all sessions of a run. */
  readonly clock: ActionClock;
  /** Lets one batch of actions run at a time: tasks of several hosts may be delegated to this one. */
  readonly inTurn: LimitFunction = pLimit(1);
  readonly api: NodeApi = new NodeApi((script, options) => this.runBeside(script, options));
  /** Batches sent after connecting. */
  roundTrips = 0;
  #connection: Promise<Connection> | undefined;
  #shell: Promise<Shell> | undefined;
  #runningBatches = 0;
  #next: NextRoundTrip | undefined;
  /** The facts of the API that are being read, by their key and the time of the clock. */
  readonly #readings = new Map<string, Promise<Known>>();
  #lastRoundTrip: Promise<unknown> = Promise.resolve();
  /** For waits: lets the next query connect to a host that could not be reached before. */
  readonly tryAgain: () => void;

  constructor(
    readonly host: string,
    private readonly options: {
      /** Opens, or shares, the connection. Called again after a loss. */
      readonly open: () => Promise<Connection>;
      readonly tryAgain: () => void;
      readonly become: Become | undefined;
      /** The other sessions with the same host. */
      readonly siblings?: () => readonly HostSession[];
      readonly clock: ActionClock;
      readonly onLost: (reason: string) => void;
      /** No fact is used twice, and queries share no process. */
      readonly oneByOne?: true;
    },
  ) {
    this.tryAgain = options.tryAgain;
    this.clock = options.clock;
    this.facts = new FactStore(options.clock, host, options.oneByOne);
  }

  /**
   * Returns facts by key, and queries the missing ones in one round trip. Callers must use the returned values, not the store: an action
   * on another host may outdate them at any moment. After a lost connection the queries are retried once.
   * @param reader the host whose task needs them
   * @param watcher the wait that asks
   */
  async ask(
    facts: readonly AnyFact<unknown>[],
    reader = this.host,
    watcher?: Watcher,
  ): Promise<ReadonlyMap<string, Known>> {
    const answers = new Map<string, Known>();
    const missing: Fact<unknown>[] = [];
    const readings: Promise<unknown>[] = [];
    for (const fact of facts) {
      const known = this.facts.get(fact.key, reader);
      if (known !== undefined) answers.set(fact.key, known);
      else if (isShellFact(fact)) missing.push(fact);
      else readings.push(this.#sharedReading(fact, watcher).then((read) => answers.set(fact.key, read)));
    }
    if (missing.length > 0) {
      this.#next ??= this.#scheduleRoundTrip();
      for (const fact of missing) if (!this.#next.facts.has(fact.key)) this.#next.facts.set(fact.key, fact);
      const known = await this.#next.known;
      for (const { key } of missing) answers.set(key, known.get(key) as Known);
    }
    if (readings.length > 0) await Promise.all(readings);
    return answers;
  }

  /** Tasks share a reading that has begun after the last action. Waits share their watches instead. */
  #sharedReading(fact: ApiFact<unknown>, watcher: Watcher | undefined): Promise<Known> {
    if (watcher !== undefined || this.options.oneByOne) return this.#read(fact, watcher);
    const key = `${this.clock.now} ${fact.key}`;
    return kept(this.#readings, key, () => this.#read(fact).finally(() => this.#readings.delete(key)));
  }

  async #read(fact: ApiFact<unknown>, watcher?: Watcher): Promise<Known> {
    const stamp = this.clock.stamp();
    const onHost: AskOnHost = async (part) => {
      // A fact that is not volatile is read again only on demand, or when its parts are outdated too.
      if (watcher !== undefined || fact.volatile === undefined) this.facts.forget([part.key]);
      const known = (await this.ask([part])).get(part.key) as Known;
      if ('error' in known) throw known.error;
      return known.value as ReturnType<typeof part.parse>;
    };
    const api = this.api.forReads(fact.kubeconfig, watcher);
    const known = await this.#withReconnect(() => readFact(fact, api, onHost)).then(
      (value): Known => ({ value }),
      (thrown): Known => ({ error: this.#errorOf(fact, thrown) }),
    );
    this.facts.set('error' in known ? { key: fact.key, volatile: true } : fact, known, stamp);
    return known;
  }

  #scheduleRoundTrip(): NextRoundTrip {
    const facts = new Map<string, Fact<unknown>>();
    const known = this.#lastRoundTrip.then(async () => {
      this.#next = undefined;
      // An overlapping query would delay those after it.
      const sorted = sortedByKind([...facts.values()], (fact) => fact).toSorted(
        (one, other) => Number(one.overlaps ?? false) - Number(other.overlaps ?? false),
      );
      const results = await this.#query(sorted);
      return new Map(sorted.map(({ key }, index) => [key, results[index] as Known]));
    });
    this.#lastRoundTrip = known.then(() => {});
    return { facts, known };
  }

  async #query(facts: readonly Fact<unknown>[]): Promise<Known[]> {
    // Taken before sending: an action that ends meanwhile may have come after the query.
    const stamp = this.clock.stamp();
    try {
      const items = facts.map(
        (fact): Item =>
          fact.overlaps && !this.options.oneByOne
            ? { script: fact.sh, overlaps: true }
            : this.queryItem(fact),
      );
      const answers = await this.#withReconnect(() =>
        this.batch(items, { deadlineMs: queryDeadlineMs, gathered: items.length >= gatheredFromQueries }),
      );
      return facts.map((fact, index) => this.learn(fact, answers[index], stamp));
    } catch (thrown) {
      const error = asHostError(thrown, this.host);
      return facts.map((fact) => {
        this.facts.set({ key: fact.key, volatile: true }, { error });
        return { error };
      });
    }
  }

  queryItem({ sh: script, ofMany }: Fact<unknown>): Item {
    return ofMany === undefined || this.options.oneByOne ? { script } : { script, ofMany };
  }

  async #withReconnect<Result>(attempt: () => Promise<Result>): Promise<Result> {
    try {
      return await attempt();
    } catch (thrown) {
      if (!isConnectionLost(thrown)) throw thrown;
      await this.reconnect();
      return attempt();
    }
  }

  /** Parses the output of a query and stores the fact. */
  learn(fact: Fact<unknown>, answer: Answer | undefined, stamp?: Stamp): Known {
    const known = this.#parse(fact, answer);
    this.facts.set(fact, known, stamp);
    return known;
  }

  #parse(fact: Fact<unknown>, answer: Answer | undefined): Known {
    if (answer === undefined) return { error: this.#noResultError(fact.key) };
    try {
      return { value: fact.parse(answer), answer };
    } catch (thrown) {
      return { error: this.#errorOf(fact, thrown), answer };
    }
  }

  #errorOf({ key }: AnyFact<unknown>, thrown: unknown): FleetError {
    const { host } = this;
    if (thrown instanceof FleetError) return thrown.within({ host });
    return new FleetError({ ...factUnparsable({ host, key, reason: whyFailed(thrown) }), host });
  }

  #noResultError(key: string): FleetError {
    return new FleetError({ ...factMissing({ key }), host: this.host });
  }

  /** One round trip on the open shell. @throws FleetError as `Shell.batch` does */
  async batch(
    items: readonly Item[],
    options: Omit<BatchOptions, 'signal'>,
  ): Promise<readonly (Answer | undefined)[]> {
    this.#runningBatches += 1;
    try {
      const shell = await this.#openShell();
      this.roundTrips += 1;
      return await shell.batch(items, options);
    } finally {
      this.#runningBatches -= 1;
    }
  }

  /** A batch of one script. */
  async runScript(script: ShellScript, deadlineMs: number): Promise<Answer> {
    const [answer] = await this.batch([{ script }], { deadlineMs });
    return answer ?? { stdout: '', stderr: 'no response from the host', code: 1 };
  }

  /** Whether a batch would have to wait for another. */
  get isBusy(): boolean {
    return this.#runningBatches > 0;
  }

  /**
   * Closes the idle shells that `become_user` opened on this host for other users than root. Actions may change these accounts: a
   * shell would keep its old groups, and usermod and userdel refuse a user who has a process.
   */
  async closeShellsOfOtherUsers(): Promise<void> {
    const siblings = this.options.siblings?.() ?? [];
    await Promise.allSettled(siblings.map((session) => session.#closeUnprivilegedShell()));
  }

  /** False if `closeShellsOfOtherUsers` closes the shell of this session. */
  get keepsShell(): boolean {
    return (this.options.become?.user ?? 'root') === 'root';
  }

  async #closeUnprivilegedShell(): Promise<void> {
    const shell = this.#shell;
    if (shell === undefined || this.isBusy || this.keepsShell) return;
    this.#shell = undefined;
    await (await shell).close();
  }

  /** Runs a script on a separate channel, so that the open shell stays available. */
  async runBeside(script: ShellScript, options: Omit<RunOptions, 'become'>): Promise<Answer> {
    const connection = await this.connect();
    this.roundTrips += 1;
    return connection.run(script, {
      ...options,
      ...(this.options.become === undefined ? {} : { become: this.options.become }),
    });
  }

  connect(): Promise<Connection> {
    this.#connection ??= this.#openAndWatch().catch((error) => {
      this.#connection = undefined;
      throw error;
    });
    return this.#connection;
  }

  async #openAndWatch(): Promise<Connection> {
    const connection = await this.options.open();
    void connection.closed.then((reason) => {
      this.#connection = undefined;
      this.#shell = undefined;
      if (reason !== undefined) this.options.onLost(reason.message);
    });
    return connection;
  }

  #openShell(): Promise<Shell> {
    this.#shell ??= this.connect()
      .then((connection) => connection.openShell(this.options.become))
      .catch((error) => {
        this.#shell = undefined;
        throw error;
      });
    return this.#shell;
  }

  /** Tries to connect for a minute. @throws the last failure */
  async reconnect(): Promise<void> {
    const deadline = Date.now() + scaled(reconnectForMs);
    const attempt = async (): Promise<void> => {
      this.tryAgain();
      await this.#openShell();
    };
    await retry(attempt, (error) => {
      if (Date.now() + reconnectEveryMs > deadline) throw error;
      return reconnectEveryMs;
    });
  }

  /** Closes the connection. The next call opens a new one. */
  async disconnect(): Promise<void> {
    const connection = await this.#connection?.catch(() => undefined);
    this.#connection = undefined;
    this.#shell = undefined;
    await connection?.close();
  }
}

export function isConnectionLost(thrown: unknown): boolean {
  return thrown instanceof FleetError && thrown.code === 'CONNECTION_LOST';
}

/** Sorts queries of the same kind next to each other, so that they share a process. */
export function sortedByKind<Query>(
  queries: readonly Query[],
  factOf: (query: Query) => Fact<unknown>,
): readonly Query[] {
  return groupBy(queries, (query) => kindOf(factOf(query))).flat();
}
