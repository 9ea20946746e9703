import { isAbsolute, relative, resolve } from 'node:path';
import { clusterMatcher } from '../../clusters/choose.ts';
import { usageError } from '../../core/errors.ts';
import { commaParts } from '../../core/words.ts';
import { Checkout, type Tree } from '../../queue/checkout.ts';
import { pathsIn } from '../../queue/commit.ts';
import { operationsNamed, type PerformJob } from '../../queue/job.ts';
import { JobProcesses } from '../../queue/job-processes.ts';
import { performerIn } from '../../queue/perform.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { OwnFlags } from '../flag-values.ts';
import { listenForInterrupts } from '../interrupts.ts';
import { isJobProcess, serveJobs, startJobProcess } from '../job-process.ts';
import { inventoryOptions, noticeContext, runOptions } from '../options.ts';
import { countOf, type Settings } from '../settings.ts';
import { workerFlagsInvalid } from './error-codes.ts';

/** The flags of a worker, as its job processes get them. */
type Given = { readonly settings: Settings; readonly flags: OwnFlags['values'] };

/** Takes jobs from the queue until it is stopped. */
export const worker: RunCommand = async (invocation) => {
  if (isJobProcess) return serveJobs((given: Given, tree) => performer(invocation, given, tree));
  const { settings, flags, console } = invocation;
  if (settings.queue === undefined || settings.askPass || settings.askBecomePass || settings.askVaultPass)
    throw usageError(workerFlagsInvalid());
  const address = (await import('../queue-flags.ts')).queueAddress(invocation);
  const atOnce = countOf('at-once', flags.text('atOnce')) ?? 10;
  const operations = operationsNamed(flags.list('operations').flatMap(commaParts));
  const { sources, cluster: clusters = 'all' } = inventoryOptions(invocation);
  clusterMatcher([])(clusters);
  const stop = new AbortController();
  const context = { ...noticeContext(invocation), signal: stop.signal };
  const checkout = await Checkout.open(flags.text('branch'), context);
  const pool = {
    clusters,
    inventories: sources.map(pathsIn(checkout.top)),
    operations,
    source: await checkout.source(),
  };
  const given: Given = { settings: forTrees(settings, sources), flags: flags.values };
  const jobs = new JobProcesses(checkout, given, startJobProcess);
  const { runWorker } = await import('../../queue/worker.ts');
  listenForInterrupts(() => {
    console.note('Stopping after the running actions. Another signal stops at once.');
    stop.abort();
  });
  await runWorker({ address, pool, atOnce, perform: jobs.perform }, context).finally(() => jobs.close());
  return exit.ok;
};

/** Inventories are read from the commit; keys, passwords and variable files are the worker's own. */
function forTrees(settings: Settings, sources: readonly string[]): Settings {
  const inTree = (path: string): string => (isAbsolute(path) ? relative('.', path) || '.' : path);
  const afterAt = (text: string): string => text.replace(/(?<=^@).+/s, (path) => resolve(path));
  return {
    ...settings,
    queue: undefined,
    inventory: sources.map(inTree),
    playbookDir: settings.playbookDir && inTree(settings.playbookDir),
    extraVars: settings.extraVars.map(afterAt),
    limit: settings.limit && afterAt(settings.limit),
    privateKey: settings.privateKey && resolve(settings.privateKey),
    vaultPasswordFiles: settings.vaultPasswordFiles.map((path) => resolve(path)),
    vaultIds: settings.vaultIds.map((id) => id.replace(/[^@]+$/, (path) => resolve(path))),
  };
}

function performer(started: Invocation, { settings, flags }: Given, tree: Tree): PerformJob {
  process.chdir(tree.folder);
  const invocation = { ...started, settings, flags: new OwnFlags(flags) };
  return performerIn(tree, inventoryOptions(invocation), runOptions(invocation));
}
