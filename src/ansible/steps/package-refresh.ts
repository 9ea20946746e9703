import { change, type Plan } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { PackageState } from '../facts/package.ts';
import { type PackageOptions, refreshLists } from './package-scripts.ts';
import { waitForPackages } from './package-wait.ts';

export interface CacheArgs {
  readonly update_cache?: boolean;
  /** In seconds. */
  readonly cache_valid_time?: number;
}

/** As in Ansible, `cache_valid_time` implies `update_cache`, and without it the lists are downloaded in every run. */
export function needsRefresh(
  { listsAgeS }: PackageState,
  { update_cache, cache_valid_time = 0 }: CacheArgs,
): boolean {
  if (cache_valid_time === 0) return update_cache === true;
  // The age is rounded down to minutes.
  return listsAgeS === undefined || listsAgeS + 59 > cache_valid_time;
}

/**
 * Prepends a refresh of the package lists if the arguments request one, and adds Ansible's cache keys to the result.
 * @param isAlone the step does nothing else; only then does a refresh count as a change
 */
export function withRefresh<Observed>(
  plan: Plan<Observed>,
  state: PackageState,
  args: CacheArgs,
  options: PackageOptions,
  isAlone = false,
): Plan<Observed> {
  if (plan.verdict === 'refuse' || state.manager === undefined) return plan;
  const { manager, listsUpdatedAt = 0 } = state;
  const resultOf = (
    answers: readonly (Answer | undefined)[],
  ): Readonly<Record<string, unknown>> | undefined =>
    plan.verdict === 'change' ? plan.result?.(answers) : plan.result;
  if (!needsRefresh(state, args)) {
    const cache = { cache_updated: false, cache_update_time: listsUpdatedAt };
    return plan.verdict === 'change'
      ? { ...plan, result: (answers) => ({ ...cache, ...resultOf(answers) }) }
      : { ...plan, result: { ...cache, ...plan.result } };
  }
  const before = [...waitForPackages(state.lock, options), refreshLists(manager, options)] as const;
  const planned = plan.verdict === 'change' ? plan.actions : [];
  // Ansible's modules for dnf, yum and zypper never report new lists as a change.
  const countsAlone = isAlone && ['apt', 'apk', 'pacman'].includes(manager);
  const changes = plan.verdict === 'change' && plan.changesNothing !== true;
  const refreshed = change<Observed>(
    'update_cache requests a refresh of the package lists',
    [...before, ...planned],
    {
      warning: plan.warning,
    },
  );
  return {
    ...refreshed,
    ...(plan.verdict === 'change' ? { ...plan, actions: refreshed.actions } : {}),
    after: {},
    imperative: true,
    changesNothing: changes || countsAlone ? undefined : true,
    result: (answers) => {
      const { stdout = '' } = answers[before.length - 1] ?? {};
      const isUpdated = !stdout.startsWith('unchanged');
      const hasFailed = answers.some((answer) => answer !== undefined && answer.code !== 0);
      return {
        changed: changes || (countsAlone && isUpdated),
        cache_updated: isUpdated,
        cache_update_time: Number(/^\w+ (\d+)/.exec(stdout)?.[1] ?? listsUpdatedAt),
        ...resultOf(answers.slice(before.length)),
        ...(hasFailed ? { changed: false } : {}),
      };
    },
  };
}
