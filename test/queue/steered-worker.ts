/** A worker whose operation only waits: until its parent process names its end, or with WAIT_MS for that time. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { type Deferred, deferred } from '../../src/core/deferred.ts';
import { FleetError } from '../../src/core/errors.ts';
import { parseQueueAddress } from '../../src/queue/address.ts';
import {
  failureOf,
  interruptedJob,
  type JobResult,
  operationsNamed,
  type PerformJob,
} from '../../src/queue/job.ts';
import { sourcesOfHead } from '../../src/queue/source.ts';
import { runWorker } from '../../src/queue/worker.ts';

export interface Order {
  readonly cluster: string;
  /** Any other text is the code of an error. */
  readonly end: 'changed' | 'interrupted' | (string & {});
}

export type Report = { readonly ready: true } | { readonly started: string } | { readonly aborted: string };

const [clusters = 'all', atOnce = '10'] = process.argv.slice(2);
const waiting = new Map<string, Deferred<string>>();
const report = (message: Report): void => void process.send?.(message);
const changed: JobResult = {
  status: 'changed',
  row: { state: 'changed', versions: [] },
  thrown: [],
  notices: [],
};

const steered: PerformJob = async ({ cluster }, { signal, emit }) => {
  const order = deferred<string>();
  waiting.set(cluster, order);
  report({ started: cluster });
  signal.addEventListener('abort', () => report({ aborted: cluster }));
  const end = await order.promise;
  if (end === 'changed') return changed;
  // As after a sleep, in which the worker has lost the lock of its job too.
  if (end === 'LOCK_LOST')
    emit({
      kind: 'host-failed',
      host: cluster,
      error: { code: end, message: 'as ordered' },
      at: new Date().toISOString(),
      sequence: 1,
    });
  return end === 'interrupted' || end === 'LOCK_LOST'
    ? interruptedJob
    : failureOf(new FleetError({ code: end as ErrorCode, message: 'as ordered' }));
};

const [source] = await sourcesOfHead(process.cwd());
if (source === undefined) throw new Error('the worker needs a git clone');
const stop = new AbortController();
process.on('SIGTERM', () => stop.abort());
process.on('message', ({ cluster, end }: Order) => waiting.get(cluster)?.resolve(end));
await runWorker(
  {
    address: parseQueueAddress(process.env.FLEET_QUEUE ?? '', 'FLEET_QUEUE'),
    pool: { clusters, inventories: ['clusters'], operations: operationsNamed([]), source },
    atOnce: Number(atOnce),
    perform: process.env.WAIT_MS ? () => sleep(Number(process.env.WAIT_MS), changed) : steered,
  },
  {
    signal: stop.signal,
    emit: (event) => {
      if (event.kind !== 'note' || !event.message.startsWith('Worker ')) return;
      process.stderr.write(`${event.message}\n`);
      report({ ready: true });
    },
  },
);
process.exit(0);
