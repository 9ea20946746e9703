import type { FleetError } from '../../core/errors.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import { baselineNotSaved } from './error-codes.ts';
import {
  emptyRollout,
  newestRecord,
  type OpenRollout,
  recordFormat,
  removeRecord,
  rolloutRecord,
  writeRecord,
} from './facts/rollout-record.ts';

/** Keeps the record of the open rollout on all servers, where a run from any control node finds it. */
export class RecordStore {
  /** The server whose record was loaded. */
  source: string | undefined;
  #stored: string | undefined;
  /** 0 while no server has a record. */
  #serial = 0;

  constructor(
    private readonly run: RolloutRun,
    private readonly servers: readonly string[],
  ) {}

  /** If servers have a record and none can be read, the rollout has only its `damage`. */
  async load(how: 'ask' | 'askAgain'): Promise<OpenRollout | undefined> {
    const readings = await Promise.all(this.servers.map((server) => this.run[how](server, rolloutRecord)));
    const newest = newestRecord(readings);
    const damaged = readings.find((reading) => typeof reading === 'object' && 'unreadable' in reading);
    const rollout =
      newest === undefined ? damaged && { ...emptyRollout, damage: damaged.unreadable } : newest.rollout;
    this.source = this.servers[readings.indexOf(newest ?? damaged)];
    this.#serial = newest?.serial ?? 0;
    this.#stored = JSON.stringify(rollout);
    return rollout;
  }

  /**
   * Writes the record if it has changed. A failure is only a warning: this run still has the baseline, and may be the one that frees the
   * disk.
   * @param rollout `undefined` when it has ended
   */
  async save(rollout: OpenRollout | undefined): Promise<void> {
    const text = JSON.stringify(rollout);
    if (text === this.#stored) return;
    this.#stored = text;
    if (rollout === undefined) return this.#close();
    const errors = await this.#write(rollout);
    // The tasks of the wave report the lock of another run, and the run a lock that it has lost.
    if (
      errors.length < this.servers.length ||
      errors.some(({ code }) => code === 'LOCKED' || code === 'INTERRUPTED')
    )
      return;
    this.run.warn(baselineNotSaved({ reason: errors[0]?.message }));
  }

  /** While a server is unreachable the others keep an empty record, which outranks the open one there. */
  async #close(): Promise<void> {
    if (this.servers.length > 1 && (await this.#write(undefined)).length > 0) return;
    await Promise.all(this.servers.map((server) => this.run.perform(server, [removeRecord])));
  }

  async #write(rollout: OpenRollout | undefined): Promise<readonly FleetError[]> {
    this.#serial += 1;
    const actions = writeRecord({ format: recordFormat, serial: this.#serial, rollout });
    const results = await Promise.all(this.servers.map((server) => this.run.perform(server, actions)));
    return results.filter((error) => error !== undefined);
  }
}
