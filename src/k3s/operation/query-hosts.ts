import { setMaxListeners } from 'node:events';
import { startDeadline } from '../../core/deadline.ts';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import type { AnyFact, FactReader } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type Known, valueIn } from '../../engine/hosts/fact-store.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { Sessions } from '../../engine/hosts/sessions.ts';
import type { TaskBecome } from '../../engine/play.ts';
import { connectionsTo } from './connect.ts';
import { type OperationContext, unlessAborted } from './context.ts';
import { queryFailed, queryTimedOut } from './error-codes.ts';
import type { LoadedCluster } from './loaded-cluster.ts';

/** The facts that one host has returned. */
export class QueryResult {
  constructor(
    readonly host: string,
    private readonly known: ReadonlyMap<string, Known>,
    /** For connecting and querying together. */
    readonly durationMs: number,
    /** Set if the host was unreachable. */
    readonly failed?: FleetError,
  ) {}

  /** `undefined` if the fact was not queried, or its output could not be parsed. */
  of<Value>(fact: AnyFact<Value> | undefined): Value | undefined {
    const known = fact && this.known.get(fact.key);
    return known !== undefined && 'value' in known ? (known.value as Value) : undefined;
  }

  /** Why a fact has no value. */
  errorOf(fact: AnyFact<unknown>): FleetError | undefined {
    const known = this.known.get(fact.key);
    return known !== undefined && 'error' in known ? known.error : this.failed;
  }
}

type ValueOf<Queried> = Queried extends AnyFact<infer Value> ? Value : undefined;

export interface QueriedHost<Facts> {
  readonly host: Host;
  readonly facts: { readonly [Name in keyof Facts]: ValueOf<Facts[Name]> | undefined };
  readonly result: QueryResult;
}

interface QueryLogin {
  readonly asRoot: boolean;
  /** The `remote_user` of a playbook, by host. */
  readonly remoteUsers?: ReadonlyMap<string, string>;
}

/** Queries all hosts at once, in one round trip each. Changes nothing. @throws Interrupted */
export async function queryHosts<
  Facts extends { readonly [Name in keyof Facts]: AnyFact<unknown> | undefined },
>(
  loaded: Pick<LoadedCluster, 'fleet' | 'options'>,
  context: OperationContext,
  hosts: readonly Host[],
  factsOf: (host: Host) => Facts,
  { asRoot = true, remoteUsers }: Partial<QueryLogin> = {},
): Promise<readonly QueriedHost<Facts>[]> {
  if (hosts.length === 0) return [];
  return withHostQueries(loaded, context, { asRoot, remoteUsers }, (query) =>
    queryEach(query, hosts, factsOf),
  );
}

/** Queries all hosts at once, in one round trip each. */
export function queryEach<Facts extends { readonly [Name in keyof Facts]: AnyFact<unknown> | undefined }>(
  query: HostQueries,
  hosts: readonly Host[],
  factsOf: (host: Host) => Facts,
): Promise<readonly QueriedHost<Facts>[]> {
  // A wrong setting of any host is reported before the first connection.
  const queries = hosts.map((host) => ({
    host,
    named: Object.entries<AnyFact<unknown> | undefined>(factsOf(host)),
  }));
  return Promise.all(
    queries.map(async ({ host, named }) => {
      const result = await query.host(
        host.name,
        named.map(([, fact]) => fact),
      );
      const facts = Object.fromEntries(named.map(([name, fact]) => [name, result.of(fact)]));
      return { host, facts: facts as QueriedHost<Facts>['facts'], result };
    }),
  );
}

/** Queries hosts repeatedly over the same shells. @throws Interrupted */
export async function withHostQueries<Result>(
  loaded: Pick<LoadedCluster, 'fleet' | 'options'>,
  context: OperationContext,
  { asRoot, remoteUsers }: QueryLogin,
  use: (query: HostQueries) => Promise<Result>,
): Promise<Result> {
  // Also ends logins that are still pending when the queries are over.
  const logins = new AbortController();
  setMaxListeners(0, logins.signal);
  const sessions = new Sessions(
    await connectionsTo(loaded, context, { remoteUsers, signal: logins.signal }),
    () => {},
  );
  try {
    return await unlessAborted(context.signal, () =>
      use(new HostQueries(sessions, asRoot ? { enabled: true } : undefined)),
    );
  } finally {
    logins.abort();
    await sessions.close();
  }
}

interface QueryOptions {
  /** After this time the host counts as unreachable. Default: the timeouts of the connection. */
  readonly timeoutMs?: number;
}

export class HostQueries {
  constructor(
    private readonly sessions: Sessions,
    private readonly become: TaskBecome | undefined,
  ) {}

  /** Drops all cached facts, and allows new attempts to reach hosts. */
  refresh(): void {
    this.sessions.forgetAll();
  }

  session(host: string): HostSession {
    return this.sessions.of(host, this.become);
  }

  /** Reads from the hosts that have returned one of these results. The others are not tried again. */
  reader(
    results: readonly { readonly host: string; readonly failed?: FleetError | undefined }[],
  ): FactReader {
    const reached = new Set(results.flatMap(({ host, failed }) => (failed === undefined ? host : [])));
    const ask = async <Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined> =>
      reached.has(host) ? valueIn((await this.session(host).ask([fact])).get(fact.key)) : undefined;
    return {
      ask,
      askAgain: (host, fact) => {
        this.session(host).facts.forget([fact.key]);
        return ask(host, fact);
      },
    };
  }

  /** `undefined` if the host is unreachable. */
  async ask<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined> {
    return (await this.host(host, [fact])).of(fact);
  }

  host(
    host: string,
    facts: readonly (AnyFact<unknown> | undefined)[],
    { timeoutMs }: QueryOptions = {},
  ): Promise<QueryResult> {
    const result = this.#query(
      host,
      facts.filter((fact) => fact !== undefined),
    );
    return timeoutMs === undefined ? result : withTimeout(host, result, timeoutMs);
  }

  async #query(host: string, facts: readonly AnyFact<unknown>[]): Promise<QueryResult> {
    const startedAt = Date.now();
    try {
      const session = this.session(host);
      await session.connect();
      const known = await session.ask(facts);
      return new QueryResult(host, known, Date.now() - startedAt);
    } catch (thrown) {
      return new QueryResult(host, new Map(), Date.now() - startedAt, unreachable(host, thrown));
    }
  }
}

/** The query continues after the timeout, so that a later one finds the host connected. */
async function withTimeout(
  host: string,
  result: Promise<QueryResult>,
  timeoutMs: number,
): Promise<QueryResult> {
  const timedOut = deferred<QueryResult>();
  const cancelDeadline = startDeadline(timeoutMs, () => {
    const error = new FleetError({ ...queryTimedOut({ host, timeoutMs }), host });
    timedOut.resolve(new QueryResult(host, new Map(), timeoutMs, error));
  });
  try {
    return await Promise.race([result, timedOut.promise]);
  } finally {
    cancelDeadline();
  }
}

function unreachable(host: string, thrown: unknown): FleetError {
  if (thrown instanceof FleetError) return thrown.within({ host });
  const reason = thrown instanceof Error ? thrown.message : String(thrown);
  return new FleetError({ ...queryFailed({ reason }), host, cause: thrown });
}
