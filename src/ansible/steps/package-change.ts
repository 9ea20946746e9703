import { globMatcher, wildcardRegExp } from '../../core/glob.ts';
import type { Action, Run } from '../../engine/action.ts';
import {
  type Change,
  change,
  type Notice,
  type Plan,
  refuse,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type PackageManager, type PackageState, packageEffects } from '../facts/package.ts';
import { installByHand } from '../facts/read-only-system.ts';
import { outputResult } from './command-outcome.ts';
import {
  installScript,
  type PackageOptions,
  refreshLists,
  removeScript,
  transactionMinutes,
} from './package-scripts.ts';
import { waitForPackages } from './package-wait.ts';
import { runToEnd } from './run-action.ts';

/** Packages and their wanted state, for any package manager. */
export interface DesiredPackages extends PackageOptions {
  readonly names: readonly string[];
  readonly state: 'present' | 'latest' | 'absent';
  /** Downloads the package lists first if they are older than this. `undefined`: never. */
  readonly refreshOlderThanS?: number;
  /** The caller downloads the package lists before the actions. */
  readonly areListsFresh?: boolean;
}

/** A package as a playbook names it: `nginx`, `nginx=1.22*`, `libc6:amd64`. */
interface PackageName {
  readonly name: string;
  /** A version or a pattern. */
  readonly version?: string;
}

/** Splits `name=version`. Other comparisons (`name>=version`) are passed on to the package manager as they are. */
export function packageName(written: string): PackageName {
  // The address of a package file may have a `=` too.
  if (/^\/|:\/\//.test(written)) return { name: written.trim() };
  const [, name, version] = /^([^=<>]+?)\s*=\s*(.+)$/.exec(written) ?? [];
  return name === undefined ? { name: written.trim() } : { name: name.trim(), version: version?.trim() };
}

/** The refusal for a host whose package manager fleet does not support. */
export const unknownManager = refuse(
  'the host has no supported package manager',
  'fleet supports apt, dnf, yum, zypper, pacman and apk. Use command for others.',
);

type PackagePlan = Plan<{ packages: PackageState }>;

/** Plans that packages are installed, up to date or removed. */
export function planPackages(
  observed: { readonly packages: PackageState },
  desired: DesiredPackages,
): PackagePlan {
  const state = observed.packages;
  const { manager, installed, upgrades, listsAgeS } = state;
  if (manager === undefined) return unknownManager;
  const asked = desired.names.map(packageName);
  const oldLists = `the package lists are ${listsAgeS === undefined ? 'missing' : `${ageText(listsAgeS)} old`}`;
  // Images of systems come without package lists, and apt and pacman then know no package.
  const isStale =
    desired.areListsFresh !== true &&
    (listsAgeS === undefined
      ? manager === 'apt' || manager === 'pacman'
      : listsAgeS > (desired.refreshOlderThanS ?? Infinity));
  const refresh = refreshLists(manager, desired);
  if (asked.length === 0) {
    return isStale && desired.refreshOlderThanS !== undefined
      ? packageChange(observed, desired, oldLists, [refresh], { result: () => ({ cache_updated: true }) })
      : unchanged('the package lists are recent enough', { cache_updated: false });
  }
  if (desired.state === 'absent') return planAbsent(observed, manager, asked, desired);

  const latest = desired.state === 'latest';
  const missing = asked.filter((one) => !installed.has(one.name));
  const otherVersion = asked.filter(({ name, version }) => {
    const has = installed.get(name);
    return has !== undefined && version !== undefined && !matchesVersion(has, version);
  });
  const outdated = asked.filter((one) => latest && one.version === undefined && upgrades.has(one.name));
  const concerned = [...new Set([...missing, ...otherVersion, ...outdated])];
  // Old lists do not show whether there is a newer version.
  const isUnsure = latest && isStale;
  if (concerned.length === 0 && !isUnsure) {
    if (state.skipped !== undefined)
      return unchangedBut(`${areNames(asked)} installed`, repositoriesSkipped(state.skipped));
    return unchanged(`${areNames(asked)} installed`, { packages: Object.fromEntries(installed) });
  }
  const reasons = [
    ...(missing.length > 0 ? [`${areNames(missing)} not installed`] : []),
    ...otherVersion.map((one) => `${one.name} is ${installed.get(one.name)}, not ${one.version}`),
    ...outdated.map(({ name }) => `${name} ${installed.get(name)} can be upgraded to ${upgrades.get(name)}`),
    ...(concerned.length === 0 ? [oldLists] : []),
  ];
  if (state.nextBootInstaller !== undefined && concerned.length > 0) {
    const specs = concerned.map((one) => specOf(one, manager));
    return refuse(
      `${reasons.join('; ')}, and /usr is read-only`,
      `On the host, ${installByHand(state.nextBootInstaller, specs)}.`,
    );
  }
  const install = installAction(manager, concerned.length === 0 ? asked : concerned, desired);
  return packageChange(observed, desired, reasons.join('; '), isStale ? [refresh, install] : [install], {
    diff: concerned.map(({ name, version }) => ({
      subject: `package ${name}`,
      before: installed.get(name),
      after: version ?? upgrades.get(name) ?? 'installed',
    })),
  });
}

export function installAction(
  manager: PackageManager,
  packages: readonly PackageName[],
  desired: DesiredPackages,
): Run {
  const specs = packages.map((one) => specOf(one, manager));
  const script = installScript(manager, specs, desired.state === 'latest', desired);
  return runToEnd(`install ${specs.join(' ')}`, script, transactionMinutes(desired));
}

/** What `register` keeps of the last action, which runs the package manager. */
export function transactionResult(
  answers: readonly (Answer | undefined)[],
): Readonly<Record<string, unknown>> {
  const answer = answers.findLast((one) => one !== undefined);
  if (answer === undefined) return {};
  const { rc, ...output } = outputResult(answer);
  return answer.code === 0 ? { ...output, msg: answer.stdout } : { ...output, rc, changed: false };
}

/** The packages that a name stands for and that can be removed. For apt a name may be a pattern, and is never a virtual package. */
function removable(
  { installed, debs }: PackageState,
  { name, version }: PackageName,
  purges: boolean,
): readonly string[] {
  const has = installed.get(name);
  if (has !== undefined && version !== undefined && !matchesVersion(has, version)) return [];
  if (debs === undefined || name.includes(':')) return has === undefined ? [] : [name];
  const matches = globMatcher(name);
  return debs.filter((deb) => matches(deb.name) && (deb.isInstalled || purges)).map((deb) => deb.name);
}

function planAbsent(
  observed: { readonly packages: PackageState },
  manager: PackageManager,
  asked: readonly PackageName[],
  desired: DesiredPackages,
): PackagePlan {
  const { installed } = observed.packages;
  const names = [
    ...new Set(asked.flatMap((one) => removable(observed.packages, one, desired.purge === true))),
  ];
  if (names.length === 0) return unchanged(`${areNames(asked)} not installed`);
  const script = removeScript(manager, names, desired);
  return packageChange(
    observed,
    desired,
    `${areNames(names.map((name) => ({ name })))} installed`,
    [runToEnd(`remove ${names.join(' ')}`, script, transactionMinutes(desired))],
    {
      diff: names.map((name) => ({
        subject: `package ${name}`,
        before: installed.get(name),
        after: undefined,
      })),
    },
  );
}

function packageChange(
  { packages: { lock } }: { readonly packages: PackageState },
  options: PackageOptions,
  because: string,
  runs: readonly [Run, ...Run[]],
  more: Pick<Change<{ packages: PackageState }>, 'diff' | 'result'>,
): PackagePlan {
  const [first = runs[0], ...rest]: readonly Action[] = [...waitForPackages(lock, options), ...runs];
  return change(because, [first, ...rest], { touches: packageEffects, result: transactionResult, ...more });
}

/** The warning that there may be upgrades in repositories that the package manager left out. */
export function repositoriesSkipped(repositories: readonly string[]): Notice {
  return {
    code: 'REPOSITORIES_SKIPPED',
    message: `the package manager skipped repositories with errors, which may have newer packages: ${repositories.join(', ')}`,
    fix: 'Repair or disable them on the host.',
  };
}

/** `curl, jq are`. */
function areNames(packages: readonly PackageName[]): string {
  return `${packages.map((one) => one.name).join(', ')} ${packages.length === 1 ? 'is' : 'are'}`;
}

function ageText(seconds: number): string {
  return seconds < 7200 ? `${Math.round(seconds / 60)} minutes` : `${Math.round(seconds / 3600)} hours`;
}

/**
 * Whether an installed version is the wanted one. The wanted version may be a pattern (`1.22*`), and may omit the epoch and the
 * release.
 */
export function matchesVersion(installed: string, desired: string): boolean {
  const pattern = wildcardRegExp(desired);
  const withoutEpoch = installed.replace(/^\d+:/, '');
  const withoutRelease = withoutEpoch.replace(/-[^-]*$/, '');
  return [installed, withoutEpoch, withoutRelease].some((form) => pattern.test(form));
}

function specOf({ name, version }: PackageName, manager: PackageManager): string {
  if (version === undefined) return name;
  return `${name}${manager === 'dnf' || manager === 'yum' ? '-' : '='}${version}`;
}
