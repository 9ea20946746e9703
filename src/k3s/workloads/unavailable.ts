import type { Problem } from '../../core/errors.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { parseVersion } from '../rules/version.ts';
import type { Shortfall } from './baseline.ts';
import type { OpenRollout } from './facts/rollout-record.ts';
import { type Pod, titleOf, type Workload } from './workload-state.ts';

/** The messages about workloads that are not back. */

type Message = Pick<Problem, 'code' | 'message' | 'fix'>;
type Changes = Pick<OpenRollout, 'changed' | 'upgrade'>;

const mostNamedWorkloads = 5;

/** `Deployment shop/web has 1 of 2 replicas available (pod web-x on agent-1: it is starting)` */
export function shortfallText(all: readonly Shortfall[]): string {
  const named = all
    .toSorted((one, other) => one.available / one.required - other.available / other.required)
    .slice(0, mostNamedWorkloads)
    .map(({ workload, available, required }) =>
      workload.kind === 'Volume'
        ? `${titleOf(workload)} was healthy, and ${workload.problem}`
        : `${titleOf(workload)} has ${available} of ${required} replicas available (${causeOf(workload)})`,
    );
  const more = all.length > named.length ? [`and ${all.length - named.length} more`] : [];
  return oneLine([...named, ...more].join('; '));
}

function causeOf({ pods, problem, desired }: Workload): string {
  const rank = ({ isTerminating, isStarting }: Pod): number => (isTerminating ? 2 : Number(isStarting));
  const [pod] = pods
    .filter(({ isAvailable }) => !isAvailable)
    .sort((one, other) => rank(one) - rank(other) || one.ageS - other.ageS);
  if (problem !== '') return problem;
  if (pod !== undefined) return `pod ${pod.name}${pod.node && ` on ${pod.node}`}: ${pod.reason}`;
  return pods.length < desired
    ? 'its pods have not been created'
    : 'its status does not count all ready pods yet';
}

export function unreadableText({ unavailable }: { readonly unavailable: string }): string {
  return `the workloads cannot be listed: ${oneLine(unavailable)}`;
}

/**
 * The error at `workload_timeout`.
 * @param waited how long fleet has waited, for what, and the last reason
 * @param host that is being drained
 */
export function workloadUnavailable(
  waited: string,
  { changed, upgrade }: Changes,
  host?: string,
): Message & Pick<Problem, 'host'> {
  return {
    code: 'WORKLOAD_UNAVAILABLE',
    message: `the rollout stops: ${waited}\nnodes changed so far: ${nameList(changed, 20) || 'none'}`,
    fix: `To go on, repair the workload or raise workload_timeout, and run the same command again; to go on without the workload, add --accept-unavailable. ${wayBack(upgrade)}`,
    host,
  };
}

/** The warning of a run that finds the workloads of an earlier run unavailable. */
export function stillUnavailable(reason: string, { upgrade }: Changes): Message {
  return {
    code: 'ROLLOUT_HELD',
    message: `drains, reboots and upgrades wait for workloads that are not back since an earlier run: ${reason}`,
    fix: `Repair the workloads, or accept their loss: fleet up --accept-unavailable. ${wayBack(upgrade)}`,
  };
}

function wayBack(upgrade: Changes['upgrade']): string {
  if (upgrade === undefined) return 'If a change of the inventory is the cause, revert it and run fleet up.';
  return parseVersion(upgrade.from)?.minor === parseVersion(upgrade.to)?.minor
    ? `To go back, set k3s_version: ${upgrade.from} and run fleet up.`
    : `To go back to ${upgrade.from}, put that binary on the changed nodes, and run fleet snapshot restore with the snapshot from before the upgrade: see "Going back" in docs/workloads.md.`;
}
