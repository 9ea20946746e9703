import { FleetError } from '../../core/errors.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import { baselineNotSaved, baselineUnreadable } from './error-codes.ts';
import {
  newestRecord,
  type OpenRollout,
  removeRecord,
  rolloutRecord,
  writeRecord,
} from './facts/rollout-record.ts';

/** Keeps the record of the open rollout on all servers, where a run from any control node finds it. */
export class RecordStore {
  /** Set if servers have a record, and none of them can be read. */
  damage: FleetError | undefined;
  /** 0 while no server has a record. */
  #serial = 0;

  constructor(
    private readonly run: RolloutRun,
    private readonly servers: readonly string[],
  ) {}

  async load(): Promise<OpenRollout | undefined> {
    const readings = await Promise.all(this.servers.map((server) => this.run.ask(server, rolloutRecord)));
    const newest = newestRecord(readings);
    this.#serial = newest?.serial ?? 0;
    for (const [index, reading] of readings.entries()) {
      if (newest !== undefined || typeof reading !== 'object' || !('unreadable' in reading)) continue;
      this.damage ??= new FleetError({
        ...baselineUnreadable({ reason: reading.unreadable }),
        host: this.servers[index],
      });
    }
    return newest?.rollout;
  }

  /** A failure is only a warning: this run still has the baseline, and may be the one that frees the disk. */
  async save(rollout: OpenRollout): Promise<void> {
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
  async close(): Promise<void> {
    if (this.servers.length > 1 && (await this.#write(undefined)).length > 0) return;
    await Promise.all(this.servers.map((server) => this.run.perform(server, [removeRecord])));
  }

  async #write(rollout: OpenRollout | undefined): Promise<readonly FleetError[]> {
    this.#serial += 1;
    const actions = writeRecord({ format: 1, serial: this.#serial, rollout });
    const results = await Promise.all(this.servers.map((server) => this.run.perform(server, actions)));
    return results.filter((error) => error !== undefined);
  }
}
