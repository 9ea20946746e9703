import type { FleetError } from '../../core/errors.ts';
import type { Remove, Run, Write } from '../../engine/action.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import { writeJsonRecord } from '../node/json-record.ts';
import { type Baseline, mergedBaseline } from './baseline.ts';
import { baselineNotSaved } from './error-codes.ts';
import {
  emptyRollout,
  newestRecord,
  type OpenRollout,
  type RecordReading,
  recordFormat,
  recordPath,
  rolloutRecord,
} from './facts/rollout-record.ts';

/** The actions that give a server the next record. @param serial that of the newest record on any server, or 0 */
function nextRecord(serial: number, rollout: OpenRollout | undefined): readonly [Run, Write] {
  return writeJsonRecord(recordPath, JSON.stringify({ format: recordFormat, serial: serial + 1, rollout }));
}

export const removeRecord: Remove = { kind: 'remove', path: recordPath };

/** For a step that ends all pods: the actions that replace the open rollout by one with only this baseline, and that of the old one. */
export function replaceRollout(
  readings: Iterable<RecordReading | undefined>,
  command: string,
  baseline: Baseline,
): readonly [Run, Write] {
  const { serial = 0, rollout } = newestRecord(readings) ?? {};
  return nextRecord(serial, {
    ...emptyRollout,
    command,
    baseline: mergedBaseline(baseline, rollout?.baseline ?? []),
  });
}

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
    const actions = nextRecord(this.#serial, rollout);
    this.#serial += 1;
    const results = await Promise.all(this.servers.map((server) => this.run.perform(server, actions)));
    return results.filter((error) => error !== undefined);
  }
}
