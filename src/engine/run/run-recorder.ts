import type { FleetError } from '../../core/errors.ts';
import type { EventOf } from '../event.ts';
import type { AnyFact } from '../fact.ts';
import type { RolloutRun } from '../waves.ts';

/** Keeps a record of the runs that change anything. It may refuse a run because of what the record says. */
export interface RunRecorder {
  /** The hosts that keep the record. */
  readonly hosts: readonly string[];
  /** Queried on each of them, as root, in its first round trip. */
  factsOf(host: string): readonly AnyFact<unknown>[];
  /** Called in a plan and in an apply, when the hosts have been queried. An error fails the run. */
  observed(run: RolloutRun): Promise<void>;
  /** Called once in an apply, when the leaders are locked, before the first change. After an error no host is changed. */
  begin(run: RolloutRun, runId: string): Promise<void>;
  /** Names the first run that was recorded after this one began. Asked when reboots have cleared the locks of all leaders. */
  successor(run: RolloutRun): Promise<string | undefined>;
  /** Called at the end of a plan and of an apply, unless the run has lost a lock or `begin` has refused it. */
  finished?(run: RolloutRun, status: EventOf<'run-finished'>['status']): Promise<void>;
  /**
   * Called if `begin` has succeeded, before the locks are released. Not called in a run that has lost a lock.
   * @returns why the run fails although its tasks have succeeded
   */
  end(run: RolloutRun, status: EventOf<'run-finished'>['status']): Promise<FleetError | undefined>;
}
