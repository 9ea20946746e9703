import { FleetError, type Problem } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { AnyFact } from '../../engine/fact.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import type { ServerIdentity } from '../facts/server-identity.ts';
import { recordAction } from '../node/record-writes.ts';
import { type ClusterIdentity, identifyCluster } from '../planner/cluster-identity.ts';
import { type RecordChanges, recordChanges, withRestoreFinished } from '../planner/desired-records.ts';
import { recordNotSaved } from './error-codes.ts';
import {
  type Activity,
  admission,
  type ConditionName,
  conditionsOf,
  dataRefusal,
  whyAllSilent,
} from './operation-table.ts';

export interface KeeperOptions {
  /** The query of each server. */
  readonly facts: ReadonlyMap<string, AnyFact<ServerIdentity>>;
  /** Adds what the agents know. */
  readonly withOrphans: (identity: ClusterIdentity, run: RolloutRun) => Promise<ClusterIdentity>;
  readonly activity: Activity;
  /** `up --force-bootstrap`: the cluster of the records is given up if no server has it any more. */
  readonly acceptsNewCluster: boolean;
}

/** With these, no record can say what the cluster is. */
const undecided: readonly ConditionName[] = ['newer record', 'two clusters', 'diverged', 'replaced'];

/** Asks the operation table before a run, and keeps the records and guards of the servers up to date. They are no tasks, so no plan has them. */
export class RecordKeeper {
  #identity: ClusterIdentity = identifyCluster(new Map());

  constructor(private readonly options: KeeperOptions) {}

  /** As last read, from the first server that has the cluster's data. */
  get token(): Secret | undefined {
    return this.#identity.servers.find(({ state, token }) => state === 'current' && token)?.token;
  }

  factOf(host: string): AnyFact<ServerIdentity> | undefined {
    return this.options.facts.get(host);
  }

  async read(run: RolloutRun, how: 'ask' | 'askAgain'): Promise<void> {
    const observed = new Map(
      await Promise.all(
        [...this.options.facts].map(async ([host, fact]) => [host, await run[how](host, fact)] as const),
      ),
    );
    const identity = await this.options.withOrphans(identifyCluster(observed), run);
    const isGivenUp =
      this.options.acceptsNewCluster &&
      conditionsOf(identity).some(({ name }) => name === 'lost' || name === 'replaced');
    const withoutRecords = [...observed].map(
      ([host, server]) =>
        [host, server && { ...server, record: undefined, unreadable: 'damaged' as const }] as const,
    );
    this.#identity = isGivenUp ? identifyCluster(new Map(withoutRecords)) : identity;
  }

  /** @throws FleetError if the table refuses the run */
  admit(run: RolloutRun): void {
    const { refusal, warnings } = admission(this.options.activity, this.#identity, hostsOf(run));
    if (refusal !== undefined) throw new FleetError(refusal);
    for (const warning of warnings) run.warn(warning);
    const silent = whyAllSilent(this.#identity);
    if (silent !== undefined && this.options.activity === 'up') run.warn(silent);
  }

  /** For the end of a run, such as a disk that is missing after a reboot. */
  dataProblem(run: RolloutRun): Problem | undefined {
    return dataRefusal(this.options.activity, this.#identity, hostsOf(run));
  }

  /** @param isApplied a complete `up` has succeeded, which finishes a restore */
  needsWrite(isApplied: boolean): boolean {
    return this.#changes(isApplied).size > 0;
  }

  /** Only warns of a failure: this run may be the one that frees the disk. */
  async write(run: RolloutRun, isApplied = false): Promise<void> {
    const writes = [...this.#changes(isApplied)].map(async ([host, record]) => {
      const error = await run.perform(host, [recordAction(this.#identity, host, record)]);
      if (error !== undefined && error.code !== 'INTERRUPTED')
        run.warn(recordNotSaved({ host, reason: error.message }));
      // Steps must not decide on the previous record.
      const fact = this.factOf(host);
      if (fact !== undefined) await run.askAgain(host, fact);
    });
    await Promise.all(writes);
  }

  #changes(isApplied: boolean): RecordChanges {
    const identity = this.#identity;
    const { activity } = this.options;
    if (activity === 'reset' || conditionsOf(identity).some(({ name }) => undecided.includes(name)))
      return new Map();
    return recordChanges(isApplied && activity === 'up' ? withRestoreFinished(identity) : identity);
  }
}

function hostsOf({ plays }: RolloutRun): readonly string[] {
  return plays.flatMap((play) => play.hosts.map(({ name }) => name));
}
