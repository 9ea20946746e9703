import { globMatcher, wildcardRegExp } from '../../core/glob.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Change, change, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type PackageManager, type PackageState, packageEffects } from '../facts/package.ts';
import { manualInstallHint } from '../facts/read-only-system.ts';
import { outputResult } from './command-outcome.ts';
import { repositoriesSkipped } from './error-codes.ts';
import {
  installScript,
  type PackageOptions,
  refreshLists,
  removeScript,
  transactionMinutes,
} from './package-scripts.ts';
import { waitForPackages } from './package-wait.ts';
import { runToEnd } from './run-action.ts';

/** Packages and their desired state, for any package manager. */
export interface DesiredPackages extends PackageOptions {
  readonly names: readonly string[];
  readonly state: 'present' | 'latest' | 'absent';
  /** Downloads the package lists first if they are older than this. `undefined`: never. */
  readonly refreshOlderThanS?: number;
  /** The caller downloads the package lists before the actions. */
  readonly areListsFresh?: boolean;
}

/** A package as written in a playbook: `nginx`, `nginx=1.22*`, `libc6:amd64`. */
interface PackageName {
  readonly name: string;
  /** A version or a pattern. */
  readonly version?: string;
}

/** Splits `name=version`. Other comparisons (`name>=version`) are passed on to the package manager as they are. */
export function packageName(written: string): PackageName {
  // The path or URL of a package file may also contain `=`.
  if (/^\/|:\/\//.test(written)) return { name: written.trim() };
  const [, name, version] = /^([^=<>]+?)\s*=\s*(.+)$/.exec(written) ?? [];
  return name === undefined ? { name: written.trim() } : { name: name.trim(), version: version?.trim() };
}

export const unknownManager = refuse(
  'the host has no supported package manager',
  'fleet supports apt, dnf, yum, zypper, pacman and apk. Use command for others.',
);

type PackagePlan = Plan<{ packages: PackageState }>;

export function planPackages(
  observed: { readonly packages: PackageState },
  desired: DesiredPackages,
): PackagePlan {
  const state = observed.packages;
  const { manager, installed, upgrades, listsAgeS } = state;
  if (manager === undefined) return unknownManager;
  const requested = desired.names.map(packageName);
  const oldLists = `the package lists are ${listsAgeS === undefined ? 'missing' : `${ageText(listsAgeS)} old`}`;
  // OS images ship without package lists, and apt and pacman cannot find any package without them.
  const isStale =
    desired.areListsFresh !== true &&
    (listsAgeS === undefined
      ? manager === 'apt' || manager === 'pacman'
      : listsAgeS > (desired.refreshOlderThanS ?? Infinity));
  const refresh = refreshLists(manager, desired);
  if (requested.length === 0) {
    return isStale && desired.refreshOlderThanS !== undefined
      ? packageChange(observed, desired, oldLists, [refresh], {
          touches: ['package:*'],
          result: () => ({ cache_updated: true }),
        })
      : unchanged('the package lists are recent enough', { cache_updated: false });
  }
  if (desired.state === 'absent') return planAbsent(observed, manager, requested, desired);

  const latest = desired.state === 'latest';
  const missing = requested.filter((one) => !installed.has(one.name));
  const otherVersion = requested.filter(({ name, version }) => {
    const has = installed.get(name);
    return has !== undefined && version !== undefined && !matchesVersion(has, version);
  });
  const outdated = requested.filter((one) => latest && one.version === undefined && upgrades.has(one.name));
  const affected = [...new Set([...missing, ...otherVersion, ...outdated])];
  // Old lists do not show whether there is a newer version.
  const mayBeOutdated = latest && isStale;
  if (affected.length === 0 && !mayBeOutdated) {
    if (state.skipped !== undefined)
      return unchangedBut(`${namesWithVerb(requested)} installed`, repositoriesSkipped(state.skipped));
    return unchanged(`${namesWithVerb(requested)} installed`, { packages: Object.fromEntries(installed) });
  }
  const reasons = [
    ...(missing.length > 0 ? [`${namesWithVerb(missing)} not installed`] : []),
    ...otherVersion.map((one) => `${one.name} is ${installed.get(one.name)}, not ${one.version}`),
    ...outdated.map(({ name }) => `${name} ${installed.get(name)} can be upgraded to ${upgrades.get(name)}`),
    ...(affected.length === 0 ? [oldLists] : []),
  ];
  if (state.nextBootInstaller !== undefined && affected.length > 0) {
    const specs = affected.map((one) => specOf(one, manager));
    return refuse(
      `${reasons.join('; ')}, and /usr is read-only`,
      `On the host, ${manualInstallHint(state.nextBootInstaller, specs)}.`,
    );
  }
  const install = installAction(manager, affected.length === 0 ? requested : affected, desired);
  return packageChange(observed, desired, reasons.join('; '), isStale ? [refresh, install] : [install], {
    diff: affected.map(({ name, version }) => ({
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
  return runToEnd(
    `install ${specs.join(' ')}`,
    script,
    dangerSubject('package-install', ...specs),
    transactionMinutes(desired),
  );
}

/** The registered result of the last action, which runs the package manager. */
export function transactionResult(
  answers: readonly (Answer | undefined)[],
): Readonly<Record<string, unknown>> {
  const answer = answers.findLast((one) => one !== undefined);
  if (answer === undefined) return {};
  const { rc, ...output } = outputResult(answer);
  return answer.code === 0 ? { ...output, msg: answer.stdout } : { ...output, rc, changed: false };
}

/** The removable packages that match a name. For apt, the name may be a glob and never matches a virtual package. */
function removable(
  { installed, debs, provided = [] }: PackageState,
  { name, version }: PackageName,
  purges: boolean,
): readonly string[] {
  const has = provided.includes(name) ? undefined : installed.get(name);
  if (has !== undefined && version !== undefined && !matchesVersion(has, version)) return [];
  if (debs === undefined || name.includes(':')) return has === undefined ? [] : [name];
  const matches = globMatcher(name);
  return debs.filter((deb) => matches(deb.name) && (deb.isInstalled || purges)).map((deb) => deb.name);
}

function planAbsent(
  observed: { readonly packages: PackageState },
  manager: PackageManager,
  requested: readonly PackageName[],
  desired: DesiredPackages,
): PackagePlan {
  const { installed } = observed.packages;
  const names = [
    ...new Set(requested.flatMap((one) => removable(observed.packages, one, desired.purge === true))),
  ];
  if (names.length === 0) return unchanged(`${namesWithVerb(requested)} not installed`);
  const script = removeScript(manager, names, desired);
  return packageChange(
    observed,
    desired,
    `${namesWithVerb(names.map((name) => ({ name })))} installed`,
    [
      runToEnd(
        `remove ${names.join(' ')}`,
        script,
        dangerSubject('package-removal', ...names),
        transactionMinutes(desired),
      ),
    ],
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
  more: Pick<Change<{ packages: PackageState }>, 'diff' | 'touches' | 'result'>,
): PackagePlan {
  return change(because, [...waitForPackages(lock, options), ...runs], {
    touches: packageEffects,
    result: transactionResult,
    ...more,
  });
}

/** `curl, jq are`. */
function namesWithVerb(packages: readonly PackageName[]): string {
  return `${packages.map((one) => one.name).join(', ')} ${packages.length === 1 ? 'is' : 'are'}`;
}

function ageText(seconds: number): string {
  return seconds < 7200 ? `${Math.round(seconds / 60)} minutes` : `${Math.round(seconds / 3600)} hours`;
}

/** The desired version may be a glob (`1.22*`), and may omit the epoch and the release. */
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
