import { join } from 'node:path';
import { FleetError } from '../../../src/core/errors.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { newRunId } from '../../../src/engine/events/run-id.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import type { Notice } from '../../../src/engine/impact.ts';
import type { RunResult } from '../../../src/engine/run/run-result.ts';
import type { RolloutRun } from '../../../src/engine/waves.ts';
import { mergeCopies } from '../../../src/k3s/history/history.ts';
import { historyCopy, type StoredEntry } from '../../../src/k3s/history/history-file.ts';
import { HistoryRecorder, type RecorderOptions } from '../../../src/k3s/history/history-recorder.ts';
import { RecordKeeper } from '../../../src/k3s/history/record-keeper.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { inShell } from '../../kubernetes/api-with.ts';

interface RunRequest extends Partial<NonNullable<RecorderOptions['applies']>> {
  readonly command?: 'up' | 'start';
  readonly status?: RunResult['status'] | 'killed';
}

/** Three servers that keep their history in memory. */
export class Servers {
  readonly hosts: readonly string[] = ['a', 'b', 'c'];
  readonly files = new Map<string, string>();
  readonly down = new Set<string>();
  readonly withoutK3s = new Set<string>();
  readonly full = new Set<string>();
  readonly warnings: Notice[] = [];
  readonly notes: string[] = [];

  readonly run: RolloutRun = {
    isPlan: false,
    plays: [],
    signal: new AbortController().signal,
    announceWait: () => () => {},
    lock: async () => {},
    failureOf: () => undefined,
    warn: (notice) => void this.warnings.push(notice),
    ask: async (host, fact) => this.#query(host, inShell(fact)),
    askAgain: async (host, fact) => this.#query(host, inShell(fact)),
    wait: async () => {},
    perform: async (host, actions) => {
      const last = actions.at(-1);
      if (this.down.has(host) || this.full.has(host))
        return new FleetError({ code: 'COMMAND_FAILED', message: 'cannot write' });
      if (last?.kind === 'write') this.files.set(host, String(last.content));
      else if (last !== undefined) this.files.delete(host);
      return undefined;
    },
  };

  get entries(): readonly StoredEntry[] {
    return mergeCopies(new Map(this.hosts.map((host) => [host, this.#query(host, historyCopy)])));
  }

  get codes(): readonly string[] {
    return [...new Set(this.warnings.map(({ code }) => code))];
  }

  /** @param directory has the inventory shop.yml */
  async recorder(
    directory?: string,
    { command = 'up', ...applies }: RunRequest = {},
  ): Promise<HistoryRecorder> {
    const redactor = new Redactor();
    const context = { emit: (): void => {}, signal: new AbortController().signal };
    const loaded =
      directory === undefined
        ? undefined
        : await loadCluster({ sources: [join(directory, 'shop.yml')], redactor }, context);
    return new HistoryRecorder({
      hosts: this.hosts,
      command,
      keeper: new RecordKeeper({
        facts: new Map(),
        activity: command,
        acceptsNewCluster: false,
        withOrphans: async (identity) => identity,
      }),
      checkout: loaded?.checkout?.(),
      redactor,
      note: (message) => void this.notes.push(message),
      applies:
        command === 'up'
          ? { olderCommit: 'if-detached', k3sVersion: undefined, isComplete: true, ...applies }
          : undefined,
    });
  }

  /** A run that changes something. */
  async change(directory?: string, request: RunRequest = {}): Promise<void> {
    const recorder = await this.recorder(directory, request);
    await recorder.observed(this.run);
    await recorder.begin(this.run, newRunId());
    if (request.status !== 'killed') await recorder.end(this.run, request.status ?? 'changed');
  }

  #query<Value>(host: string, fact: Fact<Value>): Value | undefined {
    if (this.down.has(host)) return undefined;
    const copy = this.withoutK3s.has(host) ? 'no-k3s\n' : (this.files.get(host) ?? 'absent\n');
    const stdout = fact.key === historyCopy.key ? copy : 'x86_64\nk3s version v1.33.4+k3s1 (1234abcd)\n';
    return fact.parse({ stdout, stderr: '', code: 0 } as Answer);
  }
}
