import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { ChildProcess } from '../../src/core/local-program.ts';
import type { Checkout } from '../../src/queue/checkout.ts';
import type { Job, JobResult } from '../../src/queue/job.ts';
import { JobProcesses } from '../../src/queue/job-processes.ts';
import type { ToChild } from '../../src/queue/job-server.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const changed: JobResult = {
  status: 'changed',
  row: { state: 'changed', versions: [] },
  thrown: [],
  notices: [],
};
const hourMs = 3_600_000;

/** Answers when the test says so: a real process cannot be made to deliver two results in one read of its pipe. */
class Child extends EventEmitter {
  connected = true;
  readonly #open: number[] = [];

  send(message: ToChild): void {
    if ('job' in message) this.#open.push(message.id);
  }

  finishJobs(): void {
    for (const id of this.#open.splice(0)) this.emit('message', { id, result: changed });
  }

  kill(signal: string): void {
    this.connected = false;
    this.emit('exit', null, signal);
  }
}

test.each([1, 2, 10])(
  'after %i plans that end together, the process lasts through a long change, and ends when it is idle',
  async (plans) => {
    const child = new Child();
    const unstarted = [child];
    const checkout = { treeOf: async () => ({}), tipAfter: async () => ({}), remove: async () => {} };
    const processes = new JobProcesses(
      checkout as unknown as Checkout,
      {},
      () => (unstarted.pop() ?? new Child()) as unknown as ChildProcess,
    );
    const perform = (operation: Job['operation']): Promise<JobResult> =>
      processes.perform({ operation, commit: 'c', invocation: 'i' } as Job, {
        emit: () => {},
        signal: new AbortController().signal,
      });

    const planned = Promise.all(Array.from({ length: plans }, () => perform('plan')));
    await vi.advanceTimersByTimeAsync(0);
    child.finishJobs();
    await planned;

    const change = perform('up');
    await vi.advanceTimersByTimeAsync(hourMs);
    child.finishJobs();
    expect(await change).toEqual(changed);
    expect(child.connected).toBe(true);

    await vi.advanceTimersByTimeAsync(hourMs);
    expect(child.connected).toBe(false);
  },
);
