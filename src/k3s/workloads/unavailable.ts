import { oneLine } from '../../core/wording.ts';
import type { Shortfall } from './baseline.ts';
import { type Pod, titleOf, type Workload } from './workload-state.ts';

/** The messages about workloads that are not back. */

const mostNamedWorkloads = 5;

/** An older pod that is not ready has more likely begun to fail its probe. */
const longestStartS = 300;

/** `Deployment shop/web has 1 of 2 replicas available (pod web-x on agent-1: it is starting)` */
export function shortfallText(all: readonly Shortfall[]): string {
  const named = all
    .toSorted((one, other) => one.available / one.required - other.available / other.required)
    .slice(0, mostNamedWorkloads)
    .map(({ workload, available, required, pressure }) =>
      workload.kind === 'Volume'
        ? `${titleOf(workload)} was healthy, and ${workload.problem}`
        : `${titleOf(workload)} has ${available} of ${required} replicas available (${[causeOf(workload), ...pressure].join('; ')})`,
    );
  const more = all.length > named.length ? [`and ${all.length - named.length} more`] : [];
  return oneLine([...named, ...more].join('; '));
}

/** `undefined` if there is no harm. */
export function harmText(
  short: readonly Shortfall[],
  nodes: readonly { readonly reason: string }[],
): string | undefined {
  const named = nodes.slice(0, mostNamedWorkloads).map(({ reason }) => reason);
  return [...named, ...(short.length === 0 ? [] : [shortfallText(short)])].join('; ') || undefined;
}

/** Whether the missing pods have no error, and need only time. */
export function areStarting(all: readonly Shortfall[]): boolean {
  return all.every(
    ({ workload: { pods, problem }, pressure }) =>
      problem === '' &&
      pressure.length === 0 &&
      pods.length > 0 &&
      pods.every(
        ({ isAvailable, isStarting, startsForS, isTerminating }) =>
          isAvailable || (isStarting && startsForS < longestStartS) || isTerminating,
      ),
  );
}

/** Why a workload lacks a replica. */
export function causeOf({ pods, problem, desired, lastEviction }: Workload): string {
  const rank = ({ isTerminating, isStarting }: Pod): number => (isTerminating ? 2 : Number(isStarting));
  const [pod] = pods
    .filter(({ isAvailable }) => !isAvailable)
    .sort((one, other) => rank(one) - rank(other) || one.ageS - other.ageS);
  if (problem !== '') return problem;
  if (pod !== undefined) return `pod ${pod.name}${pod.node && ` on ${pod.node}`}: ${pod.reason}`;
  return pods.length < desired
    ? (lastEviction ?? 'its controller has not created the missing pods')
    : 'its status does not count all ready pods yet';
}

export function unreadableText({ unavailable }: { readonly unavailable: string }): string {
  return `the workloads cannot be listed: ${oneLine(unavailable)}`;
}
