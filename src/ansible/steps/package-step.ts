import type { Run } from '../../engine/action.ts';
import { ask, type HostQuery } from '../../engine/fact.ts';
import { type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type PackageManager, type PackageState, packages } from '../facts/package.ts';
import { type SystemUpgrades, systemUpgrades } from '../facts/system-upgrades.ts';
import { choice, flag, whole } from './arguments.ts';
import {
  type DesiredPackages,
  installAction,
  packageName,
  planPackages,
  unknownManager,
} from './package-change.ts';
import { type CacheArgs, needsRefresh, withRefresh } from './package-refresh.ts';
import { defaultLockTimeoutS, type PackageOptions } from './package-scripts.ts';
import { planUnpredictable } from './package-unpredictable.ts';
import { planUpgradeAll, upgradeAction, upgradeAllScript } from './upgrade-all.ts';

export const packageStates = ['present', 'installed', 'latest', 'absent', 'removed'] as const;
export const stateArgument = choice(
  packageStates,
  'Installed (the default), the latest version, or removed.',
);

export const autoremoveArgument = flag('Also removes dependencies that are no longer needed.');
export const downgradeArgument = flag('Lets an older version replace a newer one.');
export const unsignedArgument = flag(
  'Installs packages without a valid signature. Importing the key is safer.',
);

export const lockTimeoutArgument = whole(
  `How long to wait for the package manager lock, in seconds. Default ${defaultLockTimeoutS}.`,
  { minimum: 0 },
);

/** The arguments that all package steps share. */
export interface PackageArgs extends CacheArgs {
  readonly name?: readonly string[];
  readonly state?: string;
  readonly upgrade?: boolean;
}

export interface ObservedPackage {
  readonly packages: PackageState;
  readonly upgrades?: SystemUpgrades;
}

/** Whether a task targets all packages: `name: '*'` with `state: latest`, or `upgrade: true`. */
export function isEverything({ name, state, upgrade }: PackageArgs): boolean {
  return upgrade === true || (state === 'latest' && name?.includes('*') === true);
}

export function packagesQuery(
  args: PackageArgs,
  manager: PackageManager | undefined,
): HostQuery<PackageState> {
  const names = (args.name ?? []).map((one) => packageName(one).name).filter((one) => one !== '*');
  return ask(packages(names, manager, args.state === 'latest' && !isEverything(args)));
}

export function packageQueries(args: PackageArgs, manager?: PackageManager) {
  return {
    packages: packagesQuery(args, manager),
    ...(isEverything(args) ? { upgrades: ask(systemUpgrades) } : {}),
  };
}

/** Plans a package step. With `onlyInstalled`, packages that are not installed are ignored. */
export function planPackageStep<Observed extends ObservedPackage>(
  observed: ObservedPackage,
  args: Omit<PackageArgs, 'upgrade'>,
  options: PackageOptions = {},
  onlyInstalled = false,
): Plan<Observed> {
  const { manager } = observed.packages;
  if (manager === undefined) return unknownManager;
  if (
    args.name === undefined &&
    observed.upgrades === undefined &&
    (args.update_cache ?? args.cache_valid_time) === undefined
  )
    return refuse('there is nothing to do', 'Add name or update_cache.');
  const refreshes = needsRefresh(observed.packages, args);
  // The facts reflect the current package lists and ignore the task's options.
  const hasUnknownUpgrades = refreshes || choosesVersions(manager, options);
  const unpredictable = (transaction: Run): Plan<Observed> =>
    planUnpredictable(
      observed.packages,
      options,
      `${manager} decides whether there are newer versions`,
      transaction,
    );
  const plan = (): Plan<Observed> => {
    if (observed.upgrades !== undefined)
      return hasUnknownUpgrades
        ? unpredictable(upgradeAction(upgradeAllScript(manager, options)))
        : planUpgradeAll(observed.upgrades);
    const desired = desiredPackages(observed.packages, args, options, onlyInstalled);
    if (desired.names.length === 0)
      return unchanged(onlyInstalled ? 'none of the packages is installed' : 'no package is specified');
    const named = desired.names.map(packageName);
    if (manager === 'apt' && desired.state !== 'absent' && named.some(({ name }) => /[*?[]|>=/.test(name)))
      return planUnpredictable(
        observed.packages,
        options,
        'apt decides which packages and versions match',
        installAction(manager, named, desired),
      );
    if (hasUnknownUpgrades && desired.state === 'latest')
      return unpredictable(installAction(manager, named, desired));
    return planPackages(observed, { ...desired, areListsFresh: refreshes }) as Plan<Observed>;
  };
  return withRefresh(
    plan(),
    observed.packages,
    args,
    options,
    (args.name ?? []).length === 0 && observed.upgrades === undefined,
  );
}

function choosesVersions(
  manager: PackageManager,
  { defaultRelease, enableRepo = [], disableRepo = [], extraArgs = [], installArgs = [] }: PackageOptions,
): boolean {
  return manager === 'apt'
    ? defaultRelease !== undefined
    : [...enableRepo, ...disableRepo, ...extraArgs, ...installArgs].length > 0;
}

function desiredPackages(
  { installed }: PackageState,
  { name = [], state }: PackageArgs,
  options: PackageOptions,
  onlyInstalled: boolean,
): DesiredPackages {
  return {
    ...options,
    names: name.filter((one) => !onlyInstalled || installed.has(packageName(one).name)),
    state: state === 'latest' ? state : state === 'absent' || state === 'removed' ? 'absent' : 'present',
  };
}
