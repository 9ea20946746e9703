import { usageError } from '../core/errors.ts';
import { scaled } from '../core/timeout-factor.ts';
import { flagOf } from '../gitops/saved-plan/format.ts';
import { parseQueueAddress, type QueueAddress } from '../queue/address.ts';
import type { HandOutOptions } from '../queue/hand-out.ts';
import type { FlagKey } from './catalogue/entries.ts';
import type { Invocation } from './command.ts';
import { flagNotInJob } from './error-codes.ts';
import { flagGroups, flagKey } from './flags.ts';

const DEFAULT_TIMEOUT_MS = 5 * 60_000;

/** Flags that would tell a worker what to do or how to log in, by key. */
const notInJobs: readonly FlagKey[] = [
  'extraVars',
  'playbookDir',
  'limit',
  'tags',
  'skipTags',
  'startAt',
  'to',
  'upgradePath',
  'tolerateDown',
  'now',
  'prune',
  'allowRemovedApis',
  'acceptUnavailable',
  'forceBootstrap',
  'allowOlderCommit',
  ...flagGroups.connection.map(flagKey),
];

export function queueAddress({ settings, typed, command, console }: Invocation): QueueAddress {
  const address = parseQueueAddress(
    settings.queue ?? '',
    typed.queue === undefined ? 'FLEET_QUEUE' : '--queue',
  );
  if (address.password !== undefined) console.redactor.add(address.password);
  // Replaces the arguments that `ps` shows.
  if (address.password !== undefined && typed.queue !== undefined) process.title = `fleet ${command.name}`;
  return address;
}

/** @throws FleetError FLAG_NOT_IN_JOB */
export function handOutOptions(invocation: Invocation): Omit<HandOutOptions, 'commit'> {
  const { settings, typed, flags } = invocation;
  // A saved plan brings flags that were not typed. With --wait, --timeout is how long the status is waited for.
  const given = { ...typed, ...settings, ...flags.values, ...(flags.has('wait') ? { timeout: false } : {}) };
  const wrong = notInJobs.find((key) => [given[key] ?? []].flat().some(Boolean));
  if (wrong !== undefined) throw usageError(flagNotInJob({ flag: flagOf(wrong) }));
  const { queueTimeoutMs = DEFAULT_TIMEOUT_MS, diff, verbose } = settings;
  return { address: queueAddress(invocation), timeoutMs: scaled(queueTimeoutMs), diff, verbose };
}
