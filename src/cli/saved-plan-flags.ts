import { isAbsolute, relative } from 'node:path';
import { readExtraVars } from '../ansible/inventory/extra-vars.ts';
import { Findings } from '../ansible/inventory/findings.ts';
import { realFiles } from '../ansible/inventory/inventory-files.ts';
import { InventoryReader } from '../ansible/inventory/inventory-reader.ts';
import { Vault } from '../ansible/inventory/vault.ts';
import { usageError } from '../core/errors.ts';
import { portablePath } from '../core/local-system.ts';
import type { PlanOptions, SavedPlan } from '../gitops/saved-plan/format.ts';
import { flagOf } from '../gitops/saved-plan/format.ts';
import { variableInfo } from '../k3s/inventory/variables.ts';
import type { FlagKey, OwnFlagKey, SharedFlagKey } from './catalogue/entries.ts';
import type { Invocation } from './command.ts';
import { flagChangesPlan, planVariablesMissing, variableChangesPlan } from './error-codes.ts';
import { type FlagValues, OwnFlags } from './flag-values.ts';
import { inventorySources } from './options.ts';
import { settingsFrom } from './settings.ts';

/**
 * The flags that determine a plan, by key. Login and vault flags are not saved: they may differ on the machine that
 * applies the plan.
 */
const shared: readonly SharedFlagKey[] = [
  'limit',
  'cluster',
  'playbookDir',
  'all',
  'waves',
  'tags',
  'skipTags',
];
/** Saved only to be repeated in fixes: the plan already lists the selected clusters. */
const selectionFlags: readonly SharedFlagKey[] = ['since'];
const planFlags: readonly OwnFlagKey[] = [
  'startAt',
  'tolerateDown',
  'forceBootstrap',
  'now',
  'allowRemovedApis',
  'acceptUnavailable',
  'prune',
  'allowOlderCommit',
  'refuseOlderCommit',
];

const pathFlags: readonly SharedFlagKey[] = ['playbookDir', 'waves'];

/** Flags that may be overridden: for a checkout that has moved or is behind, or to apply a plan outside the maintenance window. */
const overridable: readonly FlagKey[] = ['playbookDir', 'now', 'allowOlderCommit', 'refuseOlderCommit'];

/** The flags of a plan as they are saved. */
export async function optionsOf(invocation: Invocation): Promise<PlanOptions> {
  const { typed, flags, settings } = invocation;
  const inventory = inventorySources(invocation);
  const extraVars = await Promise.all(
    settings.extraVars.map(async (one) =>
      one.startsWith('@')
        ? `@${portable(one.slice(1))}`
        : (await namesIn(one)).filter((name) => !isForLogin(name)),
    ),
  );
  const given = Object.entries({
    ...chosen(typed, [...shared, ...selectionFlags]),
    ...chosen(flags.values, planFlags),
  }).map(([key, value]) => [key, pathFlags.some((flag) => flag === key) ? portable(String(value)) : value]);
  return {
    inventory: inventory.map(portable),
    ...(Object.fromEntries(given) as PlanOptions),
    ...(extraVars.length === 0 ? {} : { extraVars: extraVars.flat() }),
  };
}

function chosen<Key extends FlagKey>(
  values: FlagValues<Key>,
  keys: readonly NoInfer<Key>[],
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(keys.flatMap((key) => (values[key] === undefined ? [] : [[key, values[key]]])));
}

/** Makes a path inside the current directory relative, because the plan may be applied in another checkout. */
function portable(path: string): string {
  if (path.includes(',')) return path;
  if (!isAbsolute(path)) return portablePath(path);
  const inside = relative(process.cwd(), path);
  return inside === '' ? '.' : inside.startsWith('..') ? path : portablePath(inside);
}

/** The variable names in an inline `-e` argument. */
async function namesIn(argument: string): Promise<readonly string[]> {
  const reader = new InventoryReader(realFiles, new Vault([]), new Findings());
  return [...(await readExtraVars([argument], reader)).keys()];
}

function isForLogin(variable: string): boolean {
  return variableInfo(variable)?.scope === 'connection';
}

/** @throws FleetError if a flag would change what the saved plan does */
function refuseFixedFlags({ typed, flags }: Invocation): void {
  const given = { ...typed, ...flags.values };
  const fixed: readonly FlagKey[] = [
    ...shared,
    ...planFlags,
    'step',
    'fromStart',
    'listHosts',
    'listSteps',
    'listTags',
  ];
  const wrong = fixed.find((key) => given[key] !== undefined && !overridable.includes(key));
  if (wrong === undefined) return;
  throw usageError(flagChangesPlan({ flag: flagOf(wrong) }));
}

/**
 * The command line of the saved plan, plus the current login, vault and output flags.
 * @throws FleetError if a flag would change the plan, or if a variable of `-e` is missing
 */
export async function plannedInvocation(invocation: Invocation, plan: SavedPlan): Promise<Invocation> {
  refuseFixedFlags(invocation);
  const { typed, flags } = invocation;
  const extraVars = await extraVarsFor(plan, invocation.settings.extraVars);
  return {
    ...invocation,
    arguments: [],
    settings: settingsFrom(
      { ...chosen<SharedFlagKey>(plan.options, ['inventory', ...shared]), ...typed, extraVars },
      process.env,
    ),
    flags: new OwnFlags({ ...chosen<OwnFlagKey>(plan.options, planFlags), ...flags.values }),
  };
}

/** The arguments of `-e` in the order in which they were given for the plan, because later ones win. */
async function extraVarsFor({ options }: SavedPlan, given: readonly string[]): Promise<readonly string[]> {
  const saved = [options.extraVars ?? []].flat().map(String);
  const byName = new Map<string, string>();
  for (const argument of given)
    for (const name of argument.startsWith('@') ? [argument] : await namesIn(argument))
      byName.set(name, argument);
  const missing = saved.filter((name) => !name.startsWith('@') && !byName.has(name));
  if (missing.length > 0) throw usageError(planVariablesMissing({ variables: missing }));
  const added = [...byName.keys()].find((name) => !saved.includes(name) && !isForLogin(name));
  if (added !== undefined) throw usageError(variableChangesPlan({ variable: added }));
  return [...new Set([...saved.map((name) => byName.get(name) ?? name), ...given])];
}
