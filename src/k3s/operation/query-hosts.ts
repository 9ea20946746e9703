import { deferred } from '../../core/deferred.ts';
import { formatDeadline } from '../../core/duration-text.ts';
import { FleetError } from '../../core/errors.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Known } from '../../engine/facts/fact-store.ts';
import { type OpenConnection, Sessions } from '../../engine/hosts/sessions.ts';
import type { TaskBecome } from '../../engine/play.ts';

/** The answers of a host; `failed` if it could not be asked at all. */
export class HostAnswers {
  constructor(
    readonly host: string,
    private readonly known: ReadonlyMap<string, Known>,
    /** For connecting and asking together. */
    readonly durationMs: number,
    readonly failed?: FleetError,
  ) {}

  /** The value of a fact; `undefined` if it was not asked or its answer could not be parsed. */
  of<Value>(fact: Fact<Value>): Value | undefined {
    const known = this.known.get(fact.key);
    return known !== undefined && 'value' in known ? (known.value as Value) : undefined;
  }

  /** Why a fact has no value: the host could not be asked, or its answer could not be parsed. */
  errorOf(fact: Fact<unknown>): FleetError | undefined {
    const known = this.known.get(fact.key);
    return known !== undefined && 'error' in known ? known.error : this.failed;
  }
}

/** For facts that only root can read. */
export const asRoot: TaskBecome = { enabled: true };

/** Facts for a host after its first answers, in a second trip. */
export type AskMore = (answers: HostAnswers) => readonly Fact<unknown>[];

/** Asks all hosts at once, each in one round trip, then disconnects. Changes nothing. */
export async function askHosts(
  open: OpenConnection,
  questions: ReadonlyMap<string, readonly Fact<unknown>[]>,
  become?: TaskBecome,
): Promise<readonly HostAnswers[]> {
  const asker = new HostAsker(open, become);
  try {
    return await asker.ask(questions);
  } finally {
    await asker.close();
  }
}

/** Asks hosts as often as wanted over the same connections: a new one may need a password, or a touch on a security key. */
export class HostAsker {
  readonly #sessions: Sessions;
  readonly #become: TaskBecome | undefined;

  constructor(open: OpenConnection, become?: TaskBecome) {
    this.#sessions = new Sessions(open, () => {});
    this.#become = become;
  }

  /**
   * Asks all hosts at once, each in one round trip.
   * @param patienceMs a host that has not answered after this time counts as out of reach; without it, the deadlines of the connection count
   */
  async ask(
    questions: ReadonlyMap<string, readonly Fact<unknown>[]>,
    { more = () => [], patienceMs }: { readonly more?: AskMore; readonly patienceMs?: number } = {},
  ): Promise<readonly HostAnswers[]> {
    this.#sessions.forgetAll();
    return Promise.all(
      [...questions].map(([host, facts]) => {
        const answers = this.#askHost(host, facts, more);
        return patienceMs === undefined ? answers : orSilent(host, answers, patienceMs);
      }),
    );
  }

  async close(): Promise<void> {
    await this.#sessions.close();
  }

  async #askHost(host: string, facts: readonly Fact<unknown>[], more: AskMore): Promise<HostAnswers> {
    const startedAt = Date.now();
    try {
      const session = this.#sessions.of(host, this.#become);
      await session.connect();
      const known = await session.ask(facts);
      const first = new HostAnswers(host, known, Date.now() - startedAt);
      const others = more(first);
      if (others.length === 0) return first;
      const all = new Map([...known, ...(await session.ask(others))]);
      return new HostAnswers(host, all, Date.now() - startedAt);
    } catch (thrown) {
      return new HostAnswers(host, new Map(), Date.now() - startedAt, unreachable(host, thrown));
    }
  }
}

/** The answers of a host, or that it has given none in time. It is still asked, so that a later question finds it connected. */
async function orSilent(
  host: string,
  answers: Promise<HostAnswers>,
  patienceMs: number,
): Promise<HostAnswers> {
  const silent = deferred<HostAnswers>();
  const timer = setTimeout(() => {
    const error = new FleetError({
      code: 'HOST_UNREACHABLE',
      message: `${host} has not answered for ${formatDeadline(patienceMs)}`,
      fix: `See whether it is up (fleet ping ${host}). ${slowHostAdvice}`,
      host,
    });
    silent.resolve(new HostAnswers(host, new Map(), patienceMs, error));
  }, patienceMs);
  try {
    return await Promise.race([answers, silent.promise]);
  } finally {
    clearTimeout(timer);
  }
}

function unreachable(host: string, thrown: unknown): FleetError {
  if (thrown instanceof FleetError) return thrown.within({ host });
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return new FleetError({ code: 'HOST_UNREACHABLE', message, host, cause: thrown });
}
