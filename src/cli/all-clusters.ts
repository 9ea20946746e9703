import { resolve } from 'node:path';
import { changeClusters } from '../clusters/change-clusters.ts';
import { chooseClusters } from '../clusters/choose.ts';
import { lookAtClusters } from '../clusters/inspect-clusters.ts';
import type { Member } from '../clusters/member.ts';
import { inOrder } from '../clusters/order.ts';
import { readMembers } from '../clusters/read-members.ts';
import { DoneRecord } from '../clusters/record.ts';
import { oneWave, readWaves, wavesFileOf } from '../clusters/waves-file.ts';
import { type FleetError, FleetErrors, usageError } from '../core/errors.ts';
import { version } from '../core/fleet-version.ts';
import { driftOfAll } from '../gitops/drift/check-drift.ts';
import {
  type Approved,
  plannedMembers,
  savePlans,
  upClustersAsSaved,
} from '../gitops/saved-plan/several-clusters.ts';
import { lookSince, touchedClusters } from '../gitops/since/since.ts';
import { confined, inventorySources } from '../k3s/load/load-cluster.ts';
import { toleratedByExisting } from '../k3s/operation/cluster-run.ts';
import { typedPasswords } from '../k3s/operation/connect.ts';
import { settingsFor } from './clusters/for-one.ts';
import type { Command, Invocation, OwnFlags, RunCommand } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { refuseOtherPlan } from './saved-plan-flags.ts';
import { tellComparison } from './since.ts';

/** Flags that ask or print for one cluster, by key. */
const forOneOnly: Readonly<Record<string, string>> = {
  step: '--step',
  listHosts: '--list-hosts',
  listSteps: '--list-steps',
  listTags: '--list-tags',
  print: '--print',
};

/**
 * A command with `--all`: on every cluster of the inventories, or on those that `--cluster` chooses.
 * @param approved for `up` with a saved plan, which chooses the clusters
 */
export async function overClusters(
  invocation: Invocation,
  { name, groups }: Pick<Command, 'name' | 'groups'>,
  run: RunCommand,
  approved?: Approved,
): Promise<ExitCode> {
  const { settings, flags } = invocation;
  refuseAction(name, invocation.arguments);
  if (name === 'up' && invocation.arguments.length > 0) refuseOtherPlan(invocation);
  const planFile = name === 'plan' ? flags.text('out') : undefined;
  const named = inventorySources(invocation);
  const since = settings.since === undefined ? undefined : await lookSince(invocation, settings.since, named);
  const inventories = since?.left ?? named;
  const hasWaves = groups.includes('waves');
  const changes = groups.includes('run') && name !== 'plan' && !settings.check;
  const isValidate = name === 'validate';
  const file = hasWaves || isValidate ? wavesFileOf(settings.waves, inventories) : undefined;
  const written =
    file === undefined
      ? oneWave
      : await readWaves(file, settings.noPrograms ? confined(named).files : undefined);
  const waves = isValidate ? oneWave : written;
  const { extraVars, limit, tags, skipTags } = settings;
  const all = await readMembers(invocation, inventories, {
    checks: changes,
    compares: ['validate', 'check', 'plan', 'up'].includes(name),
    ...(since === undefined ? {} : { changed: since.changed }),
    ...(file === undefined ? {} : { wavesFile: file }),
    tolerates: ['up', 'upgrade'].includes(name) ? [] : toleratedByExisting,
    ...((changes || approved !== undefined) && hasWaves
      ? { commandLine: [version, decidingFlags(flags), extraVars, limit, tags, skipTags] }
      : {}),
  });
  const wanted =
    approved !== undefined
      ? plannedMembers(all, approved)
      : settings.cluster === undefined
        ? all
        : chooseClusters(all, settings.cluster);
  const { touched: chosen, comparison } = since
    ? touchedClusters(wanted, since, { ...settings, inventory: named })
    : { touched: wanted };
  if (comparison !== undefined) tellComparison(invocation, comparison, isValidate);
  for (const warning of new Set(chosen.flatMap(({ conflicts }) => conflicts?.warnings ?? [])))
    invocation.console.warn(warning);
  // The labels of an inventory that was not read are unknown.
  if (isValidate && all.length > 0 && !all.some(({ isUnread }) => isUnread)) inOrder(all, all, written);
  if (name === 'drift') return driftOfAll(invocation, { inventories, all, chosen });
  const [only] = chosen;
  // The command shows one cluster in full.
  const isForPlan = planFile !== undefined || approved !== undefined;
  if (only !== undefined && only.name === settings.cluster && settings.output !== 'json' && !isForPlan)
    return run({ ...invocation, settings: settingsFor(settings, only) });
  refuseForOne(invocation);
  if (changes) FleetErrors.throwIfAny(errorsOf(chosen));
  // No inventory is wrong by itself if two share a machine.
  else if (isValidate)
    FleetErrors.throwIfAny([...new Set(chosen.flatMap(({ conflicts }) => conflicts?.errors ?? []))]);
  await typedPasswords(invocation);
  const work = {
    invocation,
    command: name,
    run,
    waves,
    batches: all.length === 0 ? [] : inOrder(chosen, all, waves),
    ...(comparison === undefined ? {} : { comparison }),
  };
  if (approved !== undefined) return upClustersAsSaved(work, approved);
  if (planFile !== undefined) return savePlans(work, planFile);
  if (!changes) return lookAtClusters(work);
  return changeClusters({
    ...work,
    ...(hasWaves
      ? { record: new DoneRecord(name, [inventories.map((path) => resolve(path)), settings.cluster]) }
      : {}),
  });
}

/** Flags that say what a run may do, not what is done. With them a run continues where one without them stopped. */
const permissions = ['now', 'tolerateDown', 'forceBootstrap', 'allowRemovedApis'];

function decidingFlags({ values }: OwnFlags): readonly (readonly [string, unknown])[] {
  return Object.entries(values).filter(([key]) => !permissions.includes(key));
}

/** Only one action of `snapshot` makes sense for several clusters. */
function refuseAction(command: string, [action = '']: readonly string[]): void {
  if (command !== 'snapshot' || action === 'save') return;
  throw usageError({
    code: 'UNKNOWN_FLAG',
    message: `fleet snapshot ${action} has no flag --all`,
    fix: 'Name one inventory with -i, and its cluster with --cluster if it has several.',
  });
}

function refuseForOne({ flags }: Invocation): void {
  const [, given] = Object.entries(forOneOnly).find(([key]) => flags.has(key)) ?? [];
  if (given === undefined) return;
  throw usageError({
    code: 'FLAG_MEANINGLESS',
    message: `${given} is for one cluster`,
    fix: 'Choose one by its name: --cluster NAME.',
  });
}

/** Files that several inventories share have their errors once. */
function errorsOf(members: readonly Member[]): readonly FleetError[] {
  const errors = new Map<string, FleetError>();
  for (const error of members.flatMap((member) => member.errors)) {
    const { code, message, where } = error;
    errors.set(JSON.stringify([code, message, where]), error);
  }
  return [...errors.values()];
}
