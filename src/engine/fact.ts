import type { FleetError } from '../core/errors.ts';
import { oncePer } from '../core/once-per.ts';
import { type AskedOfMany, alone, type ShellScript, sh } from '../core/shell.ts';
import type { ApiFailure } from '../kubernetes/api-failure.ts';
import type { Api } from '../kubernetes/api-reader.ts';
import type { Answer } from '../ssh/connection.ts';

/**
 * A small read-only query on a host, with the parser for its output. Facts with the same key are the same query, which runs once per
 * round trip. Keys are `family:subject` (`file:/etc/hosts`, `service:k3s`), so that check mode can name the facts that a change touches.
 */
export interface Fact<Value> {
  readonly key: string;
  /** POSIX sh for dash, bash and BusyBox ash. Changes nothing; reads no stdin; ends quickly. */
  readonly sh: ShellScript;
  /** For a query that runs for many subjects: those of one kind in a round trip share a process. `sh` runs this query alone. */
  readonly ofMany?: AskedOfMany;
  /** Throws only for output that cannot be parsed. A missing tool or empty output is a regular value. */
  readonly parse: (answer: Answer) => Value;
  /**
   * True for facts that change by themselves or through actions on other hosts. They are queried again after any action on any host.
   * `'cluster'` for facts that writing files cannot change, such as a node's readiness: they stay valid for some seconds after a step
   * that only writes files.
   */
  readonly volatile?: true | 'cluster';
  /** The query mostly waits for a server, so it runs at the same time as the others of a round trip without actions. */
  readonly overlaps?: true;
  /** How a guard finds out whether a result is still valid. Default, and for `undefined`: `sh` must print exactly the same again. */
  readonly recheck?: (answer: Answer) => Recheck | undefined;
  /**
   * For check mode: names for the things that the fact is about, which are equal for facts that reach one thing by different paths.
   * @param valuesOf gives the expected and the observed value of a fact of the same host, as far as they are known
   */
  readonly subjects?: (valuesOf: (key: string) => readonly unknown[]) => readonly string[];
  /** For check mode, where the key is a path: the same key with the symlinks among its directories resolved. */
  readonly physicalKey?: (answer: Answer) => string;
}

/** A read-only query of Kubernetes' API, through a host and with its credentials. */
export interface ApiFact<Value> extends Pick<Fact<Value>, 'key'> {
  /** `undefined` only for a fact that nothing but an action on its host changes. */
  readonly volatile: Fact<Value>['volatile'];
  /** On the host. Default: that of the admin, which only a server has. */
  readonly kubeconfig?: string;
  /** @param onHost runs a shell query on the same host, for a fact that needs both */
  readonly read: (api: Api, onHost: AskOnHost) => Promise<Value>;
  /** The value if `read` throws because the API refuses or is away. */
  readonly unavailable: (failure: ApiFailure) => Value;
}

export type AskOnHost = <Value>(fact: Fact<Value>) => Promise<Value>;

export type AnyFact<Value> = Fact<Value> | ApiFact<Value>;

export function isShellFact<Value>(fact: AnyFact<Value>): fact is Fact<Value> {
  return 'sh' in fact;
}

/** Queries hosts outside of a task. The value is `undefined` if the host is unreachable, or the output cannot be parsed. */
export interface FactReader {
  /** Uses a result that is still valid. */
  ask<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined>;
  /** Ignores earlier results. */
  askAgain<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined>;
}

/** A script, and what it prints as long as a fact is unchanged. */
export interface Recheck {
  /** Must neither exit nor exec. Default: the fact's `sh`. */
  readonly sh?: ShellScript;
  /** The output of both streams. Any text may appear between two parts. */
  readonly expected: readonly string[];
  readonly code: number;
}

/** Whether one of the patterns, each a key or `prefix*`, matches the key of a fact. */
export function touches(patterns: readonly string[], key: string): boolean {
  return patterns.some((pattern) =>
    pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : pattern === key,
  );
}

/** Makes a fact that is queried together with others of its kind. */
export function ofMany<Value>(fact: Omit<Fact<Value>, 'sh'> & { readonly ofMany: AskedOfMany }): Fact<Value> {
  return { ...fact, sh: alone(fact.ofMany) };
}

/** A key that is equal for facts that can share a process. */
export function kindOf({ ofMany, key }: Fact<unknown>): string {
  return ofMany === undefined ? key : kindOfMany(ofMany);
}

const kindOfMany = oncePer(({ before, each }: AskedOfMany) => `${before?.text}\n${each.text}`);

/** A read-only query on the control node: a local file, the latest version of a channel. */
export interface ControlFact<Value> {
  readonly key: string;
  readonly read: () => Promise<Value>;
  /**
   * Default: it is read again after any action. `'run'` is for downloads, which all hosts must agree on; `'until-local-action'` for
   * local files that take long to read.
   */
  readonly lasts?: 'run' | 'until-local-action';
}

/** A step's query on its host, another host, several hosts or the control node. */
type Query<Value> = HostQuery<Value> | AttemptedQuery<Value> | EachQuery<Value> | ControlQuery<Value>;

export interface HostQuery<Value> {
  readonly of: 'host';
  readonly fact: AnyFact<Value>;
  /** Inventory name. Default: the step's host. */
  readonly host?: string;
  /** The step never alters this fact, regardless of its `alters`. For queries that many steps share. */
  readonly isContext?: true;
  /** Check mode uses the present result even after a change that touches the fact. */
  readonly isStable?: true;
}

/** A query that yields the error instead of failing the step. */
export interface AttemptedQuery<Value> {
  readonly of: 'attempt';
  readonly fact: AnyFact<unknown>;
  /** Never set: it only carries the result type. */
  readonly valueType?: (value: Value) => void;
}

export interface EachQuery<Value> {
  readonly of: 'each';
  /** The fact for a host, if it varies by host, for example with the data directory. */
  readonly factFor?: (host: string) => AnyFact<unknown>;
  /** The fact for all hosts, or for the first host if `factFor` is set. */
  readonly fact: AnyFact<unknown>;
  readonly hosts: readonly string[];
  /** As in `HostQuery`. */
  readonly isContext?: true;
  readonly isStable?: true;
  /** Never set: it only carries the result type, a map from host name to value. */
  readonly valueType?: (value: Value) => void;
}

export interface ControlQuery<Value> {
  readonly of: 'control';
  readonly fact: ControlFact<Value>;
  /** For a value that facts of hosts can overrule. */
  readonly correction?: Correction<Value>;
}

interface Correction<Value> {
  readonly question: EachQuery<ReadonlyMap<string, unknown>>;
  corrected(value: Value, byHost: ReadonlyMap<string, unknown>): Value;
}

export type Queries<Observed> = { readonly [Name in keyof Observed]: Query<Observed[Name]> };

/** Queries the step's host. */
export function ask<Value>(fact: AnyFact<Value>): HostQuery<Value> {
  return { of: 'host', fact };
}

/**
 * Queries the step's host for a step that reads only parts of the fact that neither it nor an earlier change alters, such as the
 * distribution among the host's facts. Such a query never makes the step "known after apply".
 */
export function askStable<Value>(fact: AnyFact<Value>): HostQuery<Value> {
  return { of: 'host', fact, isContext: true, isStable: true };
}

/** Queries the step's host, which may be unreachable. Such a host does not fail the run when the initial facts are gathered. */
export function attempt<Value>(fact: AnyFact<Value>): AttemptedQuery<Value | FleetError> {
  return { of: 'attempt', fact };
}

/** Queries another inventory host. The step fails if that host is unreachable. */
export function askOn<Value>(host: string, fact: AnyFact<Value>): HostQuery<Value> {
  return { of: 'host', host, fact };
}

/**
 * Queries several hosts. An unreachable host is `undefined` in the map, and the step decides what that means.
 * @param fact the same for all, or made for each host
 */
export function askEach<Value>(
  hosts: readonly string[],
  fact: AnyFact<Value> | ((host: string) => AnyFact<Value>),
): EachQuery<ReadonlyMap<string, Value | undefined>> {
  if (typeof fact !== 'function') return { of: 'each', fact, hosts };
  // At once: hosts share the queries of a step by what `look` has read when it returns.
  const facts = new Map(hosts.map((host) => [host, fact(host)]));
  const factFor = (host: string): AnyFact<Value> => facts.get(host) ?? fact(host);
  return { of: 'each', fact: hosts[0] === undefined ? unasked : factFor(hosts[0]), factFor, hosts };
}

/** The fact of a query on no host. */
const unasked: Fact<undefined> = { key: 'fleet:unasked', sh: sh`true`, parse: () => undefined };

/** The fact that a query reads on one of its hosts. */
export function factAsked(
  query: HostQuery<unknown> | AttemptedQuery<unknown> | EachQuery<unknown>,
  host: string,
): AnyFact<unknown> {
  return (query.of === 'each' ? query.factFor?.(host) : undefined) ?? query.fact;
}

/** The hosts that a query runs on. `own` is the host that the step works on. */
export function hostsAsked(
  query: HostQuery<unknown> | AttemptedQuery<unknown> | EachQuery<unknown>,
  own: string,
): readonly string[] {
  if (query.of === 'each') return query.hosts;
  return [query.of === 'host' ? (query.host ?? own) : own];
}

export function askControl<Value>(fact: ControlFact<Value>): ControlQuery<Value> {
  return { of: 'control', fact };
}

/** Queries the control node, and corrects the result with a fact of some hosts. The step gets only the corrected value. */
export function askCorrected<Value, OfHost>(
  fact: ControlFact<Value>,
  [hosts, ofHost]: readonly [hosts: readonly string[], fact: AnyFact<OfHost>],
  corrected: (value: Value, byHost: ReadonlyMap<string, OfHost | undefined>) => Value,
): ControlQuery<Value> {
  const question = { of: 'each', fact: ofHost, hosts, isContext: true } as const;
  return { of: 'control', fact, correction: { question, corrected } };
}

type AnyQueries = Queries<Record<string, unknown>>;

const correctionName = (name: string): string => `${name} (correction)`;

/** The queries of a step, plus the queries of their corrections. */
export function withCorrections(queries: AnyQueries): AnyQueries {
  let all = queries;
  for (const name in queries) {
    const asked = queries[name];
    if (asked?.of === 'control' && asked.correction)
      all = { ...all, [correctionName(name)]: asked.correction.question as EachQuery<unknown> };
  }
  return all;
}

/** Applies the corrections to the results of `withCorrections`. */
export function correctedAnswers(
  queries: AnyQueries,
  answers: Record<string, unknown>,
): Record<string, unknown> {
  let result = answers;
  for (const [name, asked] of Object.entries(queries)) {
    if (asked.of !== 'control' || asked.correction === undefined) continue;
    const { [correctionName(name)]: byHost, ...rest } = result;
    result = {
      ...rest,
      [name]: asked.correction.corrected(rest[name], byHost as ReadonlyMap<string, unknown>),
    };
  }
  return result;
}
