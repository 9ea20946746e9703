import { type ChildProcess, startNodeChild } from '../core/local-program.ts';
import type { Tree } from '../queue/checkout.ts';
import type { PerformJob } from '../queue/job.ts';
import { JobServer, type ToChild } from '../queue/job-server.ts';
import { exit } from './exit-codes.ts';

/** Whether this is a `fleet worker` that another one has started for its jobs. */
export const isJobProcess = process.env.FLEET_JOB_PROCESS !== undefined && process.send !== undefined;

export function startJobProcess(): ChildProcess {
  // The single file is its own script.
  const self = process.argv[1] === process.execPath ? [] : [...process.execArgv, ...process.argv.slice(1, 2)];
  // Inventory programs need not know the password of Redis.
  const { FLEET_QUEUE: _queue, ...env } = process.env;
  return startNodeChild([...self, 'worker'], { ...env, FLEET_JOB_PROCESS: '1' });
}

/** Runs until the worker ends this process. */
export function serveJobs<Settings>(prepare: (settings: Settings, tree: Tree) => PerformJob): Promise<never> {
  const server = new JobServer(prepare, (message) => process.send?.(message, undefined, undefined, () => {}));
  // systemd signals every process of a service.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
  // The worker was killed. Another one continues, so nothing may go on here.
  const end = (): never => {
    server.removeTree();
    process.exit(exit.interrupted);
  };
  if (!process.connected) end();
  process.on('disconnect', end).on('message', (message: ToChild) => void server.receive(message));
  return new Promise(() => {});
}
